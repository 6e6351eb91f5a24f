#include "core/coordinator/coordinator.h"

#include <bit>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/coordinator/bucket_requests.h"
#include "core/coordinator/key_lister.h"
#include "core/coordinator/key_requests.h"
#include "core/coordinator/reader.h"
#include "core/coordinator/repairer.h"
#include "core/coordinator/retrier.h"
#include "core/coordinator/writer.h"
#include "proto/peer.pb.h"

namespace vordb::coordinator {

namespace {

// Whether the operation must wait for a *slot*, a place within the limit on requests in flight.
// Pings, broadcasts and operations on buckets need none, so that they are served under overload.
bool needs_admission(Operation operation) {
  return row_of(operation).is_key_op || operation == Operation::kListKeys ||
         operation == Operation::kRedisScan;
}

}  // namespace

Coordinator::Coordinator(uint16_t shard, uint64_t first_op, uint64_t start_id) {
  shared_.shard = shard;
  shared_.requests = OpTable<RequestState>(first_op);
  shared_.responder = Responder(shard);
  shared_.broadcaster = Broadcaster(shard, start_id, first_op);
}

// ---- A request is admitted, takes its locks, and then runs. It may wait before each step.

void Coordinator::submit(ClientRequest&& request, Turn& turn) {
  if (request.operation == Operation::kRedisWait) return shared_.waits.suspend(request, turn);
  shared_.concurrency.update_limit(turn);
  // A request must not overtake the queued requests of its connection.
  if (admission().has_requests(request.connection)) return enqueue(std::move(request), turn);
  // A cached read completes within this call, so it needs no slot.
  if (KeyRequests({shared_, turn}).try_cached_read(request)) return;
  const bool has_slot =
      admission().empty() && shared_.concurrency.has_capacity(shared_.requests.size());
  if (has_slot || !needs_admission(request.operation)) return start(std::move(request), turn);
  enqueue(std::move(request), turn);
}

void Coordinator::enqueue(ClientRequest&& request, Turn& turn) {
  if (shared_.concurrency.is_queue_full(request.connection)) return shed(request, turn);
  shared_.concurrency.enqueue(std::move(request), turn);
}

void Coordinator::shed(const ClientRequest& request, Turn& turn) {
  ClientReply reply = ClientReply::from_error(shared_.concurrency.shed());
  reply.operation = request.operation;
  shared_.responder.respond(request.client, {}, std::move(reply), turn);
}

void Coordinator::start(ClientRequest&& request, Turn& turn) {
  shared_.concurrency.record_start();
  const LockRequest locks = KeyRequests({shared_, turn}).locks_for(request);
  AdmittedRequest admitted(std::move(request), locks);
  if (shared_.responder.acquire_locks(admitted)) run(std::move(admitted), turn);
}

void Coordinator::run_ready(Turn& turn) {
  if (shared_.transfers.can_grant()) return Retrier({shared_, turn}).resume_with_bytes();
  if (shared_.responder.has_unblocked()) return run(shared_.responder.pop_unblocked(), turn);
  ClientRequest request = shared_.concurrency.dequeue();
  if (!KeyRequests({shared_, turn}).try_cached_read(request)) start(std::move(request), turn);
}

void Coordinator::run(AdmittedRequest&& request, Turn& turn) {
  Component component{shared_, turn};
  if (request.operation == Operation::kPing) {  // needs neither a permission nor a cluster
    ClientReply reply;
    reply.timestamp_ms = turn.env.clock.wall_ms();
    return component.respond(request, std::move(reply));
  }
  if (!is_allowed(request, turn))
    return component.reject(request, permission_error(request, turn.configuration));
  if (std::optional<ClientError> error = check_ready(request.operation, turn))
    return component.reject(request, *std::move(error));
  switch (request.operation) {
    case Operation::kListBuckets:
    case Operation::kGetBucket:
      return BucketRequests(component).serve_bucket_query(request);
    case Operation::kCreateBucket:
    case Operation::kDeleteBucket:
    case Operation::kRedisOpen:
    case Operation::kRedisFlush:
      return BucketRequests(component).change_bucket(std::move(request));
    case Operation::kRedisBroadcast:
      return shared_.broadcaster.submit(std::move(request), turn);
    case Operation::kListKeys:
    case Operation::kRedisScan:
      return KeyLister(component).list_keys(std::move(request));
    default:
      return KeyRequests(component).access_key(std::move(request));
  }
}

// ---- responses

void Coordinator::step(KeyMutationReply&& reply, Turn& turn) {
  Writer({shared_, turn}).handle_mutation_reply(std::move(reply));
}

void Coordinator::step(KeyReadReply&& reply, Turn& turn) {
  Reader({shared_, turn}).handle_read_reply(std::move(reply));
}

void Coordinator::step(KeyListReply reply, Turn& turn) {
  KeyLister({shared_, turn}).handle_list_reply(std::move(reply));
}

void Coordinator::step(KeyAck ack, Turn& turn) { Repairer({shared_, turn}).handle_ack(ack); }

void Coordinator::step(BucketChangeReply reply, Turn& turn) {
  BucketRequests({shared_, turn}).handle_change_reply(std::move(reply));
}

void Coordinator::step(const Observation& recorded, Turn& turn) {
  shared_.responder.release_held_reply(recorded, turn);
}

ReceiverState Coordinator::state_for(const pb::PeerMessage& response) const {
  if (response.has_broadcast() || response.has_broadcast_reply() || response.has_wake())
    return ReceiverState::kBroadcaster;
  const OpId op = response.has_mutate_reply() ? response.mutate_reply().op()
                  : response.has_read_reply() ? response.read_reply().op()
                  : response.has_list_reply() ? response.list_reply().op()
                                              : response.ack().op();
  const RequestState* pending = shared_.requests.find(op);
  if (!pending) return ReceiverState::kNoOperation;
  if (pending->part) return ReceiverState::kListing;
  if (!pending->quorum) return ReceiverState::kLocalOperation;
  static_assert(uint8_t(ReceiverState::kWritingBack) - uint8_t(ReceiverState::kReadingOne) ==
                uint8_t(Stage::kWritingBack));
  return ReceiverState(uint8_t(ReceiverState::kReadingOne) + uint8_t(pending->quorum->stage));
}

// ---- time and configuration changes

void Coordinator::tick(Turn& turn) {
  if (slow_assertions_enabled) check_invariants(turn);
  shared_.local_replicas.remove_expired(turn.env.clock.monotonic_us());
  const bool has_queue = !admission().empty();
  for (const ClientRequest& request : shared_.concurrency.tick(shared_.requests.size(), turn))
    shed(request, turn);
  // Requests that wait for a failed replica give up their slots only if others are waiting for one.
  if (has_queue) shared_.concurrency.exempt_stuck_requests(shared_.requests, turn);
  shared_.transfers.tick(turn);
  shared_.broadcaster.tick(turn);
  shared_.waits.tick(turn);
  if (!shared_.requests.empty()) Retrier({shared_, turn}).check_deadlines();
}

void Coordinator::configuration_changed(Turn& turn) {
  std::vector<OpId> affected;
  shared_.requests.for_each([&](OpId op, const RequestState& pending) {
    if (pending.quorum) affected.push_back(op);
  });
  for (const OpId op : affected) Retrier({shared_, turn}).apply_configuration(op);
}

void Coordinator::check_invariants(const Turn& turn) const {
  size_t exempt = 0;
  uint64_t reserved = 0;
  shared_.requests.for_each([&](OpId, const RequestState& pending) {
    exempt += pending.is_exempt;
    reserved += pending.reserved_bytes;
    if (!pending.quorum) return;
    const QuorumState& quorum = *pending.quorum;
    VORDB_ASSERT(
        quorum.sets.partition_version ==
            OwnerSets::of(turn.configuration, pending.placement, turn.site.id).partition_version,
        "a request must use the current partition version (C11)");
    VORDB_ASSERT(!quorum.is_applied() || quorum.stage == Stage::kCollecting ||
                     quorum.stage == Stage::kWritingBack,
                 "an applied mutation must only be replicated (C13)");
    VORDB_ASSERT(
        quorum.stage != Stage::kReadingQuorum ||
            size_t(std::popcount(quorum.reads.responders)) == quorum.reads.responses.size(),
        "each counted owner must have one response (C14)");
  });
  VORDB_ASSERT(exempt == shared_.concurrency.exempt_count(),
               "the concurrency limit must count every request (I8)");
  VORDB_ASSERT(reserved == shared_.transfers.bytes_of_requests(),
               "every reserved byte must belong to a request (I8)");
}

}  // namespace vordb::coordinator

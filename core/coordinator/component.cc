#include "core/coordinator/component.h"

#include <utility>

namespace vordb::coordinator {

namespace {

// Whether a request that is ending was waiting only for the local replica, for the slow log.
bool is_waiting_locally(const RequestState& pending, const Turn& turn) {
  // Without a QuorumState, only a key listing can involve other replicas.
  if (!pending.quorum) return !pending.listing || turn.configuration.members.size() == 1;
  return pending.quorum->awaited_replicas() == pending.quorum->sets.bit(turn.node);
}

}  // namespace

RequestState Component::make_pending(const AdmittedRequest& request) const {
  RequestState pending;
  pending.client = request.client;
  pending.locks = request.locks;
  pending.operation = request.operation;
  pending.timer.last_event_us = turn.env.clock.monotonic_us();
  pending.deadline_us = pending.timer.last_event_us + timeout_us(request.operation, turn);
  return pending;
}

RequestState Component::make_key_state(const AdmittedRequest& request, const Bucket& bucket,
                                       PlacementId placement) const {
  RequestState pending = make_pending(request);
  pending.type = bucket.config.type;
  pending.is_uncontended = shared.concurrency.is_uncontended(shared.requests.size());
  pending.placement = placement;
  // A quorum of 0 selects the bucket's, which may be raised while the request runs.
  if ((mutates(request.operation) ? request.w : request.r) == 0) pending.quorum_bucket = bucket.id;
  pending.partition_version = turn.configuration.partition(placement).partition_version;
  return pending;
}

void Component::respond(const AdmittedRequest& request, ClientReply&& reply) {
  reply.operation = request.operation;
  shared.responder.respond(request.client, request.locks, std::move(reply), turn);
}

void Component::reject(const AdmittedRequest& request, ClientError error) {
  respond(request, ClientReply::from_error(std::move(error)));
}

OpId Component::renew_id(OpId op) { return shared.requests.insert(shared.requests.take(op)); }

// The request is shed (rejected as overload) if it still waits at `retry_us`, a third into its
// timeout, so that the transfer is not spent on a request that will probably time out.
void Component::wait_for_bytes(OpId op, uint64_t bytes) {
  op = renew_id(op);
  RequestState& pending = state_of(op);
  shared.transfers.enqueue(op, pending, bytes, turn);
  shared.concurrency.exempt_transfer(pending, turn);
  pending.quorum->stage = Stage::kWaiting;
  pending.quorum->retry_us = pending.deadline_us - timeout_us(pending.operation, turn) * 2 / 3;
}

void Component::finish(OpId op, ClientReply&& reply) {
  RequestState pending = shared.requests.take(op);
  pending.timer.record_event(is_waiting_locally(pending, turn), turn);
  reply.timing = pending.timer.timing;
  if (pending.transfer_bytes != 0) shared.transfers.record_completion(op, pending, turn);
  shared.concurrency.record_completion(pending, reply.kind == ClientReply::Kind::kError,
                                       shared.requests.size(), turn);
  reply.operation = pending.operation;
  shared.responder.complete(op, pending, std::move(reply), turn);
}

void Component::fail(OpId op, ClientError error) {
  const RequestState& pending = state_of(op);
  if (pending.quorum && pending.quorum->write &&
      (pending.quorum->write->was_resent || pending.quorum->is_applied()))
    error.outcome = Outcome::kUnknown;
  // The node cannot store a new configuration (C6), so it may keep routing to former owners.
  if (turn.disk_stalled && error.code == ErrorCode::kUnavailable &&
      error.outcome == Outcome::kRejected)
    error.hint = "retry on another node, because this node's disk is stalled";
  finish(op, ClientReply::from_error(std::move(error)));
}

}  // namespace vordb::coordinator

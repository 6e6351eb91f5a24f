#include "core/coordinator/retrier.h"

#include <algorithm>
#include <bit>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/coordinator/key_lister.h"
#include "core/coordinator/reader.h"
#include "core/coordinator/repairer.h"
#include "core/coordinator/writer.h"

namespace vordb::coordinator {

namespace {

const char* timeout_hint(const Turn& turn) {
  // The last report of an unavailable node remains, but does not explain the timeout.
  const bool is_disk_full = std::ranges::any_of(
      turn.peers.full_nodes, [&](NodeNumber node) { return turn.peers.is_available(node); });
  return is_disk_full ? "a disk is full; run `vordb-cli check`, and retry" : "retry";
}

// Whether a retry counts against the retry budget, which keeps retries from amplifying an overload.
// Retries in these stages resend a mutation or push entries, which loads the owners. Those in the
// other stages only repeat a read or choose an owner again, and are not limited.
bool needs_retry_budget(const RequestState& pending) {
  if (!pending.quorum) return false;
  const Stage stage = pending.quorum->stage;
  return stage == Stage::kMutating || stage == Stage::kCollecting ||
         stage == Stage::kRepairingOwner || stage == Stage::kWritingBack;
}

// Whether a Redis request waits for an owner that has gone offline, so that no reply is expected.
bool has_lost_executor(const QuorumState& quorum, const Turn& turn) {
  return (quorum.stage == Stage::kMutating || quorum.stage == Stage::kReadingOne) &&
         turn.peers.is_offline(quorum.home.executor());
}

// Whether a read should stop waiting for a reservation, because no response has shown that it needs
// one. The requests that hold the budget may be stuck on other replicas (I10). If the size is still
// unknown, only one read per bucket proceeds, and its bucket is added to `probed`. This includes
// the read before a mutation, unless the mutation's payload needs the reservation.
bool should_skip_wait(const RequestState& pending, const ResponseSizes& sizes,
                      std::set<BucketId>& probed, const Turn& turn) {
  if (!pending.awaits_bytes || pending.has_skipped_wait) return false;
  const QuorumState& quorum = *pending.quorum;
  if (quorum.write && (!quorum.write->needs_read ||
                       payload_bytes(quorum.write->mutation) > max_unreserved_bytes(turn)))
    return false;
  if (!quorum.read.subkeys.empty()) return false;  // such reads have no estimate
  constexpr uint64_t kUnknown = UINT64_MAX;
  const uint64_t expected = sizes.estimate(quorum.read, kUnknown);
  return expected == 0 || (expected == kUnknown && probed.insert(quorum.read.bucket).second);
}

}  // namespace

void Retrier::resume_with_bytes() {
  const auto [op, bytes] = shared.transfers.grant();
  RequestState* pending = shared.requests.find(op);
  if (!pending) return shared.transfers.cancel(bytes);  // it has ended or restarted meanwhile
  // After a very large transfer was too slow, others of that size are shed for a while.
  if (shared.transfers.is_backing_off(bytes, turn)) {
    shared.transfers.cancel(bytes);
    return fail(op, shared.concurrency.shed());
  }
  TransferControl::begin_transfer(*pending, bytes, turn);
  restart(op);
}

void Retrier::restart(OpId op) {
  if (quorum_of(op).write) return Writer(*this).write(op, WriteStep::kChooseOwner);
  Reader(*this).read(op, ReadStep::kQuery);
}

void Retrier::check_deadlines() {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  std::vector<OpId> expired;
  std::vector<OpId> due;
  std::vector<OpId> blocked;     // wait only for failed replicas, and lose their byte reservation
  std::vector<OpId> unreserved;  // continue without the reservation that they wait for
  std::set<BucketId> probed;
  shared.requests.for_each([&](OpId op, const RequestState& pending) {
    uint64_t transfer_us = 0;  // postpones the retry of a request for a large value
    if (pending.reserved_bytes != 0) {
      if (!pending.quorum->push.is_declined)
        transfer_us = std::min(now_us, transfer_delay_us(pending, turn));
      if (is_transfer_blocked(pending, shared.concurrency, turn)) blocked.push_back(op);
    }
    if (pending.part) {  // one partition of a key listing, which has no deadline of its own
      const ListingPart& part = *pending.part;
      if ((part.retry_us <= now_us || turn.peers.is_offline(part.home.executor())) && !part.is_done)
        due.push_back(op);
    } else if (pending.deadline_us <= now_us) {
      expired.push_back(op);
    } else if (pending.quorum && has_lost_executor(*pending.quorum, turn)) {
      // A mutation may have been applied, so it fails at once. A read tries another owner.
      (pending.quorum->stage == Stage::kMutating ? expired : due).push_back(op);
    } else if (should_skip_wait(pending, shared.transfers.response_sizes(), probed, turn)) {
      unreserved.push_back(op);
    } else if (pending.quorum && pending.quorum->retry_us <= now_us - transfer_us) {
      due.push_back(op);
    }
  });
  for (const OpId op : blocked) shared.transfers.release(state_of(op));
  for (const OpId op : expired) expire(op);
  for (const OpId op : due) retry(op);
  for (const OpId op : unreserved) {
    state_of(op).awaits_bytes = false;
    state_of(op).has_skipped_wait = true;
    restart(renew_id(op));
  }
}

// A mutation that was sent to an owner may have been applied, or may still be: its outcome is
// unknown.
void Retrier::expire(OpId op) {
  RequestState& pending = state_of(op);
  if (pending.listing) {
    return KeyLister(*this).end_listing(
        op, ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kRejected,
                                     "timed out waiting for replicas", timeout_hint(turn)}));
  }
  const QuorumState* quorum = pending.quorum ? &*pending.quorum : nullptr;
  // A mutation without a QuorumState went straight to the local vnode or the membership actor.
  const bool sent = !quorum || quorum->may_be_applied();
  const bool unknown = mutates(pending.operation) && sent;
  if (!unknown && quorum && quorum->awaits_handoff()) {
    return fail(
        op, ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                        absl::StrCat(
                            "the request needs ",
                            quorum->largest_quorum().of(size_t(std::popcount(quorum->sets.owners))),
                            " replicas, and the partition has ", quorum->sets.max_quorum(),
                            " until its handoff completes"),
                        "retry; `vordb-cli cluster handoff` shows the progress"});
  }
  if (!unknown && quorum && quorum->error) {
    ClientError error = *quorum->error;
    error.outcome = Outcome::kRejected;
    return fail(op, std::move(error));
  }
  const bool needs_consensus = mutates(pending.operation) && !row_of(pending.operation).is_key_op;
  const char* const message = needs_consensus ? "timed out waiting for a majority of the members"
                              : quorum && has_lost_executor(*quorum, turn)
                                  ? "the connection to the key's replica was lost"
                                  : "timed out waiting for replicas";
  fail(op, ClientError{ErrorCode::kUnavailable, unknown ? Outcome::kUnknown : Outcome::kRejected,
                       message, timeout_hint(turn)});
}

void Retrier::retry(OpId op) {
  RequestState* pending = shared.requests.find(op);
  if (!pending) return;  // a part of a listing that has just ended
  if (pending->part) return KeyLister(*this).request_part(op);
  // The wait for a reservation has reached its limit (Component::wait_for_bytes()).
  if (pending->awaits_bytes) return fail(op, shared.concurrency.shed());
  // Without budget, the request stays due, and the next tick tries again.
  if (needs_retry_budget(*pending) && !shared.concurrency.try_acquire_retry()) return;
  QuorumState& quorum = *pending->quorum;
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(++quorum.retry_round, turn);
  switch (quorum.stage) {
    case Stage::kReadingOne:
    case Stage::kReadingQuorum:
      return Reader(*this).retry(op);
    case Stage::kRepairingOwner:
    case Stage::kWritingBack:
      return Repairer(*this).retry_push(op);
    case Stage::kWaiting:
    case Stage::kMutating:
    case Stage::kCollecting:
      return Writer(*this).retry(op);
  }
}

void Retrier::apply_configuration(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  const BucketId bucket = quorum.write ? quorum.write->mutation.bucket : quorum.read.bucket;
  // The ID is 0 for an applied local mutation that the coordinator kept no copy of.
  if (bucket != 0 && !turn.configuration.bucket(bucket)) {
    // Only a Redis write remembers its bucket's name. It can continue only if a flush has created a
    // new bucket of that name.
    if (!pending.current_database(turn.configuration)) return fail_bucket_dropped(op);
    // A Redis write overlaps a flush. If it has a result, it took effect just before the flush.
    // Otherwise it moves to the new bucket: now, or after its wait for a reservation. One that was
    // sent (kMutating) first awaits its reply, because the old bucket may have executed it.
    // kWritingBack is also the stage in which owners vote on a disputed removal, before any reply.
    if (quorum.stage == Stage::kCollecting ||
        (quorum.stage == Stage::kWritingBack && !quorum.reads.is_checking_removal()))
      return finish(op, std::move(quorum.reply));
    if (quorum.stage != Stage::kMutating && !pending.awaits_bytes)
      return Writer(*this).restart_after_flush(op);
  }
  const OwnerSets sets = OwnerSets::of(turn.configuration, pending.placement, turn.site.id);
  if (sets == quorum.sets) return;
  if (sets.partition_version == quorum.sets.partition_version) {
    // A member was removed: its responses no longer count.
    quorum.sets.members = sets.members;
    return;
  }
  quorum.sets = sets;
  // Raising a bucket's quorums changes the version of every partition, so it ends up here (C39).
  pending.raise_quorums(turn.configuration);
  quorum.tried_owners = quorum.reads.outvoted_owners = quorum.retry_round = 0;
  quorum.client_read.confirming_owners = 0;
  quorum.home.reset();
  if (pending.awaits_bytes) return;  // resume_with_bytes() starts the attempt
  if (quorum.write) return Writer(*this).adopt_new_owners(op);
  Reader(*this).adopt_new_owners(op);
}

// Ends a request on a dropped bucket. A mutation that was sent to an owner may have been applied,
// and read by a client, before the bucket was dropped.
void Retrier::fail_bucket_dropped(OpId op) {
  const RequestState& pending = state_of(op);
  // A Redis read counts as later than the flush or deletion, so it succeeds and finds no key.
  if (!pending.quorum->read.program.empty())
    return finish(op, build_reply(pending, /*state=*/{}, /*has_more=*/false, /*last_subkey=*/{}));
  if (mutates(pending.operation) && pending.quorum->may_be_applied()) {
    return fail(op, ClientError{ErrorCode::kUnavailable, Outcome::kUnknown,
                                is_redis(pending.operation)
                                    ? "the database was deleted during the command"
                                    : "the bucket was deleted while the request was in flight",
                                ""});
  }
  fail(op, bucket_deleted());
}

}  // namespace vordb::coordinator

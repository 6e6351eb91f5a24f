#include "core/coordinator/retrier.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/coordinator/key_lister.h"
#include "core/coordinator/reader.h"
#include "core/coordinator/repairer.h"
#include "core/coordinator/writer.h"

namespace vordb::coordinator {

namespace {

// Whether a retry counts against the retry budget, which keeps retries from amplifying an overload.
// Retries in these stages make owners read and resend data. Trying another replica is cheap and
// bounded by the number of replicas, so it needs no budget.
bool needs_retry_budget(const RequestState& pending) {
  if (!pending.quorum) return false;
  const Stage stage = pending.quorum->stage;
  return stage == Stage::kMutating || stage == Stage::kCollecting ||
         stage == Stage::kRepairingOwner || stage == Stage::kWritingBack;
}

// Whether a Redis request waits for an owner that has gone offline, which will never respond.
bool has_lost_executor(const QuorumState& quorum, const Turn& turn) {
  const bool is_waiting = quorum.stage == Stage::kMutating || quorum.stage == Stage::kReadingOne ||
                          quorum.stage == Stage::kReadingQuorum;
  return is_waiting && turn.peers.is_offline(quorum.home.executor()) &&
         (quorum.stage == Stage::kMutating ||
          (quorum.responders & quorum.sets.bit(quorum.home.executor())) == 0);
}

// Whether a read waits for a reservation although its bucket has turned out to have small values.
// The reads that hold the budget may be waiting for something else, such as a new owner.
bool has_obsolete_estimate(const RequestState& pending, const ResponseSizes& sizes,
                           const Turn& turn) {
  if (!pending.awaits_bytes) return false;
  const QuorumState& quorum = *pending.quorum;
  if (quorum.mutation &&
      (!quorum.needs_read || payload_bytes(*quorum.mutation) > max_unreserved_bytes(turn)))
    return false;
  return quorum.retry_round == 0 && quorum.read.subkeys.empty() &&
         sizes.estimate(quorum.read, /*initial=*/1) == 0;
}

}  // namespace

void Retrier::resume_with_bytes() {
  const auto [op, bytes] = shared.transfers.grant();
  RequestState* pending = shared.requests.find(op);
  if (!pending) return shared.transfers.cancel(bytes);
  if (shared.transfers.is_backing_off(bytes, turn)) {
    shared.transfers.cancel(bytes);
    return fail(op, shared.concurrency.shed());
  }
  TransferControl::begin_transfer(*pending, bytes, turn);
  if (pending->quorum->mutation) return Writer(*this).begin_mutation(op);
  Reader(*this).restart_read(op);
}

void Retrier::check_deadlines() {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  std::vector<OpId> expired;
  std::vector<OpId> due;
  std::vector<OpId> blocked;  // wait only for failed replicas, and lose their byte reservation
  shared.requests.for_each([&](OpId op, const RequestState& pending) {
    uint64_t transfer_us = 0;  // postpones the retry of a request for a large value
    if (pending.reserved_bytes != 0) {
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
      (pending.quorum->stage == Stage::kMutating ? expired : due).push_back(op);
    } else if (pending.quorum &&
               (pending.quorum->retry_us <= now_us - transfer_us ||
                has_obsolete_estimate(pending, shared.transfers.response_sizes(), turn))) {
      due.push_back(op);
    }
  });
  for (const OpId op : blocked) shared.transfers.release(state_of(op));
  for (const OpId op : expired) expire(op);
  for (const OpId op : due) retry(op);
}

// A mutation that was sent to an owner may have been applied, or may still be: its outcome is
// unknown.
void Retrier::expire(OpId op) {
  RequestState& pending = state_of(op);
  if (pending.listing) {
    return KeyLister(*this).end_listing(
        op, ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kRejected,
                                     "timed out waiting for replicas", "retry"}));
  }
  const QuorumState* quorum = pending.quorum ? &*pending.quorum : nullptr;
  const bool sent = !quorum || quorum->may_be_applied();
  const bool unknown = mutates(pending.operation) && sent;
  if (!unknown && quorum && quorum->awaits_handoff()) {
    return fail(
        op, ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                        absl::StrCat("the request needs ", quorum->largest_quorum(),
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
                       message, "retry"});
}

void Retrier::retry(OpId op) {
  RequestState* pending = shared.requests.find(op);
  if (!pending) return;
  if (pending->part) return KeyLister(*this).request_part(op);
  if (has_obsolete_estimate(*pending, shared.transfers.response_sizes(), turn)) {
    pending->awaits_bytes = false;
    ++pending->quorum->retry_round;
    if (pending->quorum->mutation) return Writer(*this).begin_mutation(renew_id(op));
    return Reader(*this).restart_read(renew_id(op));
  }
  if (pending->awaits_bytes) return fail(op, shared.concurrency.shed());
  if (needs_retry_budget(*pending) && !shared.concurrency.try_acquire_retry()) return;
  QuorumState& quorum = *pending->quorum;
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(++quorum.retry_round, turn);
  switch (quorum.stage) {
    case Stage::kReadingOne:
      if (Reader(*this).try_retry_at_home(op)) return;
      return quorum.responses.empty() ? Reader(*this).read_next_replica(op)
                                      : Reader(*this).merge_reads(op);
    case Stage::kReadingQuorum:
      if (Reader(*this).try_retry_at_home(op)) return;
      if (quorum.wants_all_replicas && Reader(*this).try_merge_reads(op)) return;
      // All replicas have responded, but the responses were insufficient. Read them again, because
      // they may have received more data since.
      if ((quorum.sets.members & ~quorum.responders) == 0)
        return Reader(*this).begin_quorum_read(renew_id(op));
      if (shared.concurrency.is_delayed_by_overload(quorum, turn)) return;
      return Reader(*this).send_reads(op, ~quorum.responders);
    case Stage::kRepairingOwner:
    case Stage::kWritingBack: {
      // A sender may be down, and gossip may have delivered its data anyway, so every other round
      // repeats the read.
      if (quorum.responders == 0 || (quorum.retry_round % 2 != 0 &&
                                     !turn.env.buggify(CoordinatorFaultPoint::kRepeatQuorumRead)))
        return Repairer(*this).push_entries(op);
      // The mutation has not been sent yet, so another owner may execute it instead.
      if (quorum.stage == Stage::kRepairingOwner)
        quorum.tried_owners |= quorum.sets.bit(quorum.mutator);
      return Reader(*this).begin_quorum_read(renew_id(op));
    }
    case Stage::kWaiting:
      return Writer(*this).begin_mutation(renew_id(op));
    case Stage::kMutating:
      // An idempotency key makes it safe to resend the mutation, but only to the same owner.
      // Under overload, the reply is probably late rather than lost. A resend would add load, and
      // would turn the owner's rejection into an unknown outcome.
      if (!quorum.mutation->request_token.empty() && !shared.concurrency.is_overloaded(turn)) {
        quorum.was_resent = true;
        quorum.mutation->timeout_ms = pending->apply_timeout_ms(turn);
        turn.outbox.push_back(to_owner(quorum.mutator, *quorum.mutation, turn));
      }
      return;
    case Stage::kCollecting:
      return Repairer(*this).push_mutation(op);
  }
}

void Retrier::apply_configuration(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  const BucketId bucket = quorum.mutation ? quorum.mutation->bucket : quorum.read.bucket;
  if (bucket != 0 && !turn.configuration.bucket(bucket)) {
    if (!pending.current_database(turn.configuration)) return fail_bucket_dropped(op);
    // A Redis write overlaps a flush. If it has a result, it took effect just before the flush.
    // Otherwise it moves to the new bucket, unless the old one executes it.
    if (quorum.stage == Stage::kCollecting ||
        (quorum.stage == Stage::kWritingBack && !quorum.is_checking_removal()))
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
  const bool mutating = quorum.stage == Stage::kMutating;
  quorum.sets = sets;
  pending.raise_quorums(turn.configuration);
  quorum.tried_owners = quorum.outvoted_owners = quorum.retry_round = 0;
  quorum.home.reset();
  if (pending.awaits_bytes) return;
  if (quorum.stage == Stage::kReadingOne) quorum.clear_responses();
  // The mutation may have been applied, so it keeps its ID and waits for the mutator's reply. Its
  // acknowledgements are then collected again under the new version (C13).
  if (mutating) {
    quorum.ignore_acks = true;
    quorum.mutation_holders = 0;
    return;
  }
  op = renew_id(op);
  switch (quorum_of(op).stage) {
    case Stage::kReadingOne:
      return Reader(*this).read_next_replica(op);
    case Stage::kCollecting:
      quorum_of(op).mutation_holders = 0;
      return Repairer(*this).push_mutation(op);
    case Stage::kWritingBack:
      // A mutation does not read again: its write-back comes from the owner that executed it.
      if (mutates(state_of(op).operation) && !quorum_of(op).is_checking_removal())
        return Writer(*this).write_back_unmodified(op);
      return Reader(*this).begin_quorum_read(op);
    case Stage::kWaiting:
      return Writer(*this).begin_mutation(op);
    default:
      return Reader(*this).begin_quorum_read(op);
  }
}

// Requests on a dropped bucket fail. A mutation that was sent to an owner may have been applied,
// and read by a client, before the bucket was dropped.
void Retrier::fail_bucket_dropped(OpId op) {
  const RequestState& pending = state_of(op);
  // The read overlaps a FLUSHDB, and takes effect right after it.
  if (pending.quorum->redis_read)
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

// Mutations. One owner executes a mutation exactly once and replicates the resulting state. W
// owners of each owner set must store it durably before the client gets its reply (C13).
//
// A mutation that an owner rejects was not applied there and never will be, so the next owner is
// tried. A mutation without a reply may have been applied, so no other owner is tried. It is resent
// only if it has an idempotency key, and only to the same owner, which detects the duplicate.
#include <algorithm>
#include <utility>

#include "core/base/sort_unique.h"
#include "core/coordinator/coordinator.h"
#include "core/env/coordinator_knobs.h"
#include "core/env/coordinator_sites.h"

namespace vordb::coordinator {

namespace {

bool can_try_other_owner(ErrorCode code) {
  return code == ErrorCode::kUnavailable || code == ErrorCode::kNotReady ||
         code == ErrorCode::kCorrupt || code == ErrorCode::kDiskFull;
}

ClientError rejected(ErrorCode code, std::string message, std::string hint) {
  return ClientError{code, Outcome::kRejected, std::move(message), std::move(hint)};
}

// Returns the entries that the reply makes a claim about although the mutation's dot does not touch
// them. For a no-op, these are all entries of the request.
std::vector<std::string> untouched_subkeys(const Pending& pending) {
  const Work& work = *pending.work;
  if (work.applied()) return work.uncovered_subkeys;
  const KeyMutation& mutation = *work.mutation;
  if (pending.type == BucketType::kLww) return {std::string(crdt::kRegisterSubkey)};
  if (mutation.operation == Operation::kDelete) return work.reported_subkeys;
  std::vector<std::string> subkeys;
  for (const std::string& element : mutation.elements) {
    subkeys.push_back(crdt::element_subkey(element));
  }
  if (mutation.now_ms != 0) subkeys.push_back(crdt::meta_subkey());
  sort_unique(subkeys);
  return subkeys;
}

}  // namespace

// Returns the owner that will execute the mutation, or 0 if none is available. Only one owner
// handles idempotency keys (D17).
NodeNumber Coordinator::choose_mutator(const Pending& pending, Turn& turn) const {
  const Work& work = *pending.work;
  if (work.mutation->request_token.empty()) {
    return choose_replica(work.sets, work.sets.owners, work.tried,
                          should_avoid_local(pending.placement, turn), turn);
  }
  const NodeNumber node = turn.configuration.idempotency_owner(pending.placement);
  return turn.peers.is_suspected(node) ? 0 : node;
}

void Coordinator::begin_mutation(OpId op, Turn& turn) {
  Pending& pending = *pending_.find(op);
  Work& work = *pending.work;
  if (work.awaits_handoff()) {
    work.stage = Stage::kWaiting;
    work.next_us = UINT64_MAX;  // apply_configuration() resumes the request
    return;
  }
  work.mutator = choose_mutator(pending, turn);
  if (work.mutator == 0) return wait_for_owner(op, turn);
  if (work.reads_first) {
    begin_quorum_read(op, turn);
  } else {
    send_mutation(op, turn);
  }
}

// No owner accepted the mutation. Retries after a delay, for a limited number of rounds.
void Coordinator::wait_for_owner(OpId op, Turn& turn) {
  Work& work = *pending_.find(op)->work;
  if (!work.mutation->request_token.empty() && !work.error) {
    return fail(op,
                rejected(ErrorCode::kUnavailable,
                         "the replica responsible for this idempotency key is unreachable",
                         "retry later with the same idempotency key"),
                turn);
  }
  const bool transient = !work.error || work.error->code == ErrorCode::kUnavailable ||
                         work.error->code == ErrorCode::kNotReady;
  if (work.error && (!transient || work.round >= turn.env.knobs.coordinator.retry_rounds_max))
    return fail(op, *work.error, turn);
  work.stage = Stage::kWaiting;
  work.tried = 0;
  work.next_us = turn.env.clock.monotonic_us() + retry_delay_us(work.round, turn);
}

void Coordinator::send_mutation(OpId op, Turn& turn) {
  if (turn.service != Service::kFull) {
    return fail(op,
                rejected(ErrorCode::kNotReady, "the node is joining another cluster",
                         "retry on another node"),
                turn);
  }
  Pending& pending = *pending_.find(op);
  Work& work = *pending.work;
  if (!turn.configuration.bucket(work.mutation->bucket)) {
    return fail(op, rejected(ErrorCode::kBucketNotFound, "the bucket was deleted", ""), turn);
  }
  work.stage = Stage::kMutating;
  work.ignore_acks = false;
  work.holders = 0;
  pending.pv = work.mutation->pv = work.sets.pv;
  work.mutation->op = op;
  work.mutation->timeout_ms = apply_timeout_ms(pending, turn);
  work.mutation->wants_acks = !work.sets.has_quorum(work.sets.bit(work.mutator), work.w);
  const bool idempotent = !work.mutation->request_token.empty();
  work.next_us = idempotent ? turn.env.clock.monotonic_us() + retry_delay_us(0, turn) : UINT64_MAX;
  if (work.mutator != turn.node && turn.env.buggify(CoordinatorSite::kMutatesTwice))
    turn.outbox.push_back(to_owner(work.mutator, *work.mutation, turn));
  turn.outbox.push_back(to_owner(work.mutator, *work.mutation, turn));
}

void Coordinator::step(KeyMutationReply&& reply, Turn& turn) {
  record_response(reply.node, turn);
  Pending* pending = pending_.find(reply.op);
  if (!pending) return;  // the request has already completed or timed out
  if (!pending->work) {
    // The mutation was sent only to the local vnode.
    if (reply.node == 0 || reply.node == turn.node) handle_local_reply(std::move(reply), turn);
    return;
  }
  Work& work = *pending->work;
  const NodeNumber node = reply.node == 0 ? turn.node : reply.node;
  if (work.stage != Stage::kMutating || node != work.mutator) return;
  OpId op = reply.op;
  if (reply.error) return handle_rejection(op, *std::move(reply.error), turn);
  hlc_.observe(Hlc::from_ms(reply.timestamp_ms), turn.env.clock.now());
  work.reply.timestamp_ms = reply.timestamp_ms;
  work.reply.context = std::move(reply.context);
  work.dot = reply.dot;
  if (!reply.moved && !work.ignore_acks) work.holders |= work.sets.bit(node);
  if (!work.applied()) return write_back_untouched(op, turn);
  work.stage = Stage::kCollecting;
  work.round = 0;
  if (std::exchange(work.ignore_acks, false)) return push_dot(renew_id(op), turn);
  work.next_us = turn.env.clock.monotonic_us() + retry_delay_us(0, turn);
  check_write_quorum(op, turn);
}

void Coordinator::handle_rejection(OpId op, ClientError error, Turn& turn) {
  Work& work = *pending_.find(op)->work;
  if (error.outcome != Outcome::kRejected || !can_try_other_owner(error.code)) {
    return fail(op, std::move(error), turn);
  }
  work.error = std::move(error);
  work.stage = Stage::kWaiting;
  if (!work.mutation->request_token.empty()) return wait_for_owner(op, turn);
  work.tried |= work.sets.bit(work.mutator);
  begin_mutation(renew_id(op), turn);
}

// Handles the reply to a W=1 mutation that was sent directly to the local vnode.
void Coordinator::handle_local_reply(KeyMutationReply&& reply, Turn& turn) {
  const OpId op = reply.op;
  Pending& pending = *pending_.find(op);
  if (reply.error) {
    if (reply.error->code == ErrorCode::kNotReady || reply.error->code == ErrorCode::kCorrupt) {
      avoid_local_until_us_[pending.placement] =
          turn.env.clock.monotonic_us() + turn.env.knobs.coordinator.avoid_local_us;
    }
    return fail(op, *std::move(reply.error), turn);
  }
  hlc_.observe(Hlc::from_ms(reply.timestamp_ms), turn.env.clock.now());
  ClientReply out;
  out.timestamp_ms = reply.timestamp_ms;
  out.context = std::move(reply.context);
  const bool current = pending.placement.partition < turn.configuration.partitions.size() &&
                       turn.configuration.partition(pending.placement).pv == pending.pv;
  if ((current && !reply.moved) || reply.dot.counter == 0) {
    return finish(op, std::move(out), turn);
  }
  // The mutation is durable under an outdated placement version. It must be acknowledged again
  // under the current one.
  Work work;
  work.stage = Stage::kCollecting;
  work.sets = OwnerSets::of(turn.configuration, pending.placement);
  work.mutator = turn.node;
  work.dot = reply.dot;
  work.reply = std::move(out);
  pending.work = Box<Work>(std::move(work));
  push_dot(renew_id(op), turn);
}

void Coordinator::check_write_quorum(OpId op, Turn& turn) {
  Work& work = *pending_.find(op)->work;
  if (work.sets.has_quorum(work.holders, work.w)) write_back_untouched(op, turn);
}

// With W > 1, the reply also vouches for state that the owner observed without changing it, such as
// the absence of an element. W owners must hold that state, and no dot replicates it, so it is
// pushed to them like the write-back of a read. (If W+R <= N, an entirely empty set or counter has
// no entry to push. The reply then means only that this owner had nothing to delete.)
void Coordinator::write_back_untouched(OpId op, Turn& turn) {
  Pending* pending = pending_.find(op);
  Work* work = &*pending->work;
  work->subkeys = untouched_subkeys(*pending);
  if (work->w <= 1 || work->subkeys.empty()) return finish(op, std::move(work->reply), turn);
  const OwnerMask mutator = work->sets.bit(work->mutator) & work->sets.members;
  if (mutator == 0) {
    return fail(
        op, rejected(ErrorCode::kUnavailable, "the owners of the key are changing", "retry"), turn);
  }
  const OwnerMask held = work->holders & mutator;
  op = renew_id(op);
  work = &*pending_.find(op)->work;
  work->stage = Stage::kWritingBack;
  work->ignore_acks = false;
  work->responded = 0;  // there is no read to repeat
  work->acked_senders.clear();
  work->holders = held;
  work->senders = mutator;
  work->round = 0;
  push_entries(op, turn);
}

}  // namespace vordb::coordinator

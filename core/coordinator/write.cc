// Mutations. One owner executes a mutation exactly once and replicates the resulting state. W
// owners of each owner set must store it durably before the client gets its reply (C13).
//
// A mutation that an owner rejects was not applied there and never will be, so the next owner is
// tried. A mutation without a reply may have been applied, so no other owner is tried. It is resent
// only if it has an idempotency key, and only to the same owner, which detects the duplicate.
#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/coordinator/coordinator.h"
#include "core/env/coordinator_fault_points.h"
#include "core/env/coordinator_knobs.h"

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
std::vector<std::string> unmodified_subkeys(const RequestState& pending) {
  const QuorumState& quorum = *pending.quorum;
  if (quorum.is_applied()) return quorum.write_back_always;
  const KeyMutation& mutation = *quorum.mutation;
  if (pending.type == BucketType::kLww) return {std::string(crdt::kRegisterSubkey)};
  if (mutation.operation == Operation::kDelete || is_redis(mutation.operation))
    return quorum.write_back_if_no_op;
  std::vector<std::string> subkeys;
  for (const std::string& element : mutation.elements) {
    subkeys.push_back(crdt::element_subkey(element));
  }
  if (mutation.now_ms != 0) subkeys.push_back(crdt::meta_subkey());
  sort_unique(subkeys);
  return subkeys;
}

}  // namespace

uint64_t payload_bytes(const KeyMutation& mutation) {
  uint64_t bytes = mutation.value.size();
  for (const std::string& element : mutation.elements) bytes += element.size();
  return bytes;
}

// Returns the owner that will execute the mutation, or 0 if none is available. Only one owner
// handles idempotency keys (D17).
NodeNumber Coordinator::choose_mutator(const RequestState& pending, Turn& turn) const {
  const QuorumState& quorum = *pending.quorum;
  if (quorum.mutation->request_token.empty()) {
    return choose_replica(quorum.sets, quorum.sets.owners, quorum.tried_owners,
                          should_avoid_local(pending.placement, turn), turn);
  }
  const NodeNumber node = turn.configuration.idempotency_owner(pending.placement);
  return turn.peers.is_suspected(node) ? 0 : node;
}

void Coordinator::begin_mutation(OpId op, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  if (quorum.awaits_handoff()) {
    quorum.stage = Stage::kWaiting;
    quorum.retry_us = UINT64_MAX;  // apply_configuration() resumes the request
    return;
  }
  quorum.mutator = choose_mutator(pending, turn);
  if (quorum.mutator == 0) return wait_for_owner(op, turn);
  const uint64_t bytes = payload_bytes(*quorum.mutation);
  if (bytes > pending.reserved_bytes &&
      (bytes > max_unreserved_bytes(turn) ||
       turn.env.buggify(CoordinatorFaultPoint::kForceByteReservation)))
    return wait_for_bytes(op, bytes, turn);
  if (quorum.needs_read) {
    begin_quorum_read(op, turn);
  } else {
    send_mutation(op, turn);
  }
}

// No owner accepted the mutation. Retries after a delay, for a limited number of rounds.
void Coordinator::wait_for_owner(OpId op, Turn& turn) {
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  if (!quorum.mutation->request_token.empty() && !quorum.error) {
    return fail(op,
                rejected(ErrorCode::kUnavailable,
                         "the replica responsible for this idempotency key is unreachable",
                         "retry later with the same idempotency key"),
                turn);
  }
  const bool transient = !quorum.error || quorum.error->code == ErrorCode::kUnavailable ||
                         quorum.error->code == ErrorCode::kNotReady;
  if (quorum.error &&
      (!transient || quorum.retry_round >= turn.env.knobs.coordinator.max_retry_rounds))
    return fail(op, *quorum.error, turn);
  quorum.stage = Stage::kWaiting;
  quorum.tried_owners = 0;
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
}

void Coordinator::send_mutation(OpId op, Turn& turn) {
  if (turn.service != ServiceLevel::kNormal) {
    return fail(op,
                rejected(ErrorCode::kNotReady, "the node is joining another cluster",
                         "retry on another node"),
                turn);
  }
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  if (!turn.configuration.bucket(quorum.mutation->bucket)) {
    return fail(op, rejected(ErrorCode::kBucketNotFound, "the bucket was deleted", ""), turn);
  }
  if (const uint64_t bytes = quorum.mutation->value.size(); bytes > max_unreserved_bytes(turn))
    response_sizes_.record(quorum.read, bytes, max_unreserved_bytes(turn));
  VORDB_ASSERT(!quorum.may_be_applied(), "a mutation must be executed at most once (C13)");
  VORDB_ASSERT((quorum.sets.bit(quorum.mutator) & quorum.sets.owners) != 0,
               "only a current owner may execute a mutation (C21)");
  VORDB_ASSERT(!quorum.needs_read || quorum.stage == Stage::kReadingQuorum ||
                   quorum.stage == Stage::kRepairingOwner,
               "a state-dependent mutation must follow its read (C16)");
  quorum.stage = Stage::kMutating;
  quorum.ignore_acks = false;
  quorum.holders = 0;
  pending.partition_version = quorum.mutation->partition_version = quorum.sets.partition_version;
  quorum.mutation->op = op;
  quorum.mutation->timeout_ms = apply_timeout_ms(pending, turn);
  quorum.mutation->wants_acks = pending.reserved_bytes > max_unreserved_bytes(turn) ||
                                !quorum.sets.has_quorum(quorum.sets.bit(quorum.mutator), quorum.w);
  const bool idempotent = !quorum.mutation->request_token.empty();
  quorum.retry_us =
      idempotent ? turn.env.clock.monotonic_us() + retry_delay_us(0, turn) : UINT64_MAX;
  if (quorum.mutator != turn.node && turn.env.buggify(CoordinatorFaultPoint::kDuplicateMutation))
    turn.outbox.push_back(to_owner(quorum.mutator, *quorum.mutation, turn));
  turn.outbox.push_back(to_owner(quorum.mutator, *quorum.mutation, turn));
}

void Coordinator::step(KeyMutationReply&& reply, Turn& turn) {
  record_response(reply.node, turn);
  RequestState* pending = pending_ops_.find(reply.op);
  if (!pending) return;  // the request has already completed or timed out
  const NodeNumber node = reply.node == 0 ? turn.node : reply.node;
  if (reply.is_in_progress) {
    if (mutates(pending->operation) &&
        node == (pending->quorum ? pending->quorum->mutator : turn.node))
      pending->deadline_us = turn.env.clock.monotonic_us() + timeout_us(pending->operation, turn);
    return;
  }
  if (!pending->quorum) {
    // The mutation was sent only to the local vnode.
    if (node == turn.node) handle_local_reply(std::move(reply), turn);
    return;
  }
  QuorumState& quorum = *pending->quorum;
  if (quorum.stage != Stage::kMutating || node != quorum.mutator) return;
  OpId op = reply.op;
  if (reply.error) return handle_rejection(std::move(reply), turn);
  hlc_.observe(Hlc::from_ms(reply.timestamp_ms), turn.env.clock.now());
  quorum.reply.timestamp_ms = reply.timestamp_ms;
  quorum.reply.context = std::move(reply.context);
  quorum.reply.value = std::move(reply.result);
  quorum.dot = reply.dot;
  if (node != turn.node) observe_mutation(*pending, turn);
  if (!reply.has_version_changed && !quorum.ignore_acks) quorum.holders |= quorum.sets.bit(node);
  if (!quorum.is_applied()) return write_back_unmodified(op, turn);
  quorum.stage = Stage::kCollecting;
  quorum.retry_round = 0;
  if (std::exchange(quorum.ignore_acks, false)) return push_mutation(renew_id(op), turn);
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(0, turn);
  check_write_quorum(op, turn);
}

void Coordinator::handle_rejection(KeyMutationReply&& reply, Turn& turn) {
  const OpId op = reply.op;
  ClientError error = *std::move(reply.error);
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  // An attempt in the last quarter of the timeout would probably end with an unknown outcome.
  const bool is_late = turn.env.clock.monotonic_us() + timeout_us(pending.operation, turn) / 4 >=
                       pending.deadline_us;
  if (error.outcome != Outcome::kRejected || !can_try_other_owner(error.code) || is_late) {
    return fail(op, std::move(error), turn);
  }
  quorum.error = std::move(error);
  quorum.stage = Stage::kWaiting;
  if (plan_read_first(quorum, reply)) return begin_mutation(renew_id(op), turn);
  if (reply.needs_read) {
    // An attempt on a suspected owner would turn the rejection into an unknown outcome.
    quorum.tried_owners |= suspected_replicas(quorum.sets, turn);
    quorum.error->message = kUnreachableWritesMessage;
  }
  if (!quorum.mutation->request_token.empty()) return wait_for_owner(op, turn);
  quorum.tried_owners |= quorum.sets.bit(quorum.mutator);
  begin_mutation(renew_id(op), turn);
}

// Handles the reply to a W=1 mutation that was sent directly to the local vnode.
void Coordinator::handle_local_reply(KeyMutationReply&& reply, Turn& turn) {
  const OpId op = reply.op;
  RequestState& pending = *pending_ops_.find(op);
  if (reply.error) {
    const Bucket* bucket =
        reply.mutation ? turn.configuration.bucket(reply.mutation->bucket) : nullptr;
    if (bucket) {
      pending.quorum = plan_mutation(std::move(*reply.mutation), *bucket, 1, false, turn);
      reply.mutation = {};
      return handle_rejection(std::move(reply), turn);
    }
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
  out.value = std::move(reply.result);
  const bool current = pending.placement.partition < turn.configuration.partitions.size() &&
                       turn.configuration.partition(pending.placement).partition_version ==
                           pending.partition_version;
  if ((current && !reply.has_version_changed) || reply.dot.counter == 0) {
    return finish(op, std::move(out), turn);
  }
  // The mutation is durable under an outdated partition version. It must be acknowledged again
  // under the current one.
  QuorumState quorum;
  quorum.stage = Stage::kCollecting;
  quorum.sets = OwnerSets::of(turn.configuration, pending.placement);
  quorum.mutator = turn.node;
  quorum.dot = reply.dot;
  quorum.reply = std::move(out);
  pending.quorum = Box<QuorumState>(std::move(quorum));
  push_mutation(renew_id(op), turn);
}

void Coordinator::check_write_quorum(OpId op, Turn& turn) {
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  if (quorum.sets.has_quorum(quorum.holders, quorum.w)) write_back_unmodified(op, turn);
}

// With W > 1, the reply also vouches for state that the owner observed without changing it, such as
// the absence of an element. W owners must hold that state, and no dot replicates it, so it is
// pushed to them like the write-back of a read. (If W+R <= N, an entirely empty set or counter has
// no entry to push. The reply then means only that this owner had nothing to delete.)
void Coordinator::write_back_unmodified(OpId op, Turn& turn) {
  RequestState* pending = pending_ops_.find(op);
  QuorumState* quorum = &*pending->quorum;
  VORDB_ASSERT(
      quorum->stage != Stage::kCollecting || quorum->sets.has_quorum(quorum->holders, quorum->w),
      "a write must be on W owners of each set before its reply (C13)");
  quorum->subkeys = unmodified_subkeys(*pending);
  if (quorum->w <= 1 || quorum->subkeys.empty()) return finish(op, std::move(quorum->reply), turn);
  const OwnerMask mutator = quorum->sets.bit(quorum->mutator) & quorum->sets.members;
  if (mutator == 0) {
    return fail(
        op, rejected(ErrorCode::kUnavailable, "the owners of the key are changing", "retry"), turn);
  }
  const OwnerMask held = quorum->holders & mutator;
  op = renew_id(op);
  quorum = &*pending_ops_.find(op)->quorum;
  quorum->stage = Stage::kWritingBack;
  quorum->ignore_acks = false;
  quorum->responders = 0;  // there is no read to repeat
  quorum->acked_senders.clear();
  quorum->holders = held;
  quorum->senders = mutator;
  quorum->retry_round = 0;
  push_entries(op, turn);
}

}  // namespace vordb::coordinator

#include "core/coordinator/repairer.h"

#include <bit>
#include <utility>

#include "core/base/assert.h"
#include "core/coordinator/reader.h"
#include "core/coordinator/writer.h"
#include "core/env/marks.h"

namespace vordb::coordinator {

namespace {

// Returns the owners that have the merged entries: from the start, or because they have
// acknowledged every sender. acked_senders[i] holds the senders that owner i has acknowledged.
OwnerMask up_to_date_owners(const QuorumState& quorum) {
  OwnerMask holders = quorum.push.entry_holders;
  for (size_t i = 0; i < quorum.push.acked_senders.size(); ++i) {
    if (quorum.push.senders != 0 && (quorum.push.senders & ~quorum.push.acked_senders[i]) == 0)
      holders |= OwnerMask{1} << i;
  }
  return holders;
}

// Whether `mask` has a majority of the current owners, not counting pending or removed ones.
bool is_majority(OwnerMask mask, const OwnerSets& sets) {
  const OwnerMask owners = sets.owners & sets.members;
  return 2 * std::popcount(mask & owners) > std::popcount(owners);
}

// A sender usually declines a push because it is too large. The missing data is then in flight as
// deltas, so an early retry finds less to do.
void expedite_retry(QuorumState& quorum, const Turn& turn) {
  if (quorum.stage != Stage::kWritingBack && quorum.stage != Stage::kRepairingOwner) return;
  quorum.push.is_declined = true;
  const uint64_t delay_us = retry_delay_us(/*round=*/-1, turn)
                            << std::min<int>(quorum.retry_round, 8);
  quorum.retry_us = std::min(quorum.retry_us, turn.env.clock.monotonic_us() + delay_us);
}

}  // namespace

ClientError replicas_differ() {
  ClientError error = rejected(ErrorCode::kCorrupt, "the replicas of the key differ",
                               "retry; if the error persists, run `vordb-cli scrub status`");
  error.problem = ReplicaProblem::kFailed;
  return error;
}

OwnerMask choose_senders(OwnerMask holders, const QuorumState& quorum, const Turn& turn) {
  if (holders == 0) return quorum.reads.responders;
  const OwnerMask self = quorum.sets.bit(turn.node) & holders;
  return self != 0 ? self : OwnerMask{1} << std::countr_zero(holders);
}

void Repairer::read_repair(const RequestState& pending, const MergedResponses& merged) {
  if (turn.env.buggify(CoordinatorFaultPoint::kSkipReadRepair)) return;
  const QuorumState& quorum = *pending.quorum;
  OwnerMask holders = quorum.reads.responders;  // the owners that are up to date for every entry
  KeyPush push;  // without an operation ID, so any acknowledgement is ignored
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (entry.holders == quorum.reads.responders) continue;
    holders &= entry.holders;
    push.subkeys.push_back(entry.subkey);
  }
  if (push.subkeys.empty()) return;
  ++shared.read_repairs;
  // If no owner has everything, all responders send their entries to each other.
  const OwnerMask senders = choose_senders(holders, quorum, turn);
  push.shard = shared.shard;
  push.partition_version = quorum.sets.partition_version;
  push.placement = pending.placement;
  push.bucket = quorum.read.bucket;
  push.key = quorum.read.key;
  for (const NodeNumber sender : quorum.sets.nodes) {
    if ((quorum.sets.bit(sender) & senders) == 0) continue;
    push.targets.clear();
    for (const NodeNumber node : quorum.sets.nodes) {
      const OwnerMask bit = quorum.sets.bit(node) & quorum.reads.responders & ~holders;
      if (bit != 0 && node != sender) push.targets.push_back(node);
    }
    if (!push.targets.empty()) turn.outbox.push_back(to_owner(sender, push, turn));
  }
}

// The *contestants* are the responders that still have the write. Once the removal is confirmed,
// check_push_acks() merges the responses again. That leads to a second call, which counts the
// responders that accepted the removal as up to date.
bool Repairer::try_check_removals(OpId op, MergedResponses& merged) {
  QuorumState& quorum = quorum_of(op);
  // Without overlapping quorums, a client's read may see any replica's state, and must not wait for
  // others. A mutation would spread the loss, so its read is always checked.
  if (!quorum.write && !quorum.client_read.is_strict && !quorum.reads.wants_all_replicas)
    return false;
  OwnerMask contestants = 0, holders = quorum.reads.responders;
  for (MergedResponses::EntryHolders& entry : merged.entries) {
    if (entry.contestants == 0) continue;
    if (quorum.reads.removal_check) {
      entry.holders |= quorum.reads.removal_check->holders & quorum.reads.responders;
      continue;
    }
    contestants |= entry.contestants;
    holders &= entry.holders;
    quorum.push.subkeys.push_back(entry.subkey);
  }
  if (contestants == 0) return false;
  turn.env.mark(Mark::kCheckRemoval);
  quorum.reads.removal_check =
      Box<RemovalCheck>({contestants, std::vector<OwnerMask>(quorum.sets.nodes.size())});
  quorum.stage = Stage::kWritingBack;
  quorum.push.entry_holders = holders;
  quorum.push.senders = choose_senders(holders, quorum, turn);
  push_entries(op);
  check_push_acks(op);  // a majority may have the removal already
  return true;
}

// `rejector` has rejected a push of `sender`, because it would remove a write although it carries
// no new mutation. One of the two copies is corrupt (D24), and the rejector has started a scrub. If
// one side is outvoted, the read is repeated without it. Otherwise the error is only recorded, and
// is reported if the request times out.
void Repairer::handle_conflict(OpId op, OwnerMask rejector, OwnerMask sender) {
  QuorumState& quorum = quorum_of(op);
  quorum.error = replicas_differ();
  // Only a removal check has a vote, and a mutation that may be applied must not be restarted.
  if (!quorum.reads.removal_check || sender == 0 || quorum.may_be_applied()) return;
  RemovalCheck& check = *quorum.reads.removal_check;
  OwnerMask& rejectors = check.rejectors[size_t(std::countr_zero(sender))];
  rejectors |= rejector;
  // The rejector is outvoted if it is the mutator and rejects a confirmed removal. The sender is
  // outvoted if a majority rejects its removal during the check.
  const bool is_confirmed = check.holders != 0 && quorum.stage == Stage::kRepairingOwner;
  if (!is_confirmed && !(quorum.reads.is_checking_removal() &&
                         is_majority(rejectors & ~quorum.reads.copies, quorum.sets)))
    return;
  quorum.reads.outvoted_owners |= is_confirmed ? rejector : sender;
  quorum.tried_owners |= quorum.reads.outvoted_owners;
  turn.env.mark(Mark::kOutvoteOwner);
  Reader(*this).begin_quorum_read(renew_id(op));
}

void Repairer::push_entries(OpId op) {
  const RequestState& pending = state_of(op);
  QuorumState& quorum = quorum_of(op);
  const OwnerSets& sets = quorum.sets;
  VORDB_ASSERT(quorum.push.senders != 0 && !quorum.push.subkeys.empty(),
               "a write-back must have a sender and entries (C15)");
  if (quorum.push.acked_senders.size() != sets.nodes.size())
    quorum.push.acked_senders.assign(sets.nodes.size(), 0);
  KeyPush push;
  push.op = op;
  push.shard = shared.shard;
  push.partition_version = sets.partition_version;
  push.placement = pending.placement;
  push.bucket = quorum.read.bucket;
  push.key = quorum.read.key;
  push.subkeys = quorum.push.subkeys;
  const OwnerMask targets =
      quorum.stage == Stage::kRepairingOwner ? sets.bit(quorum.write->mutator) : sets.members;
  for (const NodeNumber sender : sets.nodes) {
    const OwnerMask from = sets.bit(sender) & quorum.push.senders;
    if (from == 0) continue;
    push.targets.clear();
    for (size_t i = 0; i < sets.nodes.size(); ++i) {
      const OwnerMask to = (OwnerMask{1} << i) & targets & ~quorum.push.entry_holders;
      if (to != 0 && (quorum.push.acked_senders[i] & from) == 0)
        push.targets.push_back(sets.nodes[i]);
    }
    if (!push.targets.empty()) turn.outbox.push_back(to_owner(sender, push, turn));
  }
  quorum.push.is_declined = false;
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
}

// Continues the request if enough owners are up to date for the purpose of the push.
void Repairer::check_push_acks(OpId op) {
  QuorumState& quorum = quorum_of(op);
  const OwnerMask holders = up_to_date_owners(quorum);
  if (quorum.reads.is_checking_removal()) {
    // The removal is valid once all responders that had the write, or a majority, have accepted it.
    if ((quorum.reads.removal_check->contestants & ~holders) != 0 &&
        !is_majority(holders & ~quorum.reads.copies, quorum.sets))
      return;
    // A responder may have been removed from the cluster during the check.
    if (!quorum.sets.has_quorum(quorum.reads.responders, quorum.responses_needed))
      return Reader(*this).begin_quorum_read(renew_id(op));
    // An owner also accepts the push if it or the sender has a newer write than the responses. A
    // client's read is therefore repeated with the accepting owners.
    if (!quorum.write) {
      const OwnerMask earlier = std::exchange(quorum.client_read.confirming_owners, holders);
      if (earlier == 0 || (earlier & ~quorum.reads.responders) != 0)
        return Reader(*this).begin_quorum_read(renew_id(op));
    }
    quorum.reads.removal_check->holders = holders;
    quorum.stage = Stage::kReadingQuorum;
    quorum.push = {};
    return Reader(*this).merge_reads(renew_id(op));
  }
  if (quorum.stage == Stage::kRepairingOwner &&
      (holders & quorum.sets.bit(quorum.write->mutator)) != 0) {
    // The mutation gets a new ID, so that a late acknowledgement of the push does not count for it.
    return Writer(*this).write(renew_id(op), WriteStep::kExecute);
  }
  if (quorum.stage == Stage::kWritingBack && quorum.sets.has_quorum(holders, quorum.w)) {
    if (quorum.write) return Writer(*this).write(op, WriteStep::kReply);
    Reader(*this).read(op, ReadStep::kReply);
  }
}

// A sender may be down, and gossip may have delivered its data anyway, so every other round repeats
// the read. Without responders, as in the write-back after a mutation, there is no read to repeat.
void Repairer::retry_push(OpId op) {
  QuorumState& quorum = quorum_of(op);
  if (quorum.reads.responders == 0 || (quorum.retry_round % 2 != 0 && !quorum.push.is_declined &&
                                       !turn.env.buggify(CoordinatorFaultPoint::kRepeatQuorumRead)))
    return push_entries(op);
  // The mutation has not been sent yet, so another owner may execute it instead.
  if (quorum.stage == Stage::kRepairingOwner)
    quorum.tried_owners |= quorum.sets.bit(quorum.write->mutator);
  Reader(*this).begin_quorum_read(renew_id(op));
}

void Repairer::push_mutation(OpId op) {
  turn.env.mark(Mark::kPushMutation);
  const RequestState& pending = state_of(op);
  QuorumState& quorum = quorum_of(op);
  KeyPush push;
  push.op = op;
  push.shard = shared.shard;
  push.partition_version = quorum.sets.partition_version;
  push.placement = pending.placement;
  push.dot = quorum.write->dot;
  std::vector<NodeNumber> missing;
  for (const NodeNumber node : quorum.sets.nodes) {
    if ((quorum.sets.bit(node) & quorum.sets.members & ~quorum.write->mutation_holders) == 0)
      continue;
    // A push whose target is its own receiver sends no data. It only asks for an acknowledgement,
    // in case the owner has the mutation and its first acknowledgement was lost.
    push.targets = {node};
    turn.outbox.push_back(to_owner(node, push, turn));
    if (node != quorum.write->mutator) missing.push_back(node);
  }
  if (!missing.empty() && turn.configuration.is_member(quorum.write->mutator)) {
    push.targets = std::move(missing);
    turn.outbox.push_back(to_owner(quorum.write->mutator, push, turn));
  }
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
}

void Repairer::handle_ack(KeyAck ack) {
  shared.concurrency.record_response(ack.node, turn);
  shared.transfers.record_ack(ack.op, node_or_self(ack.node, turn), turn);
  RequestState* pending = shared.requests.find(ack.op);
  if (!pending || !pending->quorum || turn.env.buggify(CoordinatorFaultPoint::kIgnoreAck)) return;
  QuorumState& quorum = *pending->quorum;
  const OwnerSets& sets = quorum.sets;
  const OwnerMask bit = sets.bit(node_or_self(ack.node, turn)) & sets.members;
  if (bit == 0) return;
  const OwnerMask source = sets.bit(node_or_self(ack.source, turn));
  // A rejection other than a conflict (handle_conflict()) counts as a loss: the stage is retried.
  if (ack.is_rejected && !ack.is_conflict) {
    if ((bit & source & quorum.push.senders) != 0) expedite_retry(quorum, turn);
    return;
  }
  if (ack.is_unverified && quorum.reads.is_checking_removal()) quorum.reads.copies |= bit;
  if (ack.is_conflict) return handle_conflict(ack.op, bit, source);
  switch (quorum.stage) {
    case Stage::kMutating:
      // An acknowledgement can overtake the mutator's reply. `ignore_acks` is set if the owners
      // have changed since the mutation was sent, because it may then be for the old owners.
      if (!quorum.write->ignore_acks) quorum.write->mutation_holders |= bit;
      return;
    case Stage::kCollecting:
      quorum.write->mutation_holders |= bit;
      return Writer(*this).write(ack.op, WriteStep::kReplicate);
    case Stage::kRepairingOwner:
    case Stage::kWritingBack: {
      for (size_t i = 0; i < quorum.push.acked_senders.size(); ++i) {
        if (bit == OwnerMask{1} << i) quorum.push.acked_senders[i] |= source;
      }
      return check_push_acks(ack.op);
    }
    default:  // no push or mutation is in flight
      return;
  }
}

}  // namespace vordb::coordinator

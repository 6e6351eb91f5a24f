// Read repair and write-back: instructs owners to push entries and dots to each other on behalf of
// a request, and tracks which owners hold them.
//
// An owner that acknowledges a push of entries from `source` durably holds, under the attempt's
// partition version, at least the state that `source` returned for the read, including removals.
// This is because a push is built from durable state, which only grows, and each entry is sent with
// its clock base. An owner therefore holds the merged entries once it has acknowledged the push of
// every sender. One sender is enough if its response already equaled the merged result (see
// merge_responses.h). A sender holds the entries that it sent.
//
// An owner that acknowledges a dot has it in its durable clock, so it has merged the mutation's
// effect on all entries.
#include "core/base/assert.h"
#include "core/coordinator/coordinator.h"
#include "core/env/coordinator_fault_points.h"

namespace vordb::coordinator {

void Coordinator::push_entries(OpId op, Turn& turn) {
  const RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  const OwnerSets& sets = quorum.sets;
  VORDB_ASSERT(quorum.senders != 0 && !quorum.subkeys.empty(),
               "a write-back must have a sender and entries (C15)");
  if (quorum.acked_senders.size() != sets.nodes.size())
    quorum.acked_senders.assign(sets.nodes.size(), 0);
  KeyPush push;
  push.op = op;
  push.shard = shard_;
  push.partition_version = sets.partition_version;
  push.placement = pending.placement;
  push.bucket = quorum.read.bucket;
  push.key = quorum.read.key;
  push.subkeys = quorum.subkeys;
  const OwnerMask targets =
      quorum.stage == Stage::kRepairingOwner ? sets.bit(quorum.mutator) : sets.members;
  for (const NodeNumber sender : sets.nodes) {
    const OwnerMask from = sets.bit(sender) & quorum.senders;
    if (from == 0) continue;
    push.targets.clear();
    for (size_t i = 0; i < sets.nodes.size(); ++i) {
      const OwnerMask to = (OwnerMask{1} << i) & targets & ~quorum.holders;
      if (to != 0 && (quorum.acked_senders[i] & from) == 0) push.targets.push_back(sets.nodes[i]);
    }
    if (!push.targets.empty()) turn.outbox.push_back(to_owner(sender, push, turn));
  }
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
}

OwnerMask Coordinator::entry_holders(const QuorumState& quorum) {
  OwnerMask holders = quorum.holders;
  for (size_t i = 0; i < quorum.acked_senders.size(); ++i) {
    if (quorum.senders != 0 && (quorum.senders & ~quorum.acked_senders[i]) == 0)
      holders |= OwnerMask{1} << i;
  }
  return holders;
}

void Coordinator::check_push_acks(OpId op, Turn& turn) {
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  const OwnerMask holders = entry_holders(quorum);
  if (quorum.stage == Stage::kRepairingOwner && (holders & quorum.sets.bit(quorum.mutator)) != 0) {
    // The mutation gets a new ID, so that a late acknowledgement of the push does not count for it.
    return send_mutation(renew_id(op), turn);
  }
  if (quorum.stage == Stage::kWritingBack && quorum.sets.has_quorum(holders, quorum.w)) {
    if (!probe_set(op, quorum.reply, turn)) finish(op, std::move(quorum.reply), turn);
  }
}

// Queries each owner that has not acknowledged the dot yet, and instructs the owner that executed
// the mutation to send the dot to them.
void Coordinator::push_mutation(OpId op, Turn& turn) {
  const RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  KeyPush push;
  push.op = op;
  push.shard = shard_;
  push.partition_version = quorum.sets.partition_version;
  push.placement = pending.placement;
  push.dot = quorum.dot;
  std::vector<NodeNumber> missing;
  for (const NodeNumber node : quorum.sets.nodes) {
    if ((quorum.sets.bit(node) & quorum.sets.members & ~quorum.holders) == 0) continue;
    push.targets = {node};
    turn.outbox.push_back(to_owner(node, push, turn));
    if (node != quorum.mutator) missing.push_back(node);
  }
  if (!missing.empty() && turn.configuration.is_member(quorum.mutator)) {
    push.targets = std::move(missing);
    turn.outbox.push_back(to_owner(quorum.mutator, push, turn));
  }
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
}

void Coordinator::step(KeyAck ack, Turn& turn) {
  record_response(ack.node, turn);
  update_replication(ack.op, ack.node == 0 ? turn.node : ack.node, turn);
  RequestState* pending = pending_ops_.find(ack.op);
  if (!pending || !pending->quorum || ack.is_rejected ||
      turn.env.buggify(CoordinatorFaultPoint::kIgnoreAck))
    return;
  QuorumState& quorum = *pending->quorum;
  const OwnerSets& sets = quorum.sets;
  const OwnerMask bit = sets.bit(ack.node == 0 ? turn.node : ack.node) & sets.members;
  if (bit == 0) return;
  switch (quorum.stage) {
    case Stage::kMutating:
      if (!quorum.ignore_acks) quorum.holders |= bit;
      return;
    case Stage::kCollecting:
      quorum.holders |= bit;
      return check_write_quorum(ack.op, turn);
    case Stage::kRepairingOwner:
    case Stage::kWritingBack: {
      const OwnerMask source = sets.bit(ack.source == 0 ? turn.node : ack.source);
      for (size_t i = 0; i < quorum.acked_senders.size(); ++i) {
        if (bit == OwnerMask{1} << i) quorum.acked_senders[i] |= source;
      }
      return check_push_acks(ack.op, turn);
    }
    default:
      return;
  }
}

}  // namespace vordb::coordinator

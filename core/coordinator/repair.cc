// Read repair and write-back: instructs owners to push entries and dots to each other on behalf of
// a request, and tracks which owners hold them.
//
// An owner that acknowledges a push of entries from `source` durably holds, under the attempt's
// placement version, at least the state that `source` returned for the read, including removals.
// This is because a push is built from durable state, which only grows, and each entry is sent with
// its clock base. An owner therefore holds the merged entries once it has acknowledged the push of
// every sender. One sender is enough if its response already equaled the merged result (see
// merge_responses.h). A sender holds the entries that it sent.
//
// An owner that acknowledges a dot has it in its durable clock, so it has merged the mutation's
// effect on all entries.
#include "core/coordinator/coordinator.h"
#include "core/env/coordinator_sites.h"

namespace vordb::coordinator {

void Coordinator::push_entries(OpId op, Turn& turn) {
  const Pending& pending = *pending_.find(op);
  Work& work = *pending_.find(op)->work;
  const OwnerSets& sets = work.sets;
  if (work.acked_senders.size() != sets.nodes.size())
    work.acked_senders.assign(sets.nodes.size(), 0);
  KeyPush push;
  push.op = op;
  push.shard = shard_;
  push.pv = sets.pv;
  push.placement = pending.placement;
  push.bucket = work.read.bucket;
  push.key = work.read.key;
  push.subkeys = work.subkeys;
  const OwnerMask targets =
      work.stage == Stage::kRepairingOwner ? sets.bit(work.mutator) : sets.members;
  for (const NodeNumber sender : sets.nodes) {
    const OwnerMask from = sets.bit(sender) & work.senders;
    if (from == 0) continue;
    push.targets.clear();
    for (size_t i = 0; i < sets.nodes.size(); ++i) {
      const OwnerMask to = (OwnerMask{1} << i) & targets & ~work.holders;
      if (to != 0 && (work.acked_senders[i] & from) == 0) push.targets.push_back(sets.nodes[i]);
    }
    if (!push.targets.empty()) turn.outbox.push_back(to_owner(sender, push, turn));
  }
  work.next_us = turn.env.clock.monotonic_us() + retry_delay_us(work.round, turn);
}

OwnerMask Coordinator::entry_holders(const Work& work) {
  OwnerMask holders = work.holders;
  for (size_t i = 0; i < work.acked_senders.size(); ++i) {
    if (work.senders != 0 && (work.senders & ~work.acked_senders[i]) == 0)
      holders |= OwnerMask{1} << i;
  }
  return holders;
}

void Coordinator::check_push_acks(OpId op, Turn& turn) {
  Work& work = *pending_.find(op)->work;
  const OwnerMask holders = entry_holders(work);
  if (work.stage == Stage::kRepairingOwner && (holders & work.sets.bit(work.mutator)) != 0) {
    // The mutation gets a new ID, so that a late acknowledgement of the push does not count for it.
    return send_mutation(renew_id(op), turn);
  }
  if (work.stage == Stage::kWritingBack && work.sets.has_quorum(holders, work.w)) {
    if (!probe_set(op, work.reply, turn)) finish(op, std::move(work.reply), turn);
  }
}

// Queries each owner that has not acknowledged the dot yet, and instructs the owner that executed
// the mutation to send the dot to them.
void Coordinator::push_dot(OpId op, Turn& turn) {
  const Pending& pending = *pending_.find(op);
  Work& work = *pending_.find(op)->work;
  KeyPush push;
  push.op = op;
  push.shard = shard_;
  push.pv = work.sets.pv;
  push.placement = pending.placement;
  push.dot = work.dot;
  std::vector<NodeNumber> missing;
  for (const NodeNumber node : work.sets.nodes) {
    if ((work.sets.bit(node) & work.sets.members & ~work.holders) == 0) continue;
    push.targets = {node};
    turn.outbox.push_back(to_owner(node, push, turn));
    if (node != work.mutator) missing.push_back(node);
  }
  if (!missing.empty() && turn.configuration.is_member(work.mutator)) {
    push.targets = std::move(missing);
    turn.outbox.push_back(to_owner(work.mutator, push, turn));
  }
  work.next_us = turn.env.clock.monotonic_us() + retry_delay_us(work.round, turn);
}

void Coordinator::step(KeyAck ack, Turn& turn) {
  record_response(ack.node, turn);
  Pending* pending = pending_.find(ack.op);
  if (!pending || !pending->work || ack.rejected || turn.env.buggify(CoordinatorSite::kIgnoresAck))
    return;
  Work& work = *pending->work;
  const OwnerSets& sets = work.sets;
  const OwnerMask bit = sets.bit(ack.node == 0 ? turn.node : ack.node) & sets.members;
  if (bit == 0) return;
  switch (work.stage) {
    case Stage::kMutating:
      if (!work.ignore_acks) work.holders |= bit;
      return;
    case Stage::kCollecting:
      work.holders |= bit;
      return check_write_quorum(ack.op, turn);
    case Stage::kRepairingOwner:
    case Stage::kWritingBack: {
      const OwnerMask source = sets.bit(ack.source == 0 ? turn.node : ack.source);
      for (size_t i = 0; i < work.acked_senders.size(); ++i) {
        if (bit == OwnerMask{1} << i) work.acked_senders[i] |= source;
      }
      return check_push_acks(ack.op, turn);
    }
    default:
      return;
  }
}

}  // namespace vordb::coordinator

// Reads. If W+R <= N and R is 1, one response is enough, and the owners are tried one at a time. If
// the responding owner is catching up, another one is read and both responses are merged (D18).
// Otherwise the owners are read in parallel, and the first R responses of each owner set are
// merged.
//
// If W+R > N, the client gets its reply once W owners hold every merged entry (C15): immediately if
// W of the responses show that, and otherwise after a write-back (repair.cc). At least W owners are
// therefore read even if R is lower, since reading them takes one round trip and writing back to
// them takes two.
//
// A mutation that depends on the key's state begins with the same read (C16). The result is sent to
// the owner that will execute the mutation.
#include <algorithm>

#include "core/base/prefetch.h"
#include "core/coordinator/coordinator.h"
#include "core/crdt/key_state.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/env/coordinator_knobs.h"
#include "core/env/coordinator_sites.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

namespace {

constexpr uint32_t kProbeElements = 100;  // page size for probe_set()

const KeyState& or_absent(const std::shared_ptr<const KeyState>& state) {
  static const KeyState kAbsent;
  return state ? *state : kAbsent;
}

std::string_view last_subkey(const KeyState& state) {
  return state.entries.empty() ? std::string_view() : state.entries.back().subkey;
}

bool is_entry_present(const KeyState& state, const std::string& subkey) {
  const crdt::Entry* entry = state.find(subkey);
  const bool deadline = subkey == crdt::meta_subkey();
  return entry && (deadline ? !entry->live.empty() : is_visible(subkey, *entry, 0));
}

// Picks one owner from the mask, preferring this node.
OwnerMask pick_owner(OwnerMask mask, const OwnerSets& sets, const Turn& turn) {
  const OwnerMask self = sets.bit(turn.node) & mask;
  return self != 0 ? self : mask & (~mask + 1);
}

}  // namespace

void Coordinator::read_next_replica(OpId op, Turn& turn) {
  Pending& pending = *pending_.find(op);
  Work& work = *pending.work;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const NodeNumber to = choose_replica(work.sets, work.sets.owners, work.tried,
                                       should_avoid_local(pending.placement, turn), turn);
  if (!work.responses.empty() && (to == 0 || turn.peers.is_suspected(to)))
    return merge_reads(op, turn);
  if (to == 0) {
    if (work.error && work.round >= turn.env.knobs.coordinator.retry_rounds_max)
      return fail(op, *work.error, turn);
    work.tried = 0;
    work.next_us = now_us + retry_delay_us(work.round, turn);
    return;
  }
  work.tried |= work.sets.bit(to);
  work.next_us = now_us + turn.env.knobs.coordinator.read_failover_us;
  send_reads(op, work.sets.bit(to), turn);
}

void Coordinator::begin_quorum_read(OpId op, Turn& turn) {
  Work& work = *pending_.find(op)->work;
  work.stage = Stage::kReadingQuorum;
  work.senders = work.holders = 0;
  work.clear_responses();
  work.subkeys.clear();
  work.acked_senders.clear();
  work.reported_subkeys.clear();
  work.uncovered_subkeys.clear();
  work.next_us = turn.env.clock.monotonic_us() + retry_delay_us(work.round, turn);
  send_reads(op, preferred_quorum(work, turn), turn);
}

void Coordinator::send_reads(OpId op, OwnerMask to, Turn& turn) {
  Work& work = *pending_.find(op)->work;
  work.read.op = op;
  work.read.pv = work.sets.pv;
  for (const NodeNumber node : work.sets.nodes) {
    if ((work.sets.bit(node) & work.sets.members & to) == 0) continue;
    if (turn.env.buggify(CoordinatorSite::kReadsTwice))
      turn.outbox.push_back(to_owner(node, work.read, turn));
    turn.outbox.push_back(to_owner(node, work.read, turn));
  }
}

void Coordinator::step(KeyReadReply&& reply, Turn& turn) {
  if (reply.state && !reply.state->entries.empty()) {
    const crdt::Entry& first = *reply.state->entries[0].entry;
    if (!first.live.empty()) prefetch(first.live[0].payload.value.data());
  }
  record_response(reply.node, turn);
  Pending* pending = pending_.find(reply.op);
  if (!pending) return;
  // Ignore responses from other nodes to a local-only request or a key listing.
  if (!pending->work && reply.node != 0 && reply.node != turn.node) return;
  if (!reply.error && pending->now_ms != 0) {
    hlc_.observe(Hlc::from_ms(reply.now_ms), turn.env.clock.now());
    pending->now_ms = std::max(pending->now_ms, reply.now_ms);
  }
  const OpId op = reply.op;
  if (!pending->work || pending->work->stage == Stage::kReadingOne) {
    handle_single_read(op, std::move(reply), turn);
  } else if (pending->work->stage == Stage::kReadingQuorum) {
    handle_quorum_read(op, std::move(reply), turn);
  }
}

// Handles the response to a single-replica read.
void Coordinator::handle_single_read(OpId op, KeyReadReply&& reply, Turn& turn) {
  Pending& pending = *pending_.find(op);
  if (reply.moved && !reply.error) {
    reply.error = ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                              "the owners of the key are changing", "retry"};
  }
  if (reply.error && pending.work && reply.error->code != ErrorCode::kTooLarge) {
    pending.work->error = *std::move(reply.error);
    return read_next_replica(op, turn);
  }
  if (reply.error) return fail(op, *std::move(reply.error), turn);
  if (pending.work && (reply.stale || !pending.work->responses.empty())) {
    // Keep a stale response: it has the replica's own recent writes, and may be the only one.
    Work& work = *pending.work;
    const OwnerMask from = work.sets.bit(reply.node == 0 ? turn.node : reply.node);
    if (from == 0 || (work.responded & from) != 0) return;
    const bool stale = reply.stale;
    if (work.responses.empty()) work.clear_responses();
    add_read_response(work, from, std::move(reply));
    return stale ? read_next_replica(op, turn) : merge_reads(op, turn);
  }
  const KeyState& state = or_absent(reply.state);
  ClientReply out = to_reply(pending.operation, state, pending.now_ms, pending.limit, reply.more,
                             last_subkey(state));
  out.context = std::move(reply.context);
  if (!probe_set(op, out, turn)) finish(op, std::move(out), turn);
}

void Coordinator::add_read_response(Work& work, OwnerMask from, KeyReadReply&& reply) {
  work.responded |= from;
  work.responses.push_back(
      OwnerResponse{from, std::move(reply.state), std::move(reply.base), reply.more});
  if (absl::StatusOr<CausalToken> seen = decode_token(reply.context); seen.ok()) {
    work.merged_token.past.join(seen->past);
    work.merged_token.hlc = std::max(work.merged_token.hlc, seen->hlc);
  }
}

// Handles one response to a quorum read. Responses under another placement version are ignored and
// requested again.
void Coordinator::handle_quorum_read(OpId op, KeyReadReply&& reply, Turn& turn) {
  if (turn.env.buggify(CoordinatorSite::kIgnoresReadResponse)) return;
  Pending& pending = *pending_.find(op);
  Work& work = *pending.work;
  const NodeNumber node = reply.node == 0 ? turn.node : reply.node;
  const OwnerMask bit = work.sets.bit(node) & work.sets.members;
  if (bit == 0 || reply.moved || (work.responded & bit) != 0) return;
  if (reply.error) {
    if (reply.error->code == ErrorCode::kTooLarge) return fail(op, *reply.error, turn);
    work.error = *std::move(reply.error);
    work.tried |= bit;  // it would reject a mutation too
    return;
  }
  add_read_response(work, bit, std::move(reply));
  if (!work.sets.has_quorum(work.responded, work.responses_needed)) return;
  const CausalToken* seen = work.seen.get();
  if (seen && seen->placement == pending.placement && !work.merged_token.past.covers(seen->past)) {
    work.error =
        ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                    "the replicas have not caught up with the request's causal context", "retry"};
    return;
  }
  merge_reads(op, turn);
}

void Coordinator::merge_reads(OpId op, Turn& turn) {
  const Pending& pending = *pending_.find(op);
  const Work& work = *pending.work;
  std::vector<std::string> requested = work.read.subkeys;
  if (pending.type == BucketType::kLww) requested = {std::string(crdt::kRegisterSubkey)};
  const bool exact = work.strict && pending.operation == Operation::kSetContains;
  const MergedResponses merged = merge_responses(work.responses, requested, exact);
  if (work.mutation) {
    prepare_mutation(op, merged, turn);
  } else {
    complete_read(op, merged, turn);
  }
}

void Coordinator::complete_read(OpId op, const MergedResponses& merged, Turn& turn) {
  Pending& pending = *pending_.find(op);
  Work& work = *pending.work;
  // One owner's clock is ahead, and the key has expired by that clock. A quorum must learn this
  // time, or a later read from other owners would return the key again (D14).
  if (work.strict && expires_between(*merged.state, work.read.now_ms, pending.now_ms)) {
    work.read.now_ms = pending.now_ms;
    return begin_quorum_read(renew_id(op), turn);
  }
  work.reply = to_reply(pending.operation, *merged.state, pending.now_ms, pending.limit,
                        merged.more, merged.last);
  work.reply.context = encode_token(work.merged_token);
  OwnerMask holders = work.responded;
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (!work.strict || work.sets.has_quorum(entry.holders, work.w)) continue;
    holders &= entry.holders;
    work.subkeys.push_back(entry.subkey);
  }
  if (work.subkeys.empty()) {
    read_repair(pending, merged, turn);
    if (!probe_set(op, work.reply, turn)) finish(op, std::move(work.reply), turn);
    return;
  }
  work.stage = Stage::kWritingBack;
  work.holders = holders;
  work.senders = holders != 0 ? pick_owner(holders, work.sets, turn) : work.responded;
  push_entries(op, turn);
}

// An empty page after the last element does not reveal whether the set exists. In that case the set
// is read from the beginning until an element is found, and the reply reports only its existence.
// Returns true if another read was started, and false if `reply` is final.
bool Coordinator::probe_set(OpId op, ClientReply& reply, Turn& turn) {
  Pending& pending = *pending_.find(op);
  if (pending.operation != Operation::kSetMembers || !pending.work) return false;
  Work& work = *pending.work;
  if (!work.probing_set) {
    if (!work.read.after || reply.kind != ClientReply::Kind::kNotFound) return false;
    work.probing_set = true;
    work.read.after.reset();
    pending.limit = work.read.limit = kProbeElements;
  } else if (reply.items.empty() && reply.next) {
    work.read.after = std::move(reply.next);
  } else {
    reply.items.clear();
    reply.next.reset();
    return false;
  }
  // The next read must be at least as recent as this page.
  if (absl::StatusOr<CausalToken> page_token = decode_token(reply.context); page_token.ok())
    (work.read.single_replica ? work.read.seen : work.seen) =
        std::make_shared<const CausalToken>(*std::move(page_token));
  work.tried = 0;
  work.clear_responses();
  if (work.read.single_replica) {
    read_next_replica(renew_id(op), turn);
  } else {
    begin_quorum_read(renew_id(op), turn);
  }
  return true;
}

// Sends missing entries to the owners whose responses were stale. The client does not wait for
// this.
void Coordinator::read_repair(const Pending& pending, const MergedResponses& merged, Turn& turn) {
  if (turn.env.buggify(CoordinatorSite::kSkipsReadRepair)) return;
  const Work& work = *pending.work;
  OwnerMask holders = work.responded;
  KeyPush push;
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (entry.holders == work.responded) continue;
    holders &= entry.holders;
    push.subkeys.push_back(entry.subkey);
  }
  if (push.subkeys.empty()) return;
  ++repairs_;
  const OwnerMask senders = holders != 0 ? pick_owner(holders, work.sets, turn) : work.responded;
  push.shard = shard_;
  push.pv = work.sets.pv;
  push.placement = pending.placement;
  push.bucket = work.read.bucket;
  push.key = work.read.key;
  for (const NodeNumber sender : work.sets.nodes) {
    if ((work.sets.bit(sender) & senders) == 0) continue;
    push.targets.clear();
    for (const NodeNumber node : work.sets.nodes) {
      const OwnerMask bit = work.sets.bit(node) & work.responded & ~holders;
      if (bit != 0 && node != sender) push.targets.push_back(node);
    }
    if (!push.targets.empty()) turn.outbox.push_back(to_owner(sender, push, turn));
  }
}

// Sends the merged result of the quorum read to the owner that will execute the mutation, unless
// that owner already holds it.
void Coordinator::prepare_mutation(OpId op, const MergedResponses& merged, Turn& turn) {
  Pending& pending = *pending_.find(op);
  Work& work = *pending.work;
  const crdt::Entry* meta = merged.state->find(crdt::meta_subkey());
  if (meta && !work.read.subkeys.empty()) {
    const uint64_t now_ms = hlc_.at(turn.env.clock.now()).ms();
    if (crdt::meta_expired(*meta, now_ms)) {
      // The mutation first purges the expired key, so its owner needs all entries of the key.
      work.read.subkeys.clear();
      return begin_quorum_read(renew_id(op), turn);
    }
  }
  work.mutator = choose_mutator(pending, turn);
  const OwnerMask mutator = work.sets.bit(work.mutator);
  if (mutator == 0) return wait_for_owner(op, turn);
  work.holders = work.responded;
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (pending.operation == Operation::kDelete && pending.type != BucketType::kLww) {
      work.reported_subkeys.push_back(entry.subkey);
      const bool held = is_entry_present(*merged.state, entry.subkey)
                            ? (entry.holders & mutator) != 0
                            : work.sets.has_quorum(entry.holders, work.w);
      if (!held) work.uncovered_subkeys.push_back(entry.subkey);
    }
    if ((entry.holders & mutator) != 0) continue;
    work.holders &= entry.holders;
    work.subkeys.push_back(entry.subkey);
  }
  if (work.subkeys.empty()) return send_mutation(op, turn);
  work.stage = Stage::kRepairingOwner;
  work.senders = work.holders != 0 ? pick_owner(work.holders, work.sets, turn) : work.responded;
  push_entries(op, turn);
}

}  // namespace vordb::coordinator

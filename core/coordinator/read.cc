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
// The size of a response is unknown in advance. An owner whose response would exceed the request's
// byte allowance returns only its size, and the read is repeated with a reservation (I8). Later
// reads make their reservation first (ResponseSizes).
//
// A mutation that depends on the key's state begins with the same read (C16, D19). The result is
// sent to the owner that will execute the mutation.
#include <algorithm>
#include <bit>

#include "core/base/assert.h"
#include "core/base/prefetch.h"
#include "core/coordinator/coordinator.h"
#include "core/crdt/key_state.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/env/coordinator_fault_points.h"
#include "core/env/coordinator_knobs.h"
#include "core/api/selection.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

namespace {

constexpr uint32_t kProbeElements = 100;  // page size for probe_set()
// The reads of a bucket start slowly, because its values may be large.
constexpr uint64_t kInitialReads = 3;
// A read of more than this fraction of the byte budget first queries only the replicas it needs.
constexpr uint64_t kLargeReadDivisor = 16;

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

// Returns the best members of `candidates` that form a quorum and include the mutator, if any.
OwnerMask minimal_quorum(const QuorumState& quorum, OwnerMask candidates, const Turn& turn) {
  OwnerMask chosen = quorum.sets.bit(quorum.mutator);
  while (!quorum.sets.has_quorum(chosen, quorum.responses_needed)) {
    const NodeNumber next = choose_replica(quorum.sets, candidates, chosen | quorum.tried_owners,
                                           turn.disk_stalled, turn);
    if (next == 0) return candidates;
    chosen |= quorum.sets.bit(next);
  }
  return chosen;
}

// An owner counts as unreachable if it is suspected, has returned an error, or has not responded
// within half of the timeout.
bool awaits_reachable_owner(const RequestState& pending, const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  const OwnerMask done =
      quorum.responders | quorum.tried_owners | suspected_replicas(quorum.sets, turn);
  return (quorum.sets.owners & quorum.sets.members & ~done) != 0 &&
         turn.env.clock.monotonic_us() + timeout_us(pending.operation, turn) / 2 <
             pending.deadline_us;
}

// Picks one owner from the mask, preferring this node.
OwnerMask pick_owner(OwnerMask mask, const OwnerSets& sets, const Turn& turn) {
  const OwnerMask self = sets.bit(turn.node) & mask;
  return self != 0 ? self : mask & (~mask + 1);
}

}  // namespace

void Coordinator::read_next_replica(OpId op, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const NodeNumber to = choose_replica(quorum.sets, quorum.sets.owners, quorum.tried_owners,
                                       should_avoid_local(pending.placement, turn), turn);
  if (!quorum.responses.empty() && (to == 0 || turn.peers.is_suspected(to)))
    return merge_reads(op, turn);
  if (to == 0) {
    if (quorum.error && quorum.retry_round >= turn.env.knobs.coordinator.max_retry_rounds)
      return fail(op, *quorum.error, turn);
    quorum.tried_owners = 0;
    quorum.retry_us = now_us + retry_delay_us(quorum.retry_round, turn);
    return;
  }
  quorum.tried_owners |= quorum.sets.bit(to);
  quorum.retry_us = now_us + turn.env.knobs.coordinator.read_failover_us;
  send_reads(op, quorum.sets.bit(to), turn);
}

void Coordinator::restart_read(OpId op, Turn& turn) {
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  if (!quorum.read.single_replica) return begin_quorum_read(op, turn);
  quorum.stage = Stage::kReadingOne;
  quorum.tried_owners = 0;
  quorum.clear_responses();
  read_next_replica(op, turn);
}

void Coordinator::begin_quorum_read(OpId op, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  quorum.stage = Stage::kReadingQuorum;
  quorum.senders = quorum.holders = 0;
  quorum.clear_responses();
  quorum.subkeys.clear();
  quorum.acked_senders.clear();
  quorum.write_back_if_no_op.clear();
  quorum.write_back_always.clear();
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
  if (quorum.wants_all_replicas) return send_reads(op, quorum.sets.members, turn);
  OwnerMask to = preferred_quorum(quorum, turn);
  if (pending.reserved_bytes > turn.options.max_bytes_in_flight / kLargeReadDivisor)
    to = minimal_quorum(quorum, to, turn);
  send_reads(op, to, turn);
}

void Coordinator::send_reads(OpId op, OwnerMask to, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  const uint64_t initial = shard_byte_budget(turn) / kInitialReads;
  const uint64_t expected = response_sizes_.estimate(quorum.read, initial);
  if (expected > pending.reserved_bytes) return wait_for_bytes(op, expected, turn);
  // An equal share of the budget spares most reads of unknown size a second attempt.
  const uint64_t share = turn.env.buggify(CoordinatorFaultPoint::kForceByteReservation)
                             ? 0
                             : shard_byte_budget(turn) / pending_ops_.size();
  quorum.read.max_bytes = std::max({share, pending.reserved_bytes, uint64_t{1}});
  quorum.read.op = op;
  quorum.read.partition_version = quorum.sets.partition_version;
  for (const NodeNumber node : quorum.sets.nodes) {
    if ((quorum.sets.bit(node) & quorum.sets.members & to) == 0) continue;
    if (turn.env.buggify(CoordinatorFaultPoint::kDuplicateRead))
      turn.outbox.push_back(to_owner(node, quorum.read, turn));
    turn.outbox.push_back(to_owner(node, quorum.read, turn));
  }
}

void Coordinator::step(KeyReadReply&& reply, Turn& turn) {
  if (reply.state && !reply.state->entries.empty()) {
    const crdt::Entry& first = *reply.state->entries[0].entry;
    if (!first.live.empty()) prefetch(first.live[0].payload.value.data());
  }
  record_response(reply.node, turn);
  RequestState* pending = pending_ops_.find(reply.op);
  if (!pending || !pending->quorum) return;
  const Stage stage = pending->quorum->stage;
  if (reply.state || reply.required_bytes != 0) {
    const uint64_t bytes = reply.state ? reply.state->bytes() : reply.required_bytes;
    response_sizes_.record(pending->quorum->read, bytes, max_unreserved_bytes(turn));
  }
  if (reply.required_bytes != 0) {
    if (stage == Stage::kReadingOne || stage == Stage::kReadingQuorum)
      wait_for_bytes(reply.op, reply.required_bytes, turn);
    return;
  }
  if (!reply.error && pending->now_ms != 0) {
    hlc_.observe(Hlc::from_ms(reply.now_ms), turn.env.clock.now());
    pending->now_ms = std::max(pending->now_ms, reply.now_ms);
  }
  const OpId op = reply.op;
  if ((stage == Stage::kReadingOne || stage == Stage::kReadingQuorum) && reply.error &&
      reply.error->code == ErrorCode::kTooLarge && redis::is_recount(pending->quorum->read)) {
    abandon_recount(op, turn);
  } else if (stage == Stage::kReadingOne) {
    handle_single_read(op, std::move(reply), turn);
  } else if (stage == Stage::kReadingQuorum) {
    handle_quorum_read(op, std::move(reply), turn);
  }
}

// Handles the response to a single-replica read.
void Coordinator::handle_single_read(OpId op, KeyReadReply&& reply, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  if (reply.has_version_changed && !reply.error) {
    reply.error = ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                              "the owners of the key are changing", "retry"};
  }
  QuorumState& quorum = *pending.quorum;
  const bool is_sole_owner = quorum.sets.nodes.size() == 1 && quorum.sets.nodes[0] == turn.node;
  if (reply.error && !is_sole_owner && reply.error->code != ErrorCode::kTooLarge) {
    quorum.error = *std::move(reply.error);
    return read_next_replica(op, turn);
  }
  if (reply.error) return fail(op, *std::move(reply.error), turn);
  if (reply.is_stale || !quorum.responses.empty()) {
    // Keep a stale response: it has the replica's own recent writes, and may be the only one.
    const OwnerMask from = quorum.sets.bit(reply.node == 0 ? turn.node : reply.node);
    if (from == 0 || (quorum.responders & from) != 0) return;
    const bool stale = reply.is_stale;
    if (quorum.responses.empty()) quorum.clear_responses();
    add_read_response(quorum, from, std::move(reply));
    return stale ? read_next_replica(op, turn) : merge_reads(op, turn);
  }
  const KeyState& state = or_absent(reply.state);
  if (quorum.redis_read)
    return finish(op, redis_reply(pending, state, reply.more, last_subkey(state)), turn);
  if (reply.node != 0 && reply.node != turn.node) {
    for (const KeyEntry& e : state.entries) observe_entry(pending, *e.entry, turn);
  }
  ClientReply out = to_reply(pending.operation, state, pending.now_ms, pending.limit, reply.more,
                             last_subkey(state));
  out.context = std::move(reply.context);
  if (!probe_set(op, out, turn)) finish(op, std::move(out), turn);
}

void Coordinator::add_read_response(QuorumState& quorum, OwnerMask from, KeyReadReply&& reply) {
  VORDB_ASSERT(std::has_single_bit(from) && (quorum.responders & from) == 0,
               "a quorum must count each owner once (C14)");
  quorum.responders |= from;
  quorum.responses.push_back(
      OwnerResponse{from, std::move(reply.state), std::move(reply.base), reply.more});
  if (absl::StatusOr<CausalToken> causal_context = decode_token(reply.context);
      causal_context.ok()) {
    quorum.merged_token.past.join(causal_context->past);
    quorum.merged_token.hlc = std::max(quorum.merged_token.hlc, causal_context->hlc);
  }
}

// Handles one response to a quorum read. Responses under another partition version are ignored and
// requested again.
void Coordinator::handle_quorum_read(OpId op, KeyReadReply&& reply, Turn& turn) {
  if (turn.env.buggify(CoordinatorFaultPoint::kIgnoreReadResponse)) return;
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  const NodeNumber node = reply.node == 0 ? turn.node : reply.node;
  const OwnerMask bit = quorum.sets.bit(node) & quorum.sets.members;
  if (bit == 0 || reply.has_version_changed || (quorum.responders & bit) != 0) return;
  if (reply.error) {
    if (reply.error->code == ErrorCode::kTooLarge) {
      if (quorum.mutation && quorum.mutation->has_read_first) return abandon_read_first(op, turn);
      return fail(op, *reply.error, turn);
    }
    quorum.error = *std::move(reply.error);
    quorum.tried_owners |= bit;  // it would reject a mutation too
    if (!quorum.wants_all_replicas) return;
  } else {
    add_read_response(quorum, bit, std::move(reply));
  }
  try_merge_reads(op, turn);
}

bool Coordinator::try_merge_reads(OpId op, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  if (!quorum.sets.has_quorum(quorum.responders, quorum.responses_needed)) return false;
  if (quorum.mutation && quorum.mutation->has_read_first) return try_complete_read_first(op, turn);
  if (quorum.wants_all_replicas && awaits_reachable_owner(pending, turn)) return false;
  const CausalToken* causal_context = quorum.causal_context.get();
  if (causal_context && causal_context->placement == pending.placement &&
      !quorum.merged_token.past.covers(causal_context->past)) {
    quorum.error =
        ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                    "the replicas have not caught up with the request's causal context", "retry"};
    return false;
  }
  merge_reads(op, turn);
  return true;
}

void Coordinator::merge_reads(OpId op, Turn& turn) {
  const RequestState& pending = *pending_ops_.find(op);
  const QuorumState& quorum = *pending.quorum;
  if (pending.type == BucketType::kRedis && widen_redis_read(op, turn)) return;
  std::vector<std::string> requested = quorum.read.subkeys;
  if (pending.type == BucketType::kLww) requested = {std::string(crdt::kRegisterSubkey)};
  const bool exact = quorum.is_strict && pending.operation == Operation::kSetContains;
  MergedResponses merged = merge_responses(quorum.responses, requested, exact);
  if (quorum.redis_read) add_redis_summary(quorum, merged);
  if (quorum.mutation) {
    prepare_mutation(op, merged, turn);
  } else {
    complete_read(op, merged, turn);
  }
}

void Coordinator::complete_read(OpId op, const MergedResponses& merged, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  VORDB_ASSERT(
      !quorum.is_strict || quorum.sets.has_quorum(quorum.responders, quorum.responses_needed),
      "a quorum read must have R responses of each owner set (C14)");
  // One owner's clock is ahead, and the key has expired by that clock. A quorum must learn this
  // time, or a later read from other owners would return the key again (D14).
  if (quorum.is_strict && expires_between(*merged.state, quorum.read.now_ms, pending.now_ms)) {
    quorum.read.now_ms = pending.now_ms;
    return begin_quorum_read(renew_id(op), turn);
  }
  if (quorum.redis_read) {
    quorum.reply = redis_reply(pending, *merged.state, merged.more, merged.last_subkey);
  } else {
    quorum.reply = to_reply(pending.operation, *merged.state, pending.now_ms, pending.limit,
                            merged.more, merged.last_subkey);
    quorum.reply.context = encode_token(quorum.merged_token);
  }
  if (quorum.wants_all_replicas) {
    const OwnerMask missing = quorum.sets.owners & quorum.sets.members & ~quorum.responders;
    for (const NodeNumber node : quorum.sets.nodes) {
      if ((quorum.sets.bit(node) & missing) != 0)
        quorum.reply.missing_replicas.push_back(turn.configuration.member(node)->node_id);
    }
  }
  OwnerMask holders = quorum.responders;
  const OwnerMask local = quorum.sets.bit(turn.node);
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (!quorum.is_strict && (entry.holders & local) == 0) {
      if (const crdt::Entry* shown = merged.state->find(entry.subkey))
        observe_entry(pending, *shown, turn);
    }
    if (!quorum.is_strict || quorum.sets.has_quorum(entry.holders, quorum.w)) continue;
    holders &= entry.holders;
    quorum.subkeys.push_back(entry.subkey);
  }
  if (quorum.subkeys.empty()) {
    read_repair(pending, merged, turn);
    if (!probe_set(op, quorum.reply, turn)) finish(op, std::move(quorum.reply), turn);
    return;
  }
  quorum.stage = Stage::kWritingBack;
  quorum.holders = holders;
  quorum.senders = holders != 0 ? pick_owner(holders, quorum.sets, turn) : quorum.responders;
  push_entries(op, turn);
}

// An empty page after the last element does not reveal whether the set exists. In that case the set
// is read from the beginning until an element is found, and the reply reports only its existence.
// Returns true if another read was started, and false if `reply` is final.
bool Coordinator::probe_set(OpId op, ClientReply& reply, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  if (pending.operation != Operation::kSetMembers) return false;
  QuorumState& quorum = *pending.quorum;
  if (!quorum.is_checking_set_exists) {
    if (!quorum.read.after || reply.kind != ClientReply::Kind::kNotFound) return false;
    quorum.is_checking_set_exists = true;
    quorum.read.after.reset();
    pending.limit = quorum.read.limit = kProbeElements;
  } else if (reply.items.empty() && reply.next) {
    quorum.read.after = std::move(reply.next);
  } else {
    reply.items.clear();
    reply.next.reset();
    return false;
  }
  // The next read must be at least as recent as this page.
  if (absl::StatusOr<CausalToken> page_token = decode_token(reply.context); page_token.ok())
    (quorum.read.single_replica ? quorum.read.causal_context : quorum.causal_context) =
        std::make_shared<const CausalToken>(*std::move(page_token));
  quorum.tried_owners = 0;
  restart_read(renew_id(op), turn);
  return true;
}

// Sends missing entries to the owners whose responses were stale. The client does not wait for
// this.
void Coordinator::read_repair(const RequestState& pending, const MergedResponses& merged,
                              Turn& turn) {
  if (turn.env.buggify(CoordinatorFaultPoint::kSkipReadRepair)) return;
  const QuorumState& quorum = *pending.quorum;
  OwnerMask holders = quorum.responders;
  KeyPush push;
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (entry.holders == quorum.responders) continue;
    holders &= entry.holders;
    push.subkeys.push_back(entry.subkey);
  }
  if (push.subkeys.empty()) return;
  ++read_repairs_;
  const OwnerMask senders =
      holders != 0 ? pick_owner(holders, quorum.sets, turn) : quorum.responders;
  push.shard = shard_;
  push.partition_version = quorum.sets.partition_version;
  push.placement = pending.placement;
  push.bucket = quorum.read.bucket;
  push.key = quorum.read.key;
  for (const NodeNumber sender : quorum.sets.nodes) {
    if ((quorum.sets.bit(sender) & senders) == 0) continue;
    push.targets.clear();
    for (const NodeNumber node : quorum.sets.nodes) {
      const OwnerMask bit = quorum.sets.bit(node) & quorum.responders & ~holders;
      if (bit != 0 && node != sender) push.targets.push_back(node);
    }
    if (!push.targets.empty()) turn.outbox.push_back(to_owner(sender, push, turn));
  }
}

// Sends the merged result of the quorum read to the owner that will execute the mutation, unless
// that owner already holds it.
void Coordinator::prepare_mutation(OpId op, const MergedResponses& merged, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  const crdt::Entry* meta = merged.state->find(crdt::meta_subkey());
  if (meta && !quorum.read.subkeys.empty()) {
    const uint64_t now_ms = hlc_.at(turn.env.clock.now()).ms();
    if (crdt::is_expired_at(*meta, now_ms)) {
      // The mutation first purges the expired key, so its owner needs all entries of the key.
      quorum.read.subkeys.clear();
      return begin_quorum_read(renew_id(op), turn);
    }
  }
  quorum.mutator = choose_mutator(pending, turn);
  const OwnerMask mutator = quorum.sets.bit(quorum.mutator);
  if (mutator == 0) return wait_for_owner(op, turn);
  if (pending.type == BucketType::kRedis) attach_read_result(quorum, *merged.state);
  quorum.holders = quorum.responders;
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (pending.operation == Operation::kDelete && pending.type != BucketType::kLww) {
      quorum.write_back_if_no_op.push_back(entry.subkey);
      const bool held = is_entry_present(*merged.state, entry.subkey)
                            ? (entry.holders & mutator) != 0
                            : quorum.sets.has_quorum(entry.holders, quorum.w);
      if (!held) quorum.write_back_always.push_back(entry.subkey);
    }
    if (pending.type == BucketType::kRedis && !quorum.sets.has_quorum(entry.holders, quorum.w)) {
      quorum.write_back_if_no_op.push_back(entry.subkey);
      if (!merged.state->find(entry.subkey)) quorum.write_back_always.push_back(entry.subkey);
    }
    if ((entry.holders & mutator) != 0) continue;
    quorum.holders &= entry.holders;
    quorum.subkeys.push_back(entry.subkey);
  }
  if (quorum.subkeys.empty()) return send_mutation(op, turn);
  quorum.stage = Stage::kRepairingOwner;
  quorum.senders =
      quorum.holders != 0 ? pick_owner(quorum.holders, quorum.sets, turn) : quorum.responders;
  push_entries(op, turn);
}

}  // namespace vordb::coordinator

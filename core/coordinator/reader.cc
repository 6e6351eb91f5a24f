#include "core/coordinator/reader.h"

#include <algorithm>
#include <bit>
#include <numeric>

#include "core/api/selection.h"
#include "core/base/assert.h"
#include "core/base/prefetch.h"
#include "core/coordinator/node_context.h"
#include "core/coordinator/redis_reader.h"
#include "core/coordinator/repairer.h"
#include "core/coordinator/writer.h"
#include "core/crdt/register.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

namespace {

constexpr uint32_t kProbeElements = 100;  // page size for probe_set()
// A read of more than this fraction of the byte budget first queries only the replicas it needs.
constexpr uint64_t kLargeReadDivisor = 16;

const KeyState& or_absent(const std::shared_ptr<const KeyState>& state) {
  static const KeyState kAbsent;
  return state ? *state : kAbsent;
}

std::string_view last_subkey(const KeyState& state) {
  return state.entries.empty() ? std::string_view() : state.entries.back().subkey;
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
// within half of the time that remained when it was asked.
bool awaits_reachable_owner(const RequestState& pending, const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  const OwnerMask done =
      quorum.responders | quorum.tried_owners | suspected_replicas(quorum.sets, turn);
  return (quorum.sets.owners & quorum.sets.members & ~done) != 0 &&
         turn.env.clock.monotonic_us() < quorum.all_replicas_until_us;
}

bool awaits_executor(const QuorumState& quorum) {
  return quorum.home.is_required() &&
         (quorum.responders & quorum.sets.bit(quorum.home.executor())) == 0;
}

void add_read_response(QuorumState& quorum, OwnerMask from, KeyReadReply&& reply) {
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

}  // namespace

ClientReply build_reply(const RequestState& pending, const KeyState& state, bool has_more,
                        std::string_view last_subkey) {
  const QuorumState& quorum = *pending.quorum;
  types::ReadQuery query{pending.operation, pending.now_ms, quorum.read.limit, has_more,
                         last_subkey};
  if (quorum.redis_read) {
    query.commands = quorum.redis_read->commands;
    query.is_resp3 = quorum.redis_read->is_resp3;
    query.seed = quorum.redis_read->seed;
    query.page_begin = quorum.redis_read->page_begin;
  }
  ClientReply reply = types::data_type(pending.type).read(query, state);
  // Redis replies need no context, but `vordb-cli dump` identifies the cluster by its signature.
  if (quorum.redis_read && quorum.wants_all_replicas)
    reply.context = encode_token(CausalToken{pending.placement, {}, {}});
  return reply;
}

void Reader::read_next_replica(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (quorum.home.is_required()) {
    const NodeNumber executor = quorum.home.choose(quorum.sets, pending.placement, turn);
    schedule_home_retry(pending);
    if (executor != 0) send_reads(op, quorum.sets.bit(executor));
    return;
  }
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const NodeNumber to = choose_replica(quorum.sets, quorum.sets.owners, quorum.tried_owners,
                                       should_avoid_local(pending.placement), turn);
  // A stale response is used alone if no healthy owner is left.
  if (!quorum.responses.empty() && (to == 0 || turn.peers.is_suspected(to))) return merge_reads(op);
  if (to == 0) {
    if (quorum.error && quorum.retry_round >= turn.env.knobs.coordinator.max_retry_rounds)
      return fail(op, *quorum.error);
    quorum.tried_owners = 0;
    quorum.retry_us = now_us + retry_delay_us(quorum.retry_round, turn);
    return;
  }
  quorum.tried_owners |= quorum.sets.bit(to);
  quorum.retry_us = now_us + turn.env.knobs.coordinator.read_failover_us;
  send_reads(op, quorum.sets.bit(to));
}

// A lost request is repeated, but only to the same owner (H3).
void Reader::schedule_home_retry(RequestState& pending) {
  QuorumState& quorum = *pending.quorum;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  quorum.retry_us =
      quorum.home.executor() == 0 ? 0 : now_us + retry_delay_us(quorum.retry_round, turn);
  if (now_us < pending.fallback_us(turn))
    quorum.retry_us = std::min(quorum.retry_us, pending.fallback_us(turn));
}

bool Reader::try_retry_at_home(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (!awaits_executor(quorum)) return false;
  HomeRoute& home = quorum.home;
  if (!quorum.mutation && turn.env.clock.monotonic_us() >= pending.fallback_us(turn))
    home.abandon_executor(quorum.sets, turn);
  const std::pair before(home.executor(), home.role());
  home.choose(quorum.sets, pending.placement, turn);
  if (before != std::pair(home.executor(), home.role())) {
    restart_read(renew_id(op));
    return true;
  }
  schedule_home_retry(pending);
  const OwnerMask to = quorum.read.single_replica ? quorum.sets.bit(home.executor())
                                                  : quorum.sets.members & ~quorum.responders;
  if (home.executor() != 0) send_reads(op, to);
  return true;
}

void Reader::handle_home_rejection(OpId op, KeyReadReply&& reply) {
  QuorumState& quorum = quorum_of(op);
  quorum.error = reply.error.value_or(
      rejected(ErrorCode::kUnavailable, "the owners of the key are changing", "retry"));
  if (!quorum.home.record_rejection(quorum.sets, quorum.home.executor(), *quorum.error)) {
    quorum.retry_us = 0;
  } else if (quorum.home.have_all_failed(quorum.sets)) {
    fail(op, *quorum.error);
  } else {
    restart_read(renew_id(op));
  }
}

void Reader::restart_read(OpId op) {
  QuorumState& quorum = quorum_of(op);
  if (!quorum.read.single_replica) return begin_quorum_read(op);
  quorum.stage = Stage::kReadingOne;
  quorum.tried_owners = 0;
  quorum.clear_responses();
  read_next_replica(op);
}

void Reader::begin_quorum_read(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  quorum.stage = Stage::kReadingQuorum;
  quorum.senders = quorum.entry_holders = 0;
  quorum.clear_responses();
  quorum.subkeys.clear();
  quorum.acked_senders.clear();
  quorum.write_back_if_no_op.clear();
  quorum.write_back_always.clear();
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
  if (quorum.wants_all_replicas) {
    quorum.all_replicas_until_us =
        std::midpoint(turn.env.clock.monotonic_us(), pending.deadline_us);
    return send_reads(op, quorum.sets.members);
  }
  OwnerMask to = preferred_quorum(quorum, turn);
  if (quorum.outvoted_owners != 0) {
    to = quorum.sets.members;
  } else if (pending.reserved_bytes > turn.options.max_bytes_in_flight / kLargeReadDivisor) {
    to = minimal_quorum(quorum, to, turn);
  }
  if (quorum.home.is_required()) {
    to |= quorum.sets.bit(quorum.home.choose(quorum.sets, pending.placement, turn));
    schedule_home_retry(pending);
  }
  send_reads(op, to);
}

void Reader::send_reads(OpId op, OwnerMask to) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  // Slow start: until a bucket's first response, each read is assumed to be large.
  const uint64_t initial = shard_byte_budget(turn) / turn.env.knobs.coordinator.initial_reads;
  const uint64_t expected = shared.transfers.response_sizes().estimate(quorum.read, initial);
  if (expected > pending.reserved_bytes) return wait_for_bytes(op, expected);
  // An equal share of the budget spares most reads of unknown size a second attempt.
  const uint64_t share = turn.env.buggify(CoordinatorFaultPoint::kForceByteReservation)
                             ? 0
                             : shard_byte_budget(turn) / shared.requests.size();
  quorum.read.max_bytes = std::max({share, pending.reserved_bytes, uint64_t{1}});
  quorum.read.op = op;
  quorum.read.partition_version = quorum.sets.partition_version;
  for (const NodeNumber node : quorum.sets.nodes) {
    if ((quorum.sets.bit(node) & quorum.sets.members & to) == 0) continue;
    quorum.read.home_role = node == quorum.home.executor() ? quorum.home.role() : HomeRole::kNone;
    if (turn.env.buggify(CoordinatorFaultPoint::kDuplicateRead))
      turn.outbox.push_back(to_owner(node, quorum.read, turn));
    turn.outbox.push_back(to_owner(node, quorum.read, turn));
  }
}

void Reader::handle_read_reply(KeyReadReply&& reply) {
  // Start loading the value into the CPU cache, because the reply will copy it.
  if (reply.state && !reply.state->entries.empty()) {
    const crdt::Entry& first = *reply.state->entries[0].entry;
    if (!first.live.empty()) prefetch(first.live[0].payload.value.data());
  }
  shared.concurrency.record_response(reply.node, turn);
  RequestState* pending = shared.requests.find(reply.op);
  if (!pending || !pending->quorum) return;
  const Stage stage = pending->quorum->stage;
  pending->timer.record_event(node_or_self(reply.node, turn) == turn.node, turn);
  if (const OwnerMask outvoted = pending->quorum->outvoted_owners;
      outvoted != 0 && (pending->quorum->sets.bit(node_or_self(reply.node, turn)) & outvoted) != 0)
    reply.error = replicas_differ();
  if (reply.state || reply.required_bytes != 0) {
    const uint64_t bytes = reply.state ? reply.state->bytes() : reply.required_bytes;
    shared.transfers.response_sizes().record(pending->quorum->read, bytes,
                                             max_unreserved_bytes(turn));
  }
  if (reply.required_bytes != 0) {
    if (stage == Stage::kReadingOne || stage == Stage::kReadingQuorum)
      wait_for_bytes(reply.op, reply.required_bytes);
    return;
  }
  // Expiry is evaluated at the latest time of any responder (D14). 0: the key cannot expire.
  if (!reply.error && pending->now_ms != 0) {
    shared.hlc.observe(Hlc::from_ms(reply.now_ms), turn.env.clock.now());
    pending->now_ms = std::max(pending->now_ms, reply.now_ms);
  }
  const OpId op = reply.op;
  if ((stage == Stage::kReadingOne || stage == Stage::kReadingQuorum) && reply.error &&
      reply.error->code == ErrorCode::kTooLarge && is_recount(pending->quorum->read)) {
    RedisReader(*this).abandon_recount(op);
  } else if ((stage == Stage::kReadingOne || stage == Stage::kReadingQuorum) &&
             awaits_executor(*pending->quorum) &&
             node_or_self(reply.node, turn) == pending->quorum->home.executor() &&
             (reply.error ? reply.error->code != ErrorCode::kTooLarge
                          : reply.has_version_changed)) {
    handle_home_rejection(op, std::move(reply));
  } else if (stage == Stage::kReadingOne) {
    handle_single_read(op, std::move(reply));
  } else if (stage == Stage::kReadingQuorum) {
    handle_quorum_read(op, std::move(reply));
  }
}

// Handles the response to a single-replica read.
void Reader::handle_single_read(OpId op, KeyReadReply&& reply) {
  RequestState& pending = state_of(op);
  if (reply.has_version_changed && !reply.error) {
    reply.error = ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                              "the owners of the key are changing", "retry"};
  }
  QuorumState& quorum = *pending.quorum;
  const bool is_sole_owner =
      turn.site.is_only_site && quorum.sets.nodes.size() == 1 && quorum.sets.nodes[0] == turn.node;
  if (reply.error && !is_sole_owner && reply.error->code != ErrorCode::kTooLarge) {
    quorum.error = *std::move(reply.error);
    return read_next_replica(op);
  }
  if (reply.error) return fail(op, *std::move(reply.error));
  if (!quorum.home.is_required() && (reply.is_stale || !quorum.responses.empty())) {
    // Keep a stale response: it has the replica's own recent writes, and may be the only one.
    const OwnerMask from = quorum.sets.bit(node_or_self(reply.node, turn));
    if (from == 0 || (quorum.responders & from) != 0) return;
    const bool stale = reply.is_stale;
    if (quorum.responses.empty()) quorum.clear_responses();
    add_read_response(quorum, from, std::move(reply));
    return stale ? read_next_replica(op) : merge_reads(op);
  }
  const KeyState& state = or_absent(reply.state);
  ClientReply out = build_reply(pending, state, reply.more, last_subkey(state));
  if (quorum.redis_read) return finish(op, std::move(out));
  if (reply.node != 0 && reply.node != turn.node) {
    for (const KeyEntry& e : state.entries)
      NodeContextTracker(*this).observe_entry(pending, *e.entry);
  }
  out.context = std::move(reply.context);
  reply_to_read(op, out);
}

// Handles one response to a quorum read. A response from an owner with another partition version,
// and thus another view of the owners, is ignored and requested again (C11).
void Reader::handle_quorum_read(OpId op, KeyReadReply&& reply) {
  if (turn.env.buggify(CoordinatorFaultPoint::kIgnoreReadResponse)) return;
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  const NodeNumber node = node_or_self(reply.node, turn);
  const OwnerMask bit = quorum.sets.bit(node) & quorum.sets.members;
  if (bit == 0 || reply.has_version_changed || (quorum.responders & bit) != 0) return;
  if (reply.error) {
    if (reply.error->code == ErrorCode::kTooLarge) {
      if (quorum.mutation && quorum.mutation->has_read_first)
        return NodeContextTracker(*this).abandon_read_first(op);
      return fail(op, *reply.error);
    }
    quorum.error = *std::move(reply.error);
    quorum.tried_owners |= bit;  // it would reject a mutation too
    if (!quorum.wants_all_replicas) return;
  } else {
    add_read_response(quorum, bit, std::move(reply));
  }
  try_merge_reads(op);
}

bool Reader::try_merge_reads(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (!quorum.sets.has_quorum(quorum.responders, quorum.responses_needed) ||
      awaits_executor(quorum))
    return false;
  if (quorum.mutation && quorum.mutation->has_read_first)
    return NodeContextTracker(*this).try_complete_read_first(op);
  if (quorum.wants_all_replicas && awaits_reachable_owner(pending, turn)) {
    quorum.retry_us = std::min(quorum.retry_us, quorum.all_replicas_until_us);
    return false;
  }
  const CausalToken* causal_context = quorum.causal_context.get();
  if (causal_context && causal_context->placement == pending.placement &&
      !quorum.merged_token.past.covers(causal_context->past)) {
    quorum.error =
        ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                    "the replicas have not caught up with the request's causal context", "retry"};
    return false;
  }
  merge_reads(op);
  return true;
}

void Reader::merge_reads(OpId op) {
  const RequestState& pending = state_of(op);
  const QuorumState& quorum = *pending.quorum;
  if (pending.type == BucketType::kRedis && RedisReader(*this).widen_redis_read(op)) return;
  std::vector<std::string> requested = quorum.read.subkeys;
  if (pending.has_single_entry()) requested = {std::string(crdt::kRegisterSubkey)};
  const bool compare_clocks_if_absent =
      quorum.is_strict && pending.operation == Operation::kSetContains;
  MergedResponses merged = merge_responses(quorum.responses, requested, compare_clocks_if_absent);
  if (Repairer(*this).try_check_removals(op, merged)) return;
  if (quorum.redis_read) add_redis_summary(quorum, merged);
  if (quorum.mutation) {
    Writer(*this).prepare_mutation(op, merged);
  } else {
    complete_read(op, merged);
  }
}

void Reader::complete_read(OpId op, const MergedResponses& merged) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  VORDB_ASSERT(
      !quorum.is_strict || quorum.sets.has_quorum(quorum.responders, quorum.responses_needed),
      "a quorum read must have R responses of each owner set (C14)");
  // One owner's clock is ahead, and the key has expired by that clock. A quorum must learn this
  // time, or a later read from other owners would return the key again (D14).
  if (quorum.is_strict && expires_between(*merged.state, quorum.read.now_ms, pending.now_ms)) {
    quorum.read.now_ms = pending.now_ms;
    return begin_quorum_read(renew_id(op));
  }
  quorum.reply = build_reply(pending, *merged.state, merged.more, merged.last_subkey);
  if (!quorum.redis_read) quorum.reply.context = encode_token(quorum.merged_token);
  if (quorum.wants_all_replicas) {
    const OwnerMask missing =
        quorum.sets.owners & quorum.sets.members & ~quorum.responders & ~quorum.outvoted_owners;
    for (const NodeNumber node : quorum.sets.nodes) {
      if ((quorum.sets.bit(node) & missing) != 0)
        quorum.reply.missing_replicas.push_back(turn.configuration.member(node)->node_id);
    }
  }
  // A strict read collects the entries that need a write-back. Any other read records the entries
  // that the local replica lacks, so that later mutations through this node supersede them (D19).
  OwnerMask holders = quorum.responders;
  const OwnerMask local = quorum.sets.bit(turn.node);
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (!quorum.is_strict && (entry.holders & local) == 0) {
      if (const crdt::Entry* shown = merged.state->find(entry.subkey))
        NodeContextTracker(*this).observe_entry(pending, *shown);
    }
    if (!quorum.is_strict || quorum.sets.has_quorum(entry.holders, quorum.w)) continue;
    holders &= entry.holders;
    quorum.subkeys.push_back(entry.subkey);
  }
  if (quorum.subkeys.empty()) {
    Repairer(*this).read_repair(pending, merged);
    reply_to_read(op, quorum.reply);
    return;
  }
  quorum.stage = Stage::kWritingBack;
  quorum.entry_holders = holders;
  quorum.senders = holders != 0 ? pick_owner(holders, quorum.sets, turn) : quorum.responders;
  Repairer(*this).push_entries(op);
}

void Reader::reply_to_read(OpId op, ClientReply& reply) {
  if (!probe_set(op, reply)) finish(op, std::move(reply));
}

// An empty page after the last element does not reveal whether the set exists. In that case the set
// is read from the beginning until an element is found, and the reply reports only its existence.
// Returns true if another read was started, and false if `reply` is final.
bool Reader::probe_set(OpId op, ClientReply& reply) {
  RequestState& pending = state_of(op);
  if (pending.operation != Operation::kSetMembers) return false;
  QuorumState& quorum = *pending.quorum;
  if (!quorum.is_checking_set_exists) {
    if (!quorum.read.after || reply.kind != ClientReply::Kind::kNotFound) return false;
    quorum.is_checking_set_exists = true;
    quorum.read.after.reset();
    quorum.read.limit = kProbeElements;
  } else if (reply.items.empty() && reply.next) {
    quorum.read.after = std::move(reply.next);
  } else {
    reply.items.clear();
    reply.next.reset();
    return false;
  }
  // The next read must be at least as recent as this page.
  if (absl::StatusOr<CausalToken> page_token = decode_token(reply.context); page_token.ok()) {
    auto& required =
        quorum.read.single_replica ? quorum.read.causal_context : quorum.causal_context;
    required = std::make_shared<const CausalToken>(*std::move(page_token));
  }
  quorum.tried_owners = 0;
  restart_read(renew_id(op));
  return true;
}

}  // namespace vordb::coordinator

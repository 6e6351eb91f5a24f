#include "core/coordinator/reader.h"

#include <algorithm>
#include <bit>
#include <numeric>

#include "core/api/selection.h"
#include "core/base/assert.h"
#include "core/base/prefetch.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/node_context.h"
#include "core/coordinator/repairer.h"
#include "core/coordinator/writer.h"
#include "core/crdt/register.h"
#include "core/storage/causal_token.h"
#include "core/vnode/state/key_cache.h"

namespace vordb::coordinator {

namespace {

constexpr uint32_t kProbeElements = 100;  // page size for probe_set()
// A read that reserves over 1/16 of the node's byte budget first queries only a minimal quorum.
constexpr uint64_t kLargeReadDivisor = 16;

const KeyState& or_absent(const std::shared_ptr<const KeyState>& state) {
  static const KeyState kAbsent;
  return state ? *state : kAbsent;
}

std::string_view last_subkey(const KeyState& state) {
  return state.entries.empty() ? std::string_view() : state.entries.back().subkey;
}

// Returns the mutator, if any, and the best untried `candidates` that complete a quorum. Returns
// all `candidates` if there are too few.
OwnerMask minimal_quorum(const QuorumState& quorum, OwnerMask candidates, const Turn& turn) {
  OwnerMask chosen = quorum.sets.bit(quorum.mutator());
  while (!quorum.sets.has_quorum(chosen, quorum.responses_needed)) {
    const NodeNumber next = choose_replica(quorum.sets, candidates, chosen | quorum.tried_owners,
                                           turn.disk_stalled, turn);
    if (next == 0) return candidates;
    chosen |= quorum.sets.bit(next);
  }
  return chosen;
}

// The members that have neither responded nor failed, and are not suspected.
OwnerMask awaited_members(const QuorumState& quorum, const Turn& turn) {
  return quorum.sets.members &
         ~(quorum.reads.responders | quorum.tried_owners | suspected_replicas(quorum.sets, turn));
}

// Whether a read of all replicas must still wait for a current owner. It does not wait for one that
// is suspected or has returned an error, nor for more than half of the time left when it began.
bool awaits_reachable_owner(const RequestState& pending, const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  return (quorum.sets.owners & awaited_members(quorum, turn)) != 0 &&
         turn.env.clock.monotonic_us() < quorum.reads.all_replicas_until_us;
}

// Only a responder executes a mutation (D24). Until a suitable one has responded, returns the
// owners that still may, and otherwise 0. With an idempotency key, only one owner is suitable
// (D17).
OwnerMask awaited_mutators(const QuorumState& quorum, const Turn& turn) {
  if (!quorum.write) return 0;
  const OwnerMask suitable = quorum.write->mutation.request_token.empty()
                                 ? quorum.sets.owners & ~quorum.tried_owners
                                 : quorum.sets.bit(turn.configuration.idempotency_owner(
                                       quorum.read.placement, turn.site.id));
  return (suitable & quorum.reads.responders) != 0 ? 0 : suitable & awaited_members(quorum, turn);
}

// Whether the responses lack writes that the client has seen.
bool lacks_causal_context(const RequestState& pending) {
  const auto& reads = pending.quorum->reads;
  return reads.causal_context && reads.causal_context->placement == pending.placement &&
         !reads.merged_token.past.covers(reads.causal_context->past);
}

void add_read_response(QuorumState& quorum, OwnerMask from, KeyReadReply&& reply) {
  VORDB_ASSERT(std::has_single_bit(from) && (quorum.reads.responders & from) == 0,
               "a quorum must count each owner once (C14)");
  quorum.reads.responders |= from;
  if (reply.is_unverified) quorum.reads.copies |= from;
  quorum.reads.responses.push_back(OwnerResponse{from, std::move(reply.state),
                                                 std::move(reply.base), reply.more, reply.replica});
  if (absl::StatusOr<CausalToken> causal_context = decode_token(reply.context);
      causal_context.ok()) {
    quorum.reads.merged_token.past.join(causal_context->past);
    quorum.reads.merged_token.hlc = std::max(quorum.reads.merged_token.hlc, causal_context->hlc);
  }
}

}  // namespace

ClientReply build_reply(const RequestState& pending, const KeyState& state, bool has_more,
                        std::string_view last_subkey) {
  types::ReadQuery query = types::ReadQuery::of(pending.quorum->read);
  query.operation = pending.operation;
  query.now_ms = pending.now_ms;
  query.has_more = has_more;
  query.last_subkey = last_subkey;
  return types::data_type(pending.type).read(query, state);
}

Quorum Reader::plan_program(AdmittedRequest& request, const Bucket& bucket,
                            QuorumState& quorum) const {
  KeyRead& read = quorum.read;
  read.operation = request.operation;
  read.program = std::move(request.value);
  read.parsed = std::move(request.parsed);
  read.is_resp3 = request.is_resp3;
  read.single_replica = true;
  read.limit = types::data_type(bucket)
                   .plan_read(types::ReadQuery::of(read), turn.env.random)
                   .selection.member_count();
  read.quorums = owner_quorums(bucket, request.r);
  // A sole owner has no peers, and a backup with r = 1 must work when only one replica is left.
  if (is_sole_quorum(read.quorums.read, read.placement, turn)) {
    quorum.client_read.began_alone = read.quorums.write != 0;
    read.quorums = {};
  }
  if (request.all_replicas && request.r == 1) read.quorums = {};
  // The executor ignores `wants_all`, the third field, if the read quorum is 0.
  if (request.all_replicas) read.quorums = {joint(read.quorums.read, 1), read.quorums.write, true};
  if (request.replica_wait_ms != 0) {
    quorum.client_read = {.counts_replicas = true};
    read.quorums = {joint(read.quorums.read, 1), joint(read.quorums.write, uint8_t(request.w))};
  }
  if (needs_home(request)) quorum.home = HomeRoute::required();
  return joint(joint(read.quorums.read, read.quorums.write), 1);
}

Quorum Reader::plan_merge(AdmittedRequest& request, const Bucket& bucket,
                          QuorumState& quorum) const {
  KeyRead& read = quorum.read;
  if (request.operation == Operation::kSetContains)
    read.subkeys = {crdt::element_subkey(request.elements[0])};
  if (request.operation == Operation::kSetMembers) {
    read.limit = request.limit;
  } else {
    read.after.reset();
  }
  const Quorum r = read_quorum(bucket, request.r);
  const bool is_strict = is_strict_read(bucket, request.r);
  quorum.client_read.began_alone = is_strict && is_sole_quorum(r, read.placement, turn);
  quorum.client_read.is_strict = is_strict && !quorum.client_read.began_alone;
  // A backup with r = 1 must work when only one replica is left, so it does not wait for W owners.
  if (request.all_replicas && request.r == 1) quorum.client_read.is_strict = false;
  quorum.w = quorum.client_read.is_strict ? bucket.quorums().write : Quorum();
  // A strict read completes once W owners hold its result, which W equal responses prove (C14).
  quorum.responses_needed = quorum.client_read.began_alone ? Quorum(1) : joint(r, quorum.w);
  quorum.reads.wants_all_replicas = request.all_replicas;
  read.single_replica =
      quorum.responses_needed == 1 && !quorum.client_read.is_strict && !request.all_replicas;
  // try_merge_reads() checks the client's causal context against all responses together.
  if (!read.single_replica) quorum.reads.causal_context = std::move(read.causal_context);
  return quorum.responses_needed;
}

void Reader::start(AdmittedRequest&& request, const Bucket& bucket) {
  KeyRead read;
  if (std::optional<ClientError> error = parse_context(request, turn, &read.causal_context))
    return reject(request, *std::move(error));
  if (read.causal_context) {
    observe_token_time(*read.causal_context, turn.env.clock.now(), turn.options.max_clock_drift_ms,
                       shared.hlc);
  }
  read.bucket = bucket.id;
  read.key_hash = cluster::ring_hash(bucket.id, request.key);
  turn.cache.prefetch(read.key_hash);
  read.placement = placement_of(bucket, request.key, read.key_hash, turn.configuration);
  if (std::optional<ClientError> error = check_quorum(request, bucket, read.placement, turn))
    return reject(request, *std::move(error));
  if (std::optional<ClientError> error =
          needs_home(request) ? check_fenced_home(bucket.id, read.placement, turn) : std::nullopt)
    return reject(request, *std::move(error));
  RequestState pending = make_key_state(request, bucket, read.placement);
  if (request.replica_wait_ms != 0)
    pending.deadline_us = turn.env.clock.monotonic_us() + 1000 * uint64_t{request.replica_wait_ms};
  // The HLC never decreases, so setting the wall clock back does not revive an expired key.
  if (can_expire(bucket)) pending.now_ms = shared.hlc.tick(turn.env.clock.now()).ms();
  read.partition_version = pending.partition_version;
  read.now_ms = pending.now_ms;
  read.shard = shared.shard;
  read.key = std::move(request.key);
  read.after = std::move(request.after);

  QuorumState quorum;
  quorum.sets = OwnerSets::of(turn.configuration, read.placement, turn.site.id);
  quorum.read = std::move(read);
  const Quorum needed = types::data_type(bucket).layout().runs_programs
                            ? plan_program(request, bucket, quorum)
                            : plan_merge(request, bucket, quorum);
  if (std::optional<ClientError> error = check_replica_count(needed, quorum.sets, turn))
    return reject(request, *std::move(error));
  pending.quorum = Box<QuorumState>(std::move(quorum));
  this->read(shared.requests.insert(std::move(pending)), ReadStep::kQuery);
}

void Reader::read(OpId op, ReadStep step, const MergedResponses* merged) {
  QuorumState& quorum = quorum_of(op);
  switch (step) {
    case ReadStep::kQuery:
      // 1. Query a quorum, or one owner. Step 2 follows only if there are responses to merge.
      if (!quorum.read.single_replica) return begin_quorum_read(op);
      quorum.stage = Stage::kReadingOne;
      quorum.tried_owners = 0;
      quorum.clear_responses();
      return read_next_replica(op);
    case ReadStep::kWriteBack:
      // 2. Build the reply from the merged responses. A strict read copies them to W owners (C15).
      if (!try_complete_read(op, *merged)) return;
      [[fallthrough]];
    case ReadStep::kReply:
      // 3. Reply, unless an empty page of a set needs another read.
      if (!probe_set(op, quorum.reply)) finish(op, std::move(quorum.reply));
  }
}

// A read that began on a sole owner needs its bucket's quorums once there are others.
void Reader::adopt_new_owners(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  const Bucket* bucket = turn.configuration.bucket(pending.quorum_bucket);
  if (bucket && quorum.client_read.began_alone && !is_sole_owner(pending.placement, turn)) {
    quorum.client_read.began_alone = false;
    if (quorum.read.program.empty()) {
      if (std::exchange(quorum.read.single_replica, false))
        quorum.reads.causal_context = std::move(quorum.read.causal_context);
      quorum.client_read.is_strict = true;
      pending.raise_quorums(turn.configuration);
    } else {
      quorum.read.quorums.read = bucket->quorums().read;
      quorum.read.quorums.write = bucket->quorums().write;
    }
  }
  read(renew_id(op), ReadStep::kQuery);
}

void Reader::retry(OpId op) {
  QuorumState& quorum = quorum_of(op);
  if (quorum.stage == Stage::kReadingOne) {
    if (quorum.home.is_required()) return retry_at_home(op);
    // The owner is late. Try the next one, or settle for the stale response that is already here.
    return quorum.reads.responses.empty() ? read_next_replica(op) : merge_reads(op);
  }
  // The wait for a replica may have ended, because of a timeout or a suspicion.
  const bool may_wait = std::exchange(quorum.client_read.confirming_owners, 0) != 0 ||
                        quorum.reads.all_replicas_until_us != 0 ||
                        (quorum.write && !lacks_causal_context(state_of(op)));
  if (may_wait && try_merge_reads(op)) return;
  // All replicas have responded, but the responses were insufficient. Read them again, because
  // they may have received more data since.
  if ((quorum.sets.members & ~quorum.reads.responders) == 0) return begin_quorum_read(renew_id(op));
  // If the responses are probably just late, a resend would only add load.
  if (shared.concurrency.is_delayed_by_overload(quorum, turn)) return;
  send_reads(op, ~quorum.reads.responders);
}

// Sends a single-replica read to the best owner that has not been tried.
void Reader::read_next_replica(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (quorum.home.is_required()) {
    const NodeNumber executor =
        quorum.home.choose(quorum.sets, pending.placement, quorum.read.bucket, turn);
    schedule_home_retry(pending);
    if (executor != 0) send_reads(op, quorum.sets.bit(executor));
    return;
  }
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const NodeNumber to = choose_replica(quorum.sets, quorum.sets.owners, quorum.tried_owners,
                                       should_avoid_local(pending.placement), turn);
  // A stale response is used alone if no healthy owner is left.
  if (!quorum.reads.responses.empty() && (to == 0 || turn.peers.is_suspected(to)))
    return merge_reads(op);
  // All owners have been tried. Start over after a delay, unless errors have used up the retries.
  if (to == 0) {
    const int round = quorum.retry_round - (quorum.read.causal_context != nullptr);
    if (quorum.error && round >= int(turn.env.knobs.coordinator.max_retry_rounds))
      return fail(op, *quorum.error);
    quorum.tried_owners = 0;
    quorum.retry_us = now_us + retry_delay_us(round, turn);
    return;
  }
  quorum.tried_owners |= quorum.sets.bit(to);
  quorum.retry_us = now_us + turn.env.knobs.coordinator.read_failover_us;
  send_reads(op, quorum.sets.bit(to));
}

// Without an executor, the next tick retries. A retry is also due at fallback_us(), when a silent
// executor is abandoned (H4). Until then, slowness alone does not change the executor (H3).
void Reader::schedule_home_retry(RequestState& pending) {
  QuorumState& quorum = *pending.quorum;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  quorum.retry_us =
      quorum.home.executor() == 0 ? 0 : now_us + retry_delay_us(quorum.retry_round, turn);
  if (now_us < pending.fallback_us(turn))
    quorum.retry_us = std::min(quorum.retry_us, pending.fallback_us(turn));
}

void Reader::retry_at_home(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  HomeRoute& home = quorum.home;
  if (turn.env.clock.monotonic_us() >= pending.fallback_us(turn) &&
      !quorum.client_read.counts_replicas)
    home.abandon_executor(quorum.sets, turn);
  // Another executor or role needs a new attempt. Otherwise the request is resent under its ID.
  const std::pair before(home.executor(), home.role());
  home.choose(quorum.sets, pending.placement, quorum.read.bucket, turn);
  if (before != std::pair(home.executor(), home.role()))
    return read(renew_id(op), ReadStep::kQuery);
  schedule_home_retry(pending);
  if (home.executor() != 0) send_reads(op, quorum.sets.bit(home.executor()));
}

// Tries another executor at once if the rejection reveals a new problem of this one, and otherwise
// retries at the next tick. Fails the read if all owners have failed.
void Reader::handle_home_rejection(OpId op, KeyReadReply&& reply) {
  QuorumState& quorum = quorum_of(op);
  quorum.error = reply.error.value_or(
      rejected(ErrorCode::kUnavailable, "the owners of the key are changing", "retry"));
  if (!quorum.home.record_rejection(quorum.sets, quorum.home.executor(), *quorum.error)) {
    quorum.retry_us = 0;
  } else if (quorum.home.have_all_failed(quorum.sets)) {
    fail(op, *quorum.error);
  } else {
    read(renew_id(op), ReadStep::kQuery);
  }
}

void Reader::begin_quorum_read(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  quorum.stage = Stage::kReadingQuorum;
  quorum.push = {};
  quorum.clear_responses();
  if (quorum.write) quorum.write->write_back_if_no_op = quorum.write->write_back_always = {};
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
  quorum.reads.all_replicas_until_us = 0;
  if (quorum.reads.wants_all_replicas) {
    quorum.reads.all_replicas_until_us =
        std::midpoint(turn.env.clock.monotonic_us(), pending.deadline_us);
    return send_reads(op, quorum.sets.members);
  }
  OwnerMask to = preferred_quorum(quorum, turn);
  // An outvoted owner's copy is corrupt (D24), so the preferred owners may not form a quorum.
  if (quorum.reads.outvoted_owners != 0) {
    to = quorum.sets.members;
  } else if (pending.reserved_bytes > turn.options.max_bytes_in_flight / kLargeReadDivisor) {
    to = minimal_quorum(quorum, to, turn);
  }
  send_reads(op, to | quorum.client_read.confirming_owners);
}

// Sends the read to the owners in `to`, unless it must first wait for a byte reservation.
void Reader::send_reads(OpId op, OwnerMask to) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  // Until a bucket's first response, assume a size that lets only `initial_reads` run at once. A
  // request waits only once because of this assumption.
  const bool has_waited = pending.has_skipped_wait || pending.transfer_bytes != 0;
  const uint64_t initial =
      has_waited ? 0 : shard_byte_budget(turn) / turn.env.knobs.coordinator.initial_reads;
  const uint64_t expected = shared.transfers.response_sizes().estimate(quorum.read, initial);
  if (expected > pending.reserved_bytes) return wait_for_bytes(op, expected);
  // Even without a reservation, allow an equal share of the budget, so that most reads fit.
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
  if (!pending || !pending->quorum) return;  // the attempt has ended
  const Stage stage = pending->quorum->stage;
  pending->timer.record_event(node_or_self(reply.node, turn) == turn.node, turn);
  // The copy of an outvoted owner is corrupt (D24), so its response counts as an error.
  if (const OwnerMask outvoted = pending->quorum->reads.outvoted_owners;
      outvoted != 0 && (pending->quorum->sets.bit(node_or_self(reply.node, turn)) & outvoted) != 0)
    reply.error = replicas_differ();
  if (reply.state || !reply.result.empty() || reply.required_bytes != 0) {
    // A small result, such as a count, may need a large load, which too small a reservation wastes.
    const uint64_t bytes =
        reply.state
            ? reply.state->bytes()
            : std::max<uint64_t>({reply.result.size(), reply.required_bytes, reply.loaded_bytes});
    shared.transfers.response_sizes().record(pending->quorum->read, bytes,
                                             max_unreserved_bytes(turn));
  }
  // The response exceeded `max_bytes`. That is irrelevant if the request is no longer reading.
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
  // The executor has rejected the read, or has another partition version. kTooLarge is excluded,
  // because it fails the request instead of causing another attempt.
  if (stage == Stage::kReadingOne && pending->quorum->home.is_required() &&
      node_or_self(reply.node, turn) == pending->quorum->home.executor() &&
      (reply.error ? reply.error->code != ErrorCode::kTooLarge : reply.has_version_changed)) {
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
  // Retry an error, unless no other owner exists or the key is too large for any of them.
  if (reply.error && !is_sole_owner && reply.error->code != ErrorCode::kTooLarge) {
    quorum.error = *std::move(reply.error);
    return read_next_replica(op);
  }
  if (reply.error) return fail(op, *std::move(reply.error));
  if (!quorum.read.program.empty()) return complete_program(op, std::move(reply));
  if (reply.is_stale || !quorum.reads.responses.empty()) {
    // Keep a stale response: it has the replica's own recent writes, and may be the only one.
    const OwnerMask from = quorum.sets.bit(node_or_self(reply.node, turn));
    if (from == 0 || (quorum.reads.responders & from) != 0) return;
    const bool stale = reply.is_stale;
    if (quorum.reads.responses.empty()) quorum.clear_responses();
    add_read_response(quorum, from, std::move(reply));
    return stale ? read_next_replica(op) : merge_reads(op);
  }
  const KeyState& state = or_absent(reply.state);
  quorum.reply = build_reply(pending, state, reply.more, last_subkey(state));
  if (reply.node != 0 && reply.node != turn.node) {
    for (const KeyEntry& e : state.entries)
      NodeContextTracker(*this).observe_entry(pending, e.subkey, *e.entry, &reply.replica);
  }
  quorum.reply.context = std::move(reply.context);
  read(op, ReadStep::kReply);
}

// Results of programs cannot be merged, so that of a stale owner is dropped if another owner is
// available (D18). It is kept if HomeRoute chose the executor, or it obtained a read quorum.
void Reader::complete_program(OpId op, KeyReadReply&& reply) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  VORDB_ASSERT(quorum.reads.responses.empty(), "the results of a program must not be merged (H7)");
  if (reply.is_stale && !quorum.home.is_required() && quorum.read.quorums.read == 0) {
    const NodeNumber next = choose_replica(quorum.sets, quorum.sets.owners, quorum.tried_owners,
                                           should_avoid_local(pending.placement), turn);
    if (next != 0 && turn.peers.is_available(next)) return read_next_replica(op);
  }
  // Another owner may lack the writes whose replicas are counted.
  if (quorum.client_read.counts_replicas && quorum.home.role() != HomeRole::kHome)
    return fail(
        op, rejected(ErrorCode::kUnavailable, "the key's home replica is unreachable", "retry"));
  ClientReply out;
  out.kind = ClientReply::Kind::kValue;
  out.value = std::move(reply.result);
  if (!reply.next.empty()) out.next = std::move(reply.next);
  for (const NodeNumber node : reply.missing_owners) {
    if (const Member* member = turn.configuration.member(node))
      out.missing_replicas.push_back(member->node_id);
  }
  // A program's result needs no causal context, but a backup gets an empty one. The Responder signs
  // every context with the cluster ID, which lets `vordb-cli` recognize the cluster later.
  if (quorum.read.quorums.wants_all)
    out.context = encode_token(CausalToken{pending.placement, {}, {}});
  finish(op, std::move(out));
}

// Handles one response to a quorum read. It ignores duplicates, non-owners, and owners with another
// partition version, and thus another view of the owners (C11). A retry queries the latter again.
void Reader::handle_quorum_read(OpId op, KeyReadReply&& reply) {
  if (turn.env.buggify(CoordinatorFaultPoint::kIgnoreReadResponse)) return;
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  const NodeNumber node = node_or_self(reply.node, turn);
  const OwnerMask bit = quorum.sets.bit(node) & quorum.sets.members;
  if (bit == 0 || reply.has_version_changed || (quorum.reads.responders & bit) != 0) return;
  if (reply.error) {
    if (reply.error->code == ErrorCode::kTooLarge) {
      // `has_read_first` is set once a read first is planned, so this is that read. The mutation
      // can do without it, because an owner may already have the required writes (D19).
      if (quorum.write && quorum.write->mutation.has_read_first)
        return NodeContextTracker(*this).abandon_read_first(op);
      return fail(op, *reply.error);
    }
    quorum.error = *std::move(reply.error);
    const bool ends_wait = bit == awaited_mutators(quorum, turn);
    quorum.tried_owners |= bit;  // it would probably reject a mutation too
    // An error adds no response, so it can only end the wait for this replica or for all.
    if (quorum.reads.all_replicas_until_us == 0 && !ends_wait) return;
  } else {
    add_read_response(quorum, bit, std::move(reply));
  }
  try_merge_reads(op);
}

// Returns false if the request only waits for more responses. Otherwise `op` may have become
// invalid, because even sending a read can renew the ID.
bool Reader::try_merge_reads(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (!quorum.sets.has_quorum(quorum.reads.responders, quorum.responses_needed)) return false;
  if (awaited_mutators(quorum, turn) != 0 ||
      (quorum.client_read.confirming_owners & awaited_members(quorum, turn)) != 0)
    return false;
  // A read first, which is still running here, has its own rule for when the responses suffice.
  if (quorum.write && quorum.write->mutation.has_read_first)
    return NodeContextTracker(*this).try_complete_read_first(op);
  // A copy may repeat the corruption of its source, so the other owners get a chance to contradict.
  const bool asks_others = quorum.reads.copies != 0 && quorum.responses_needed.exceeds_one() &&
                           quorum.reads.all_replicas_until_us == 0;
  if (asks_others) {
    quorum.reads.all_replicas_until_us =
        turn.env.clock.monotonic_us() + turn.env.knobs.coordinator.read_failover_us;
  }
  if (awaits_reachable_owner(pending, turn)) {
    quorum.retry_us = std::min(quorum.retry_us, quorum.reads.all_replicas_until_us);
    if (asks_others) send_reads(op, quorum.sets.owners & ~quorum.reads.responders);
    return asks_others;
  }
  // Wait until the result includes the writes that the client has seen. The error is for a timeout.
  if (lacks_causal_context(pending)) {
    quorum.error =
        ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                    "the replicas have not caught up with the request's causal context", "retry"};
    // preferred_quorum() may have omitted the only owner that has those writes.
    if (quorum.reads.all_replicas_until_us != 0) return false;
    send_reads(op, ~quorum.reads.responders);
    return true;
  }
  merge_reads(op);
  return true;
}

void Reader::merge_reads(OpId op) {
  const RequestState& pending = state_of(op);
  QuorumState& quorum = quorum_of(op);
  std::vector<std::string> requested = quorum.read.subkeys;
  if (pending.has_single_entry()) requested = {std::string(crdt::kRegisterSubkey)};
  const bool compare_clocks_if_absent =
      quorum.client_read.is_strict && pending.operation == Operation::kSetContains;
  MergedResponses merged =
      merge_responses(quorum.reads.responses, requested, compare_clocks_if_absent);
  if (Repairer(*this).try_check_removals(op, merged)) return;
  quorum.client_read.confirming_owners = 0;
  if (quorum.write) {
    Writer(*this).write(op, WriteStep::kRepairOwner, &merged);
  } else {
    read(op, ReadStep::kWriteBack, &merged);
  }
}

// Builds the reply. Returns true if it is ready, and false if a write-back or new read has begun.
bool Reader::try_complete_read(OpId op, const MergedResponses& merged) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  VORDB_ASSERT(!quorum.client_read.is_strict ||
                   quorum.sets.has_quorum(quorum.reads.responders, quorum.responses_needed),
               "a quorum read must have R responses of each owner set (C14)");
  // One owner's clock is ahead, and the key has expired by that clock. A quorum must learn this
  // time, or a later read from other owners would return the key again (D14).
  if (quorum.client_read.is_strict &&
      expires_between(*merged.state, quorum.read.now_ms, pending.now_ms)) {
    quorum.read.now_ms = pending.now_ms;
    begin_quorum_read(renew_id(op));
    return false;
  }
  quorum.reply = build_reply(pending, *merged.state, merged.more, merged.last_subkey);
  quorum.reply.context = encode_token(quorum.reads.merged_token);
  if (quorum.reads.wants_all_replicas) {
    const OwnerMask missing = quorum.sets.owners & quorum.sets.members & ~quorum.reads.responders &
                              ~quorum.reads.outvoted_owners;
    for (const NodeNumber node : quorum.sets.nodes) {
      if ((quorum.sets.bit(node) & missing) != 0)
        quorum.reply.missing_replicas.push_back(turn.configuration.member(node)->node_id);
    }
  }
  // A strict read collects the entries that need a write-back. Any other read records those that
  // the local replica may lack, so that later mutations through this node supersede them (D19).
  OwnerMask holders = quorum.reads.responders;
  const OwnerMask local = quorum.sets.bit(turn.node);
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (!quorum.client_read.is_strict && (entry.holders & local) == 0) {
      if (const crdt::Entry* shown = merged.state->find(entry.subkey))
        NodeContextTracker(*this).observe_entry(pending, entry.subkey, *shown, /*source=*/nullptr);
    }
    if (!quorum.client_read.is_strict || quorum.sets.has_quorum(entry.holders, quorum.w)) continue;
    holders &= entry.holders;
    quorum.push.subkeys.push_back(entry.subkey);
  }
  if (quorum.push.subkeys.empty()) {
    Repairer(*this).read_repair(pending, merged);
    return true;
  }
  quorum.stage = Stage::kWritingBack;
  quorum.push.entry_holders = holders;
  quorum.push.senders = choose_senders(holders, quorum, turn);
  Repairer(*this).push_entries(op);
  return false;
}

// An empty page after the last element does not reveal whether the set exists. In that case the set
// is read from the beginning until an element is found, and the reply reports only its existence.
bool Reader::probe_set(OpId op, ClientReply& reply) {
  RequestState& pending = state_of(op);
  if (pending.operation != Operation::kSetMembers) return false;
  QuorumState& quorum = *pending.quorum;
  if (!quorum.client_read.is_checking_set_exists) {
    if (!quorum.read.after || reply.kind != ClientReply::Kind::kNotFound) return false;
    quorum.client_read.is_checking_set_exists = true;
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
        quorum.read.single_replica ? quorum.read.causal_context : quorum.reads.causal_context;
    required = std::make_shared<const CausalToken>(*std::move(page_token));
  }
  quorum.tried_owners = 0;
  read(renew_id(op), ReadStep::kQuery);
  return true;
}

}  // namespace vordb::coordinator

// The coordinator's part of D19: a mutation through this node supersedes whatever earlier requests
// through this node have read or written, even if W + R <= N and it has no causal context.
//
// A reply that shows writes of another node's replica is held until the key's shard has added them
// to the node context (core/shard/node_context.h). That shard attaches the node context to later
// mutations. An owner that may be behind it rejects the mutation, which is then repeated with a
// read first, like a mutation with W + R > N (C16).
#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/coordinator/coordinator.h"
#include "core/env/coordinator_knobs.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

namespace {

// Returns the request's observation, or null if its bucket does not use the node context.
Observation* observation_of(RequestState& pending, const Turn& turn) {
  QuorumState& quorum = *pending.quorum;
  const Bucket* bucket = turn.configuration.bucket(quorum.read.bucket);
  if (!bucket || !uses_node_context(*bucket, turn)) return nullptr;
  if (!quorum.observation) quorum.observation = Box<Observation>::make();
  return &*quorum.observation;
}

}  // namespace

void Coordinator::observe_entry(RequestState& pending, const crdt::Entry& entry, const Turn& turn) {
  Observation* observation = observation_of(pending, turn);
  if (!observation) return;
  if (pending.type == BucketType::kLww) {
    observation->hlc = std::max(observation->hlc, entry.highest_hlc());
  } else {
    for (const crdt::LiveDot& live : entry.live) observation->dots.raise(live.dot);
  }
}

void Coordinator::observe_mutation(RequestState& pending, const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  Observation* observation = quorum.is_applied() ? observation_of(pending, turn) : nullptr;
  if (!observation) return;
  if (pending.type != BucketType::kLww) return observation->dots.raise(quorum.dot);
  // Only the context has the exact timestamp.
  if (const absl::StatusOr<CausalToken> token = decode_token(quorum.reply.context); token.ok())
    observation->hlc = token->hlc;
}

// Returns false, and leaves `reply` unchanged, if the node context already covers the reply.
bool Coordinator::hold_reply(OpId op, const RequestState& pending, ClientReply& reply, Turn& turn) {
  Observation observation = *pending.quorum->observation;
  const uint16_t key_shard = uint16_t(pending.placement.partition % turn.options.shards);
  if (observation.dots.empty() && observation.hlc <= recorded_hlcs_[key_shard]) return false;
  observation.op = op;
  observation.shard = shard_;
  observation.placement = pending.placement;
  observation.key_hash = pending.quorum->read.key_hash;
  held_replies_.emplace(op, HeldReply{pending.client, pending.locks, std::move(reply)});
  turn.outbox.push_back(to_owner(turn.node, std::move(observation), turn));
  return true;
}

void Coordinator::step(const Observation& recorded, Turn& turn) {
  Hlc& hlc = recorded_hlcs_[uint16_t(recorded.placement.partition % turn.options.shards)];
  hlc = std::max(hlc, recorded.hlc);
  auto held = held_replies_.extract(recorded.op);
  VORDB_ASSERT(held, "an observation must return once, to its coordinator (D19)");
  respond(held.mapped().client, held.mapped().locks, std::move(held.mapped().reply), turn);
}

// Returns false if the rejection has another cause.
bool Coordinator::plan_read_first(QuorumState& quorum, const KeyMutationReply& rejection) {
  KeyMutation& mutation = *quorum.mutation;
  if (!rejection.needs_read || !mutation.checks_node_context || mutation.has_read_first)
    return false;
  absl::StatusOr<CausalToken> required = decode_token(rejection.context);
  if (!required.ok()) return false;
  quorum.causal_context = std::make_shared<const CausalToken>(*std::move(required));
  mutation.has_read_first = quorum.needs_read = quorum.wants_all_replicas = true;
  quorum.responses_needed = 1;
  quorum.retry_round = 0;
  return true;
}

// The key is too large to read, so only an owner that already has the writes can execute the
// mutation.
void Coordinator::abandon_read_first(OpId op, Turn& turn) {
  QuorumState& quorum = *pending_ops_.find(op)->quorum;
  quorum.needs_read = quorum.wants_all_replicas = false;
  quorum.mutation->node_context = std::move(quorum.causal_context);
  begin_mutation(renew_id(op), turn);
}

// Returns false if more responses are needed.
bool Coordinator::try_complete_read_first(OpId op, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  const OwnerMask missing = quorum.sets.members & ~quorum.responders;
  const OwnerMask awaited = missing & ~suspected_replicas(quorum.sets, turn);
  // A write that no replica has was lost with its disk, and needs no cancellation.
  const bool has_all_replicas =
      missing == 0 && turn.configuration.partition(pending.placement).draining_owners.empty();
  const bool is_covered =
      has_all_replicas || quorum.merged_token.past.covers(quorum.causal_context->past);
  KeyMutation& mutation = *quorum.mutation;
  const bool is_removal = !mutation.causal_context && (mutation.operation == Operation::kDelete ||
                                                       mutation.operation == Operation::kSetRemove);
  if (is_covered || !is_removal) {
    if ((awaited & ~quorum.tried_owners) != 0 && quorum.retry_round == 0) return false;
    // Other mutations need the missing writes only if their owner finds the key expired.
    mutation.node_context = is_covered ? nullptr : quorum.causal_context;
    merge_reads(op, turn);
    return true;
  }
  quorum.error =
      ClientError{ErrorCode::kUnavailable, Outcome::kRejected, kUnreachableWritesMessage, "retry"};
  if (awaited != 0 || quorum.retry_round < turn.env.knobs.coordinator.max_retry_rounds)
    return false;
  fail(op, *quorum.error, turn);
  return true;
}

}  // namespace vordb::coordinator

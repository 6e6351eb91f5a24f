#include "core/coordinator/node_context.h"

#include <algorithm>
#include <utility>

#include "core/coordinator/reader.h"
#include "core/coordinator/writer.h"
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

// Returns the first responder whose entry has the dot, or the unknown source.
crdt::ReplicaId source_of(const crdt::Dot& dot, std::string_view subkey,
                          const ReadResponses& reads) {
  for (const OwnerResponse& response : reads.responses) {
    const crdt::Entry* entry = response.state ? response.state->find(subkey) : nullptr;
    if (entry && entry->find(dot)) return response.replica;
  }
  return {};
}

// Whether the responses reflect those of `writes` that belong to the key.
bool are_included(const ShownWrites& writes, const ReadResponses& reads) {
  const bool has_source_responded =
      writes.replica.node != 0 &&
      std::ranges::contains(reads.responses, writes.replica, &OwnerResponse::replica);
  return has_source_responded || reads.merged_token.past.covers(writes.token->past);
}

}  // namespace

// It is not needed with a single member, if W + R > N makes mutations read a quorum first
// (C16), or for Redis (`runs_programs`), where one owner orders the commands on a key.
bool uses_node_context(const Bucket& bucket, const Turn& turn) {
  return turn.configuration.members.size() > 1 && !bucket.is_strict() &&
         !types::data_type(bucket).layout().runs_programs;
}

bool try_plan_read_first(QuorumState& quorum, const KeyMutationReply& rejection) {
  KeyMutation& mutation = quorum.write->mutation;
  if (!rejection.needs_read || !mutation.checks_node_context || mutation.has_read_first)
    return false;
  quorum.write->required_writes = rejection.required_writes;
  mutation.has_read_first = quorum.write->needs_read = quorum.reads.wants_all_replicas = true;
  quorum.responses_needed = 1;  // try_complete_read_first() decides when the responses suffice
  quorum.retry_round = 0;
  return true;
}

void NodeContextTracker::observe_entry(RequestState& pending, std::string_view subkey,
                                       const crdt::Entry& entry, const crdt::ReplicaId* source) {
  Observation* observation = observation_of(pending, turn);
  if (!observation) return;
  // A later write supersedes a register by its timestamp, but other entries only by their dots.
  if (pending.has_single_entry()) {
    observation->hlc = std::max(observation->hlc, entry.highest_hlc());
  } else {
    for (const crdt::LiveDot& live : entry.live) {
      observation->dots[source ? *source : source_of(live.dot, subkey, pending.quorum->reads)]
          .raise(live.dot);
    }
  }
}

void NodeContextTracker::observe_mutation(RequestState& pending) {
  const QuorumState& quorum = *pending.quorum;
  Observation* observation = quorum.is_applied() ? observation_of(pending, turn) : nullptr;
  if (!observation) return;
  if (!pending.has_single_entry())
    return observation->dots[quorum.write->dot.replica].raise(quorum.write->dot);
  // Only the reply's causal context has the exact HLC timestamp.
  if (const absl::StatusOr<CausalToken> token = decode_token(quorum.reply.context); token.ok())
    observation->hlc = token->hlc;
}

void NodeContextTracker::abandon_read_first(OpId op) {
  QuorumState& quorum = quorum_of(op);
  quorum.write->needs_read = quorum.reads.wants_all_replicas = false;
  quorum.write->mutation.node_context = std::move(quorum.write->required_writes);
  Writer(*this).write(renew_id(op), WriteStep::kChooseOwner);
}

bool NodeContextTracker::try_complete_read_first(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  const OwnerMask missing = quorum.sets.members & ~quorum.reads.responders;
  const OwnerMask awaited = missing & ~suspected_replicas(quorum.sets, turn);
  // A write that no replica has was lost with its disk, and need not be removed. Only a response
  // from every replica proves that, and draining owners and other sites are not read.
  const bool has_all_replicas =
      missing == 0 && turn.site.is_only_site &&
      turn.configuration.partition(pending.placement).draining_owners.empty();
  std::vector<ShownWrites> lacking;
  for (const ShownWrites& writes : quorum.write->required_writes) {
    if (!has_all_replicas && !are_included(writes, quorum.reads)) lacking.push_back(writes);
  }
  KeyMutation& mutation = quorum.write->mutation;
  // Only a removal without a client's causal token always needs those writes (D19).
  const bool is_removal = !mutation.causal_context && types::is_removal(mutation.operation);
  if (lacking.empty() || !is_removal) {
    // Wait for the remaining healthy owners, but only until the first retry.
    if ((awaited & ~quorum.tried_owners) != 0 && quorum.retry_round == 0) return false;
    // Other mutations need the missing writes only if their owner finds the key expired.
    mutation.node_context = std::move(lacking);
    Reader(*this).merge_reads(op);
    return true;
  }
  // A removal would leave the missing writes in effect, so it waits for them and finally fails.
  quorum.error =
      ClientError{ErrorCode::kUnavailable, Outcome::kRejected, kUnreachableWritesMessage, "retry"};
  if (awaited != 0 || quorum.retry_round < turn.env.knobs.coordinator.max_retry_rounds)
    return false;
  fail(op, *quorum.error);
  return true;
}

}  // namespace vordb::coordinator

#include "core/vnode/state/durable_state.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/storage/codec.h"
#include "core/vnode/state/commit_group.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

// `sealed` holds the dots of each sealed ID that really arrived, and `sealed_below` the ID of each
// node below which all IDs are sealed. `fenced` is stored for activated, and `synced` for readable.
void encode_status(const ReplicaStatus& from, pb::VnodeState* to) {
  for (const auto& [node, latest] : from.fence.rows()) to_pb(latest, to->add_fence());
  for (const auto& [id, known] : from.seals.pre_seal_clocks()) to_pb(known, to->add_sealed());
  for (const auto& [node, below] : from.seals.sealed_below()) to_pb(below, to->add_sealed_below());
  for (const BucketId bucket : from.buckets) to->add_bucket_ids(bucket);
  for (const BucketId bucket : from.buckets_with_summaries) to->add_buckets_with_summaries(bucket);
  to->set_fenced(from.is_activated);
  to->set_complete(from.is_complete);
  to_pb(from.copied_dots, to->mutable_copied_dots());
  to->set_synced(from.can_serve_reads);
  to->set_results_since(from.results_since_epoch);
  to->set_created_epoch(from.created_epoch);
  to->set_verified_ms(from.verified_ms);
  to->set_copied_from(from.copied_from);
}

ReplicaStatus decode_status(const pb::VnodeState& from) {
  ReplicaStatus status;
  for (const pb::ReplicaId& latest : from.fence()) status.fence.raise(from_pb(latest));
  for (const pb::ReplicaClock& row : from.sealed()) {
    crdt::VnodeClock known;
    join_from_pb(row, &known);
    // A replica may have been sealed before any of its dots had arrived.
    status.seals.add(known.empty() ? crdt::VnodeClock::Replica{from_pb(row.replica()), 0, {}}
                                   : known.replicas()[0]);
  }
  for (const pb::ReplicaId& below : from.sealed_below()) {
    status.seals.set_sealed_below(from_pb(below));
  }
  status.buckets.assign(from.bucket_ids().begin(), from.bucket_ids().end());
  status.buckets_with_summaries.assign(from.buckets_with_summaries().begin(),
                                       from.buckets_with_summaries().end());
  status.is_activated = from.fenced();
  status.is_complete = from.complete();
  status.copied_dots = vector_from_pb(from.copied_dots());
  status.can_serve_reads = from.synced();
  status.results_since_epoch = from.results_since();
  status.created_epoch = from.created_epoch();
  status.verified_ms = from.verified_ms();
  status.copied_from = from.copied_from();
  return status;
}

void DurableState::advance(const CommitGroup& group) {
  VORDB_ASSERT(has_batch || group.status,
               "the first batch of a generation must include the replica status");
  has_batch = true;
  for (const crdt::Dot& dot : group.dots) clock.add(dot);
  for (const crdt::Dot& raised : group.sealed_bases)
    clock.raise_base(raised.replica, raised.counter);
  clock.join(group.snapshot_clock);
  if (group.status) status = *group.status;
  unstripped_contexts = group.unstripped_contexts;
  hlc = std::max(hlc, group.highest_hlc);
  ++read_state_.durable_commit_count;
  read_state_.token.reset();
  if (!read_state_.exposed_dots.empty()) read_state_.exposed_dots.remove_covered(clock.base());
}

// No response has shown a void, and an owner that has not sealed it yet could never obtain it.
crdt::VnodeClock DurableState::exposed_dots() const {
  crdt::VnodeClock dots = clock_without_voids();
  dots.join(crdt::VnodeClock(read_state_.exposed_dots));
  return dots;
}

const std::shared_ptr<const ReadToken>& DurableState::token(PlacementId placement) {
  if (read_state_.token) return read_state_.token;
  ReadToken token{{placement, hlc, crdt::CausalPast(clock)}, {}};
  // Sealed replica IDs issue no more dots, so the token covers them as a whole.
  for (const auto& [node, below] : status.seals.sealed_below())
    token.decoded.past.add_generations_below(below);
  token.encoded = encode_token(token.decoded);
  read_state_.token = std::make_shared<const ReadToken>(std::move(token));
  return read_state_.token;
}

crdt::VersionVector retired_contexts(const DurableState& durable,
                                     const Configuration& configuration) {
  crdt::VersionVector contexts = durable.status.copied_dots;
  for (const auto& c : durable.unstripped_contexts.components()) {
    if (is_retired(c.replica, durable.status.fence, configuration)) {
      contexts.raise(c.replica, c.counter);
    }
  }
  return contexts;
}

crdt::VersionVector sealed_counters(const DurableState& durable) {
  crdt::VersionVector sealed;
  for (const auto& [id, known] : durable.status.seals.pre_seal_clocks()) {
    sealed.raise(id, durable.clock.base_of(id));
  }
  return sealed;
}

}  // namespace vordb::vnode

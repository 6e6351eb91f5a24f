#include "core/vnode/peers/seal_tracker.h"

#include <algorithm>

namespace vordb::vnode {

using crdt::ReplicaId;
using crdt::VnodeClock;

namespace {

// All IDs of a removed node are retired, so its bound is the highest possible ID.
ReplicaId first_unsealed(const ReplicaId& latest, const Configuration& configuration) {
  const bool removed = is_removed(latest, configuration);
  return removed ? ReplicaId{latest.node, UINT64_MAX, UINT64_MAX} : latest;
}

}  // namespace

bool SealTracker::all_sealed(const Fence& fence, const Configuration& configuration) const {
  return std::all_of(fence.rows().begin(), fence.rows().end(), [&](const auto& row) {
    const auto it = sealed_below_.find(row.first);
    return it != sealed_below_.end() && it->second == first_unsealed(row.second, configuration);
  });
}

void SealTracker::mark_all_sealed(const Fence& fence, const Configuration& configuration) {
  for (const auto& [node, latest] : fence.rows()) {
    set_sealed_below(first_unsealed(latest, configuration));
  }
}

VnodeClock SealTracker::without_voids(const VnodeClock& clock) const {
  if (pre_seal_clocks_.empty()) return clock;
  VnodeClock known;
  for (const VnodeClock::Replica& replica : clock.replicas()) {
    const auto it = pre_seal_clocks_.find(replica.id);
    known.join(it == pre_seal_clocks_.end() ? replica : it->second);
  }
  return known;
}

}  // namespace vordb::vnode

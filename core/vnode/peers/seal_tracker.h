// Tracks which replica IDs are sealed (D9). A replica ID is retired once its node has restarted
// under a later one or has left the cluster. Its dots (mutation IDs) that were lost with a disk
// would leave permanent gaps in the vnode clock, the set of merged dots. The owners therefore seal
// the ID: all its dots up to an agreed counter count as merged. A sealed dot that no owner has is
// void: the clock contains it, but no peer may wait for it.
#pragma once

#include <map>

#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/vnode_clock.h"
#include "core/vnode/peers/fence.h"

namespace vordb::vnode {

class SealTracker {
 public:
  bool contains(const crdt::ReplicaId& id) const { return pre_seal_clocks_.contains(id); }
  // Records a seal. `pre_seal_clock` is the replica's part of the clock before sealing. No further
  // dots of a sealed replica can arrive, so a second call for the same replica has no effect.
  void add(const crdt::VnodeClock::Replica& pre_seal_clock) {
    pre_seal_clocks_.try_emplace(pre_seal_clock.id, pre_seal_clock);
  }
  // Whether all retired replica IDs are sealed: those that precede a node's latest ID in `fence`,
  // and all IDs of nodes that have left the cluster.
  bool all_sealed(const Fence& fence, const Configuration& configuration) const;
  void mark_all_sealed(const Fence& fence, const Configuration& configuration);

  // Returns `clock` without its void dots. Peers may request and wait for the remaining dots.
  crdt::VnodeClock without_voids(const crdt::VnodeClock& clock) const;

  // For each sealed replica, its part of the clock before sealing.
  const std::map<crdt::ReplicaId, crdt::VnodeClock::Replica>& pre_seal_clocks() const {
    return pre_seal_clocks_;
  }
  // For each node, the replica ID below which all its replica IDs are sealed.
  const std::map<NodeNumber, crdt::ReplicaId>& sealed_below() const { return sealed_below_; }
  bool are_sealed_below(const crdt::ReplicaId& id) const {
    const auto bound = sealed_below_.find(id.node);
    return bound != sealed_below_.end() && bound->second == id;
  }
  void set_sealed_below(const crdt::ReplicaId& id) { sealed_below_[id.node] = id; }

  bool operator==(const SealTracker&) const = default;

 private:
  std::map<crdt::ReplicaId, crdt::VnodeClock::Replica> pre_seal_clocks_;
  std::map<NodeNumber, crdt::ReplicaId> sealed_below_;
  VORDB_FIELDS(SealTracker, pre_seal_clocks_, sealed_below_)
};

}  // namespace vordb::vnode

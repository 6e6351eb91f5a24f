// Derives from the clocks that a partition's owners report which mutations can still arrive. It
// maintains the fence, which lists each node's latest replica ID and retires earlier ones (D8); the
// seals, which close the clock gaps of retired replicas (D9); and the stable time, up to which all
// mutations are merged (D10).
// Rule numbers refer to docs/internals/replication.md.
#pragma once

#include "core/vnode/component.h"

namespace vordb::vnode {

class StabilityTracker : Component {
 public:
  explicit StabilityTracker(const Component& component) : Component(component) {}

  // Returns false if the sender's messages must be rejected, because it is retired or has no role
  // in the partition. Otherwise adds the sender to the fence.
  bool admit_sender(const crdt::ReplicaId& from);
  void merge_fence(const Fence& fence);
  // Once all owners agree, seals each retired replica up to the highest counter in any owner's
  // clock, seals or stored causal contexts, so that all owners choose the same counter.
  void seal_retired_replicas();
  // Fills the clock up to `sealed_counters`. Missing mutations are then treated as no-ops.
  void apply_seals(const crdt::VersionVector& sealed_counters);
  // Advances the local and global stable times. For a sole owner, all durable data is stable.
  void update_stable_time();
};

}  // namespace vordb::vnode

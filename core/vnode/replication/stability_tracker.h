// Determines which mutations can still arrive, so that garbage collection knows what is safe to
// delete. The input is each owner's vnode clock, the set of mutation IDs that it has merged. A
// mutation ID consists of a replica ID and a counter, and a vnode takes a new replica ID whenever
// it starts. The tracker maintains:
// - The fence, a table of each node's latest replica ID. Earlier IDs and those of removed nodes are
//   *retired*, and their messages are rejected (D8).
// - The seals. Once a retired ID is *sealed*, all its mutations up to an agreed counter count as
//   merged, so that lost ones leave no gap in the vnode clock (D9).
// - The stable time, the timestamp up to which all mutations are merged (D10).
#pragma once

#include "core/vnode/common/component.h"

namespace vordb::vnode {

class StabilityTracker : Component {
 public:
  explicit StabilityTracker(const Component& component) : Component(component) {}

  // Returns false if the sender's messages must be rejected, because it is retired or has no role
  // in the partition. Otherwise adds the sender to the fence.
  bool admit_sender(const crdt::ReplicaId& from);
  // Joins a peer's fence into the local one. Deactivates this vnode if that retires its own ID.
  void merge_fence(const Fence& fence);
  // Once all owners agree, seals each retired replica up to the highest counter that appears in any
  // owner's vnode clock, seals or stored causal contexts. All owners therefore choose the same
  // counter. Returns whether the owners agreed.
  bool try_seal_retired_replicas() { return vnode.status.is_complete && try_seal(); }
  // The same for an incomplete vnode that has merged the partial copies of all peers. It also seals
  // the IDs of former owners, whose mutations no replica can supply any more (D23).
  bool try_seal_lost_replicas() { return try_seal(); }
  // Adds all mutation IDs up to `sealed_counters` to the vnode clock. Missing mutations count as
  // no-ops.
  void apply_seals(const crdt::VersionVector& sealed_counters);
  // Advances the local stable time and the global one, the minimum over all owners. For a sole
  // owner, all durable data is stable.
  void update_stable_time();

 private:
  bool try_seal();
};

}  // namespace vordb::vnode

// Maintains the state on which the owners of a placement converge through their announcements: the
// fence of retired replica ids (D8), the seals that close those replicas' clock gaps (D9), and the
// stable time (D10).
#pragma once

#include "core/vnode/component.h"

namespace vordb::vnode {

class Agreement : Component {
 public:
  explicit Agreement(const Component& component) : Component(component) {}

  // Returns false if the sender's messages must be rejected, because it is retired or has no role
  // in the placement. Otherwise adds the sender to the fence.
  bool admit(const crdt::ReplicaId& from);
  void merge_fence(const Fence& fence);
  // Once all owners agree, seals each retired replica up to the highest counter in any owner's
  // clock, seals or unstripped contexts, so that all owners seal up to the same counter.
  void seal();
  // Raises the clock's bases to the counters in `sealed`. Dots that were missing become void.
  void apply_seals(const crdt::VersionVector& sealed);
  // Advances the local and global stable times. For a sole owner, all durable data is stable.
  void update_stable();
};

}  // namespace vordb::vnode

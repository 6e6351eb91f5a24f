// Handoff: the steps by which a vnode joins or leaves the owners of its partition (C17 to C23). A
// new vnode is activated once it has the fence (latest replica ID per node), and then fetches the
// existing data. A former owner erases its data once the current owners have all of it.
// Rule numbers refer to docs/internals/membership.md.
#pragma once

#include "core/vnode/component.h"

namespace vordb::vnode {

class Handoff : Component {
 public:
  explicit Handoff(const Component& component) : Component(component) {}

  // Activates an inactive vnode if the peer's announcement (periodic clock report) allows it.
  void try_activate(const PeerView& view);
  // Re-evaluates the progress of the handoff after an announcement, a commit or a tick.
  void advance();

 private:
  void activate(Hlc min_hlc);
  // Counts the owners, including this one, whose announced mutations are all durable here.
  size_t count_covered_owners() const;
  // Whether this vnode has durably merged all mutations in the announcement of an owner with a full
  // copy. The announcement counts only if that owner already knew this vnode's current replica ID.
  bool covers_complete_owner() const;
  // Sets ReplicaStatus::results_since_epoch once this owner, having taken over the deduplication of
  // retries, has received all request results that the other owners stored.
  void update_results_since();
  void fetch_snapshot();
  bool is_handed_off() const;
  void maybe_drop();
  void erase_all(Batch& batch) const;
};

}  // namespace vordb::vnode

// Takes a vnode through joining or leaving the owners of its partition (C17 to C23). A new vnode is
// inactive until it has learned each node's latest replica ID from a peer. It then fetches the
// existing data. A former owner erases its data once the current owners have all of it. Both learn
// of their progress from announcements, in which each owner lists the mutations that it has.
// Labels such as C17 refer to rules in docs/internals/membership.md.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/snapshot/snapshot_receiver.h"

namespace vordb::vnode {

class Handoff : Component {
 public:
  // `is_sending` means that data for a peer is being read, other than a snapshot.
  Handoff(const Component& component, const SnapshotState& snapshots,
          const SnapshotReceiver& receiver, bool is_sending)
      : Component(component), snapshots_(snapshots), receiver_(receiver), is_sending_(is_sending) {}

  // Activates an inactive vnode if `view` comes from an active peer that knows this vnode's replica
  // ID, or if all peers have turned out to be new and empty too.
  void try_activate(const PeerView& view);
  // Re-evaluates the progress of the handoff. Called after each announcement, commit and tick.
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
  // Whether all current and future owners have confirmed that they have this vnode's data.
  bool is_handed_off() const;
  void maybe_drop();
  void erase_all(Batch& batch) const;

  const SnapshotState& snapshots_;
  SnapshotReceiver receiver_;
  bool is_sending_;
};

}  // namespace vordb::vnode

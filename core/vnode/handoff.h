// Takes a vnode through joining or leaving the owners of its partition (C17 to C23). A new vnode is
// inactive until a peer has sent it the *fence*, a table of each node's latest replica ID. A vnode
// takes a new replica ID, or *generation*, whenever it starts. Once active, it fetches the existing
// data, and is *complete* when it has a full copy. A former owner *drains*: it erases its data once
// the current and future owners, its *receivers*, have all of it.
//
// Both learn of their progress from *announcements*, in which each owner sends its vnode clock, the
// set of mutations that it has. A PeerView is a peer's latest announcement. The *partition version*
// changes with the owners, so it shows whether an announcement predates a move.
// Rules such as D8 are in docs/internals/replication.md, and those such as C17 in membership.md.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/snapshot/snapshot_receiver.h"

namespace vordb::vnode {

class Handoff : Component {
 public:
  // `is_sending` means that a replication message for a peer is being read from disk. Like an
  // outgoing snapshot (a full copy), it delays the erasure, which would delete the data being read.
  Handoff(const Component& component, const SnapshotState& snapshots,
          const SnapshotReceiver& receiver, bool is_sending)
      : Component(component), snapshots_(snapshots), receiver_(receiver), is_sending_(is_sending) {}

  // Activates an inactive vnode if the sender of `view` is active, or if all peers have turned out
  // to be new and empty too. In both cases, `view` must list this vnode's current replica ID.
  void try_activate(const PeerView& view);
  // Re-evaluates the progress of the handoff. Called after each announcement, commit and tick.
  void advance();

 private:
  void activate(Hlc min_hlc);
  void try_start_empty(Hlc min_hlc);
  // Counts the owners, including this one, whose announced mutations are all durable here.
  size_t count_covered_owners() const;
  // Whether this vnode has durably merged all mutations in the announcement of an owner with a full
  // copy. The announcement counts only if that owner already knew this vnode's current replica ID.
  bool covers_complete_owner() const;
  // Whether the site has too few owners to hold its data, and this vnode has yet to obtain a full
  // copy, which another site must supply if there is one (S5).
  bool awaits_source() const;
  // Makes this incomplete vnode complete if no complete one remains anywhere.
  void salvage();
  // One owner deduplicates retries, using the stored result of each mutation with an idempotency
  // key. After this owner takes over that role, records when it has the results of all others.
  void update_results_since();
  // Requests a full copy for a *former* owner that lost its role before it was complete. Only a
  // complete vnode may send repairs (D16), so it could not hand off its own writes otherwise.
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

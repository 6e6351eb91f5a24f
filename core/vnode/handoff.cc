#include "core/vnode/handoff.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/env/marks.h"
#include "core/env/vnode_fault_points.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/replication/stability_tracker.h"

namespace vordb::vnode {

// A vnode on an empty disk is activated once an active owner has sent it the fence and a timestamp
// (D8), or once all other owners are known to be empty too. An announcement whose fence lacks this
// generation is ignored: it may predate this vnode and come from a replica that is now retired.
void Handoff::try_activate(const PeerView& view) {
  if (vnode.is_superseded()) return;
  const crdt::ReplicaId* self_row = view.fence.latest(vnode.self.node);
  if (!self_row || *self_row != vnode.self) return;
  if (view.is_activated) {
    if (!is_too_far_ahead(view.replica.node, view.hlc)) activate(view.hlc);
    return;
  }
  Hlc latest;
  for (const NodeNumber other : vnode.roles.peers) {
    const PeerView* peer = vnode.peers.find(other);
    if (!peer || peer->partition_version != vnode.roles.partition_version || peer->is_activated ||
        !peer->clock.empty())
      return;
    if (!is_too_far_ahead(other, peer->hlc)) latest = std::max(latest, peer->hlc);
  }
  try_start_empty(latest);
}

// No owner has data, as in a new cluster, so this empty vnode is already a full copy.
void Handoff::try_start_empty(Hlc min_hlc) {
  if (!vnode.clock.empty() || vnode.is_superseded()) return;
  if (vnode.roles.peers.empty()) turn.env.mark(Mark::kStartWithoutPeers);
  activate(min_hlc);
  ReplicaStatus& status = mutable_status();
  status.is_complete = status.can_serve_reads = true;
}

void Handoff::activate(Hlc min_hlc) {
  vnode.time.observe(min_hlc, turn.env.clock.now());
  mutable_status().is_activated = true;
}

// Counts the owners whose announcement under the current partition version is covered by the
// durable clock. This vnode counts too if it is an owner.
size_t Handoff::count_covered_owners() const {
  size_t num_covered = 0;
  for (const NodeNumber owner : vnode.roles.owners) {
    const PeerView* peer = vnode.peers.find_covered(owner);
    const bool covered =
        peer && peer->partition_version == vnode.roles.partition_version && peer->is_activated;
    if (owner == vnode.self.node || covered) ++num_covered;
  }
  return num_covered;
}

// Whether the durable clock covers an announcement that a complete owner made after learning of
// this generation. If so, this vnode has everything that was sent before it started (D16).
bool Handoff::covers_complete_owner() const {
  return std::any_of(vnode.roles.peers.begin(), vnode.roles.peers.end(), [&](NodeNumber node) {
    const PeerView* view = vnode.peers.find_covered(node);
    const crdt::ReplicaId* self_row = view ? view->fence.latest(vnode.self.node) : nullptr;
    return self_row && *self_row == vnode.self && view->is_complete &&
           PeerViewTable::is_current(*view, vnode.peer_context(turn.configuration));
  });
}

bool Handoff::awaits_source() const {
  const Roles& roles = vnode.roles;
  if (cluster::handoff_quorum(turn.configuration, vnode.id, roles.site) ==
      cluster::uncapped_handoff_quorum(turn.configuration, vnode.id, roles.site))
    return false;
  if (!vnode.status.is_complete) return true;
  bool has_source = false;
  for (const NodeNumber owner : roles.all_owners) {
    if (contains(roles.owners, owner)) continue;
    has_source = true;
    const PeerView* view = vnode.peers.find_covered(owner);
    if (view && view->is_complete &&
        PeerViewTable::is_current(*view, vnode.peer_context(turn.configuration)))
      return false;
  }
  return has_source;
}

// Other owners may have handled idempotency keys before this one took over. Stored results are
// replicated with their dots, so this vnode has all of them once it durably covers an announcement
// of every peer in its site that was made after the role changed (D17, S6).
void Handoff::update_results_since() {
  const Roles& roles = vnode.roles;
  if (!roles.is_idempotency_owner || vnode.has_all_results()) return;
  const bool all_covered =
      std::all_of(roles.site_peers.begin(), roles.site_peers.end(), [&](NodeNumber node) {
        const PeerView* view = vnode.peers.find_covered(node);
        return view && view->epoch >= roles.idempotency_owner_since;
      });
  if (all_covered) mutable_status().results_since_epoch = roles.idempotency_owner_since;
}

void Handoff::advance() {
  if (vnode.is_corrupt()) return maybe_drop();
  // The peers that this vnode has waited for are gone.
  if (!vnode.status.is_activated && vnode.roles.peers.empty() && vnode.roles.is_serving())
    try_start_empty(Hlc{});
  if (!vnode.status.is_activated || snapshots_.is_fetching() ||
      turn.env.buggify(VnodeFaultPoint::kDelayHandoff))
    return;
  update_results_since();
  if (!vnode.status.is_complete && covers_complete_owner()) mutable_status().mark_complete();
  if (!vnode.status.is_complete) salvage();
  if (vnode.needs_snapshot_to_drain()) return fetch_snapshot();
  // C19: a pending (future) owner is caught up once it has the data of a quorum of the current
  // owners. `move_epoch` identifies the move, and is 0 if there is none.
  const bool caught_up = vnode.roles.move_epoch == 0 || !vnode.roles.is_pending_owner ||
                         vnode.lifecycle.is_caught_up(vnode.roles.move_epoch);
  if ((vnode.status.can_serve_reads && caught_up) || awaits_source()) return maybe_drop();
  const size_t needed = cluster::handoff_quorum(turn.configuration, vnode.id, vnode.roles.site);
  const size_t num_covered = count_covered_owners();
  if (vnode.roles.is_pending_owner && vnode.roles.move_epoch != 0 && num_covered >= needed)
    vnode.lifecycle.mark_caught_up(vnode.roles.move_epoch);
  // To serve reads alone, this vnode must cover enough of the other owners.
  const size_t others_covered = num_covered - (vnode.roles.is_owner ? 1 : 0);
  const size_t others = vnode.roles.owners.size() - (vnode.roles.is_owner ? 1 : 0);
  if (!vnode.status.can_serve_reads && others_covered >= std::min(needed, others)) {
    mutable_status().can_serve_reads = true;
  }
  maybe_drop();
}

// D23. The receiver with the lowest number merges the partial copies of all peers.
void Handoff::salvage() {
  const Roles& roles = vnode.roles;
  const PeerContext context = vnode.peer_context(turn.configuration);
  const auto precedes = [&](NodeNumber node) { return node < vnode.self.node; };
  if (!roles.is_serving() || std::ranges::any_of(roles.receivers, precedes)) return;
  const auto views = vnode.peers.agreeing_views(context);
  if (!views || std::ranges::any_of(*views, &PeerView::is_complete)) return;
  const bool has_gaps = !vnode.peers.covered_views(context);
  for (const PeerView* view : *views) {
    const NodeNumber peer = view->replica.node;
    if (!snapshots_.has_partial_copy(peer, roles.partition_version) ||
        (has_gaps && !vnode.clock.covers(view->clock)))
      return receiver_.maybe_fetch(peer);
  }
  if (!StabilityTracker(*this).try_seal_lost_replicas()) return;
  // No log has this dot, so every other owner fetches a snapshot, even if its clock is equal.
  ChangeWriter writer(*this);
  writer.add_own_dot(writer.next_dot());
  mutable_status().mark_complete();
  ++turn.metrics.replication.salvaged_vnodes;
  turn.env.mark(Mark::kSalvagePartition);
  turn.env.telemetry.log(
      LogLevel::kError,
      absl::StrCat("partition ", vnode.id.partition, " (n=", vnode.id.n,
                   ") has lost all its complete replicas, and continues with the data that the "
                   "remaining members had copied; load a backup to restore the missing keys"));
}

void Handoff::fetch_snapshot() {
  turn.env.mark(Mark::kFetchSnapshotToDrain);
  for (const NodeNumber node : vnode.roles.receivers) {
    const PeerView* view = vnode.peers.find_current(node, vnode.peer_context(turn.configuration));
    if (view && view->is_complete) return receiver_.maybe_fetch(node);
  }
}

// Whether every receiver has announced, under the current partition version, that it durably has
// all local data.
bool Handoff::is_handed_off() const {
  // Voids are the dots of lost mutations (D9), which no receiver needs.
  const crdt::VnodeClock local = vnode.durable.clock_without_voids();
  const std::vector<NodeNumber>& receivers = vnode.roles.receivers;
  return !receivers.empty() &&
         std::all_of(receivers.begin(), receivers.end(), [&](NodeNumber receiver) {
           const PeerView* peer =
               vnode.peers.find_current(receiver, vnode.peer_context(turn.configuration));
           return peer && peer->covered_dots().covers(local);
         });
}

// C22: erases all data in one batch if nothing is pending and the handoff is complete. Corrupt data
// cannot be handed off. It is treated as a lost disk (C23), and the move has completed without it.
void Handoff::maybe_drop() {
  if (!vnode.roles.is_draining || vnode.is_erased()) return;
  if (!vnode.is_idle() || is_sending_ || snapshots_.is_sending()) return;
  if (snapshots_.is_fetching()) return;
  if (!vnode.is_corrupt() && !is_handed_off()) return;
  if (turn.env.buggify(VnodeFaultPoint::kDelayErase)) return;
  VORDB_ASSERT(!vnode.roles.is_serving(), "only a former owner may erase its replica (C22)");
  CommitGroup& group = open_group();
  group.erases_vnode = true;
  if (vnode.is_corrupt()) turn.env.mark(Mark::kDropCorruptReplica);
  vnode.lifecycle.begin_drop();
  erase_all(group.batch);
  turn.journal.add_drop(vnode.id);
  vnode.journaled = {};
}

void Handoff::erase_all(Batch& batch) const {
  for (const Table table : {Table::kEntries, Table::kDots, Table::kEntryDots, Table::kPurges,
                            Table::kUnstripped, Table::kGcQueue, Table::kResults}) {
    batch.erase_range(column_family(), table_begin(vnode.id, table), table_end(vnode.id, table));
  }
}

}  // namespace vordb::vnode

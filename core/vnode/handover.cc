#include "core/vnode/handover.h"

#include <algorithm>

#include "core/cluster/operations.h"
#include "core/env/vnode_sites.h"
#include "core/vnode/snapshot_receiver.h"

namespace vordb::vnode {

// A vnode on an empty disk is activated once an active owner has sent it the fence and a timestamp
// (D8), or once all other owners are known to be empty too. An announcement whose fence lacks this
// generation is ignored: it may predate this vnode and come from a replica that is now retired.
void Handover::learn_to_take_part(const PeerView& view) {
  if (vnode.superseded()) return;
  const crdt::ReplicaId* me = view.fence.latest(vnode.self.node);
  if (!me || *me != vnode.self) return;
  if (view.fenced) return become_fenced(view.hlc);
  Hlc latest;
  for (const NodeNumber other : vnode.roles.others) {
    const PeerView* peer = vnode.peers.find(other);
    if (!peer || peer->pv != vnode.roles.pv || peer->fenced || !peer->clock.empty()) return;
    latest = std::max(latest, peer->hlc);
  }
  if (!vnode.clock.empty()) return;
  become_fenced(latest);
  ReplicaStatus& status = change_status();
  status.complete = status.synced = true;
}

void Handover::become_fenced(Hlc at_least) {
  vnode.time.observe(at_least, turn.env.clock.now());
  change_status().fenced = true;
}

// Counts the owners whose announcement under the current placement version is covered by the
// durable clock. This vnode counts too if it is an owner.
size_t Handover::owners_held() const {
  size_t held = 0;
  for (const NodeNumber owner : vnode.roles.owners) {
    const PeerView* peer = vnode.peers.find(owner);
    const bool covered = peer && peer->pv == vnode.roles.pv && peer->fenced &&
                         vnode.durable.clock.covers(peer->clock);
    if (owner == vnode.self.node || covered) ++held;
  }
  return held;
}

// Whether the durable clock covers an announcement that a complete owner made after learning of
// this generation. If so, this vnode has everything that was sent before it started (D16).
bool Handover::holds_a_complete_owner() const {
  return std::any_of(vnode.roles.others.begin(), vnode.roles.others.end(), [&](NodeNumber node) {
    const PeerView* view = vnode.peers.counting(node, vnode.peer_context(turn.configuration));
    const crdt::ReplicaId* me = view ? view->fence.latest(vnode.self.node) : nullptr;
    return view && view->complete && me && *me == vnode.self &&
           vnode.durable.clock.covers(view->clock);
  });
}

// Other owners may have handled idempotency keys before this one took over. Stored results are
// replicated with their dots, so this vnode has all of them once it durably covers an announcement
// of every peer that was made after the role changed (D17).
void Handover::learn_answers() {
  const Roles& roles = vnode.roles;
  if (!roles.answers_tokens || vnode.knows_answers()) return;
  const bool all = std::all_of(roles.others.begin(), roles.others.end(), [&](NodeNumber node) {
    const PeerView* view = vnode.peers.find(node);
    return view && view->epoch >= roles.answering_since && vnode.durable.clock.covers(view->clock);
  });
  if (all) change_status().answers_since = roles.answering_since;
}

void Handover::note_progress() {
  if (vnode.corrupt()) return consider_drop();
  if (!vnode.status.fenced || vnode.reception.under_way() ||
      turn.env.buggify(VnodeSite::kHandsOverLater))
    return;
  learn_answers();
  if (!vnode.status.complete && holds_a_complete_owner()) {
    change_status().complete = true;
  }
  if (vnode.lacks_the_rest()) return fetch_the_rest();
  const bool counted = vnode.roles.move == 0 || !vnode.roles.next_owner ||
                       vnode.lifecycle.counts_for(vnode.roles.move);
  if (vnode.status.synced && counted) return consider_drop();
  const size_t needed = cluster::owners_to_hold(turn.configuration, vnode.id);
  const size_t held = owners_held();
  if (vnode.roles.next_owner && vnode.roles.move != 0 && held >= needed)
    vnode.lifecycle.count_for(vnode.roles.move);
  // To serve reads alone, this vnode must cover enough of the other owners.
  const size_t others_held = held - (vnode.roles.owner ? 1 : 0);
  const size_t others = vnode.roles.owners.size() - (vnode.roles.owner ? 1 : 0);
  if (!vnode.status.synced && others_held >= std::min(needed, others)) {
    change_status().synced = true;
  }
  consider_drop();
}

// An incomplete former owner must fetch a snapshot before it can hand off its data.
void Handover::fetch_the_rest() {
  for (const NodeNumber node : vnode.roles.receivers) {
    const PeerView* view = vnode.peers.counting(node, vnode.peer_context(turn.configuration));
    if (view && view->complete) return SnapshotReceiver(*this).consider(node);
  }
}

// Whether every receiver has announced, under the current placement version, that it durably has
// all local data.
bool Handover::all_is_received() const {
  const crdt::VnodeClock mine = vnode.durable.known();
  const std::vector<NodeNumber>& receivers = vnode.roles.receivers;
  return !receivers.empty() &&
         std::all_of(receivers.begin(), receivers.end(), [&](NodeNumber receiver) {
           const PeerView* peer =
               vnode.peers.counting(receiver, vnode.peer_context(turn.configuration));
           return peer && peer->seen().covers(mine);
         });
}

// C22: erases all data in one batch if nothing is pending and the handoff is complete. Corrupt data
// cannot be handed off. It is treated as a lost disk (C23), and the move has completed without it.
void Handover::consider_drop() {
  if (!vnode.roles.draining || vnode.gone()) return;
  if (!vnode.idle() || vnode.progress.in_any_round() || !vnode.snapshot_sessions.empty()) return;
  if (vnode.reception.under_way()) return;
  if (!vnode.corrupt() && !all_is_received()) return;
  if (turn.env.buggify(VnodeSite::kDropsLater)) return;
  CommitGroup& group = open();
  group.drops = true;
  vnode.lifecycle.begin_drop();
  erase_all(group.batch);
}

void Handover::erase_all(Batch& batch) const {
  for (const Table table : {Table::kEntries, Table::kDots, Table::kTouched, Table::kPurges,
                            Table::kUnstripped, Table::kDue, Table::kAnswers}) {
    batch.erase_range(family(), table_begin(vnode.id, table), table_end(vnode.id, table));
  }
}

}  // namespace vordb::vnode

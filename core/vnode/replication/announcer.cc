#include "core/vnode/replication/announcer.h"

#include "core/base/assert.h"
#include "core/env/vnode_fault_points.h"
#include "core/storage/codec.h"
#include "core/vnode/replication/catch_up.h"
#include "core/vnode/replication/gossip.h"
#include "core/vnode/handoff.h"
#include "core/vnode/replication/stability_tracker.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

void AnnouncementHandler::announce(std::span<const NodeNumber> to, bool request_reply,
                                   bool request_catch_up) {
  if (!vnode.durable.has_batch || vnode.lifecycle.is_dropped() || vnode.is_superseded() ||
      vnode.has_pending_results())
    return;
  const PeerView view = vnode.own_view(turn.configuration);
  VORDB_ASSERT(vnode.durable.clock.covers(view.clock),
               "an announced clock must contain only durable dots");
  pb::PeerMessage message;
  pb::Announcement* announcement = message.mutable_announcement();
  to_pb(view.clock, announcement->mutable_clock());
  announcement->set_hlc(announced_time().word);
  announcement->set_stable_hlc(view.stable_time.word);
  announcement->set_requested_stable_hlc(vnode.stable_time.pending_request().word);
  announcement->set_fenced(view.is_activated);
  announcement->set_complete(view.is_complete);
  announcement->set_wants_reply(request_reply);
  announcement->set_catch_up(request_catch_up);
  for (const auto& [node, latest] : view.fence.rows()) to_pb(latest, announcement->add_fence());
  to_pb(view.retired_contexts, announcement->mutable_contexts());
  to_pb(view.sealed_counters, announcement->mutable_sealed());
  for (const NodeNumber other : to) send(other, message);
  if (to.size() == vnode.roles.peers.size())
    vnode.announcement_schedule.record_broadcast(view.content_hash);
}

void AnnouncementHandler::announce_if_urgent() {
  if (!vnode.announcement_schedule.is_urgent() || vnode.is_erased() || vnode.is_sole_owner() ||
      vnode.has_pending_results())
    return;
  if (!vnode.durable.has_batch) {
    open_group();
    return;
  }
  if (turn.env.buggify(VnodeFaultPoint::kDelayAnnouncement)) return;
  vnode.announcement_schedule.clear_urgent();
  announce(vnode.roles.peers, true);
}

void AnnouncementHandler::continue_catch_up() {
  if (const NodeNumber source = CatchUp(*this).advance()) announce({&source, 1}, false, true);
}

void AnnouncementHandler::tick() {
  vnode.announcement_schedule.begin_interval();
  const bool fenced = vnode.status.is_activated;
  if (!fenced ||
      !vnode.announcement_schedule.is_last_broadcast(
          vnode.own_view(turn.configuration).content_hash) ||
      turn.env.buggify(VnodeFaultPoint::kRepeatAnnouncement)) {
    announce(vnode.roles.peers,
             !fenced || turn.env.buggify(VnodeFaultPoint::kRequestAnnouncementReply));
  }
}

void AnnouncementHandler::announce_to_all() {
  if (vnode.is_erased() || vnode.is_sole_owner()) return;
  announce(vnode.roles.peers, true);
}

void AnnouncementHandler::receive(const pb::PeerMessage& message, const crdt::ReplicaId& from) {
  const pb::Announcement& announcement = message.announcement();
  PeerView view;
  view.replica = from;
  view.epoch = message.epoch();
  view.partition_version = message.partition_version();
  view.is_activated = announcement.fenced();
  view.is_complete = announcement.complete();
  view.clock = clock_from_pb(announcement.clock());
  view.hlc = Hlc{announcement.hlc()};
  view.stable_time = Hlc{announcement.stable_hlc()};
  view.retired_contexts = vector_from_pb(announcement.contexts());
  view.sealed_counters = vector_from_pb(announcement.sealed());
  for (const pb::ReplicaId& latest : announcement.fence()) view.fence.raise(from_pb(latest));
  view.content_hash = announcement_hash(view);
  turn.hlc_upper_bound.request(Hlc{announcement.requested_stable_hlc()});
  if (announcement.wants_reply()) announce({&from.node, 1}, false);
  const PeerView* previous = vnode.peers.find(from.node);
  const bool first = vnode.peers.empty();
  std::vector<crdt::ReplicaId> active_replicas;
  for (const crdt::VnodeClock::Replica& replica : view.clock.replicas()) {
    if (previous && view.clock.highest_of(replica.id) > previous->clock.highest_of(replica.id))
      active_replicas.push_back(replica.id);
  }
  if (!vnode.peers.update(view)) return;
  StabilityTracker(*this).merge_fence(view.fence);
  if (!vnode.status.is_activated) Handoff(*this).try_activate(view);
  if (announcement.catch_up() && vnode.status.is_activated)
    Gossip(*this).begin_requested_round(from.node);
  on_peer_update(from.node, first, active_replicas);
}

void AnnouncementHandler::on_vnode_heartbeat(NodeNumber from, const VnodeHeartbeat& digest,
                                             uint64_t epoch) {
  if (vnode.is_corrupt() || vnode.is_erased()) return;
  if (!contains(vnode.roles.peers, from)) return;
  turn.hlc_upper_bound.request(digest.requested_stable_time);
  const PeerView* peer = vnode.peers.find(from);
  if (!peer || peer->content_hash != digest.content_hash) {
    // The peer's announcement was lost or is still in flight.
    if (vnode.announcement_schedule.try_request(from)) announce({&from, 1}, true);
    return;
  }
  if (is_retired(peer->replica, vnode.status.fence, turn.configuration)) return;
  vnode.peers.update_times(from, digest.hlc, digest.stable_time, epoch);
  on_peer_update(from, false, {});
}

void AnnouncementHandler::on_peer_update(NodeNumber from, bool is_first,
                                         const std::vector<crdt::ReplicaId>& active_replicas) {
  if (!vnode.status.is_activated) return;
  ConvergenceProbe& probe = vnode.progress.probe();
  if (probe.dot() && vnode.peers.all_have_dot(*probe.dot(), vnode.peer_context(turn.configuration)))
    probe.end(turn.env.clock.monotonic_us(), turn.metrics.convergence);
  Gossip(*this).maybe_begin_round(from, active_replicas);
  StabilityTracker(*this).seal_retired_replicas();
  CatchUp(*this).maybe_queue(from, is_first);
  continue_catch_up();
  StabilityTracker(*this).update_stable_time();
  Handoff(*this).advance();
}

}  // namespace vordb::vnode

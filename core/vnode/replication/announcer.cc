#include "core/vnode/replication/announcer.h"

#include "core/base/assert.h"
#include "core/env/vnode_fault_points.h"
#include "core/storage/codec.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

namespace {

bool has_uncommitted_dots(const SharedState& vnode) {
  return vnode.uncommitted.any_group([](const CommitGroup& group) { return !group.dots.empty(); });
}

}  // namespace

void Announcer::announce(std::span<const NodeNumber> to, bool request_reply,
                         bool request_catch_up) {
  // Nothing is sent before the first durable batch, once the data is erased, or from a stale copy
  // of a disk (superseded). Nor while results of idempotent requests are uncommitted, because the
  // owner that takes over their deduplication would miss them (D17).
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
  if (vnode.roles.has_remote_peers()) announcement->set_sent_us(turn.env.clock.monotonic_us());
  announcement->set_merging(!vnode.tasks.are_key_tasks_idle() || has_uncommitted_dots(vnode));
  for (const auto& [node, latest] : view.fence.rows()) to_pb(latest, announcement->add_fence());
  to_pb(view.retired_contexts, announcement->mutable_contexts());
  to_pb(view.sealed_counters, announcement->mutable_sealed());
  for (const NodeNumber other : to) send(other, message);
  if (to.size() == vnode.roles.peers.size())
    state_.announcements_.record_broadcast(view.content_hash);
}

void Announcer::announce_if_urgent() {
  if (!state_.announcements_.is_urgent() || vnode.is_erased() || vnode.is_sole_owner() ||
      vnode.has_pending_results())
    return;
  if (!vnode.durable.has_batch) {
    open_group();  // commits a first batch, so that there is a durable state to announce
    return;
  }
  if (turn.env.buggify(VnodeFaultPoint::kDelayAnnouncement)) return;
  state_.announcements_.clear_urgent();
  announce(vnode.roles.peers, /*request_reply=*/true);
}

void Announcer::acknowledge_gossip() {
  if (const NodeNumber to = state_.announcements_.take_ack_peer())
    announce({&to, 1}, /*request_reply=*/false);
}

std::optional<VnodeHeartbeat> Announcer::make_heartbeat(const SharedState& vnode,
                                                        const ReplicationState& state,
                                                        const Turn& turn) {
  if (vnode.is_erased() || !vnode.durable.has_batch || vnode.has_pending_results())
    return std::nullopt;
  // The peer would send these dots again.
  if (has_uncommitted_dots(vnode)) return std::nullopt;
  VnodeHeartbeat heartbeat;
  heartbeat.content_hash = vnode.own_view(turn.configuration).content_hash;
  if (!state.has_broadcast(heartbeat.content_hash)) return std::nullopt;
  heartbeat.hlc = vnode.time.max_announceable(vnode.uncommitted.lowest_hlc(),
                                              vnode.hlc_upper_bound(turn.hlc_upper_bound),
                                              turn.env.clock.now());
  heartbeat.stable_time = vnode.stable_time.local;
  heartbeat.requested_stable_time = vnode.stable_time.pending_request();
  return heartbeat;
}

void Announcer::tick() {
  state_.announcements_.begin_interval();
  const bool is_inactive = !vnode.status.is_activated;
  if (is_inactive ||
      !state_.announcements_.is_last_broadcast(vnode.own_view(turn.configuration).content_hash) ||
      turn.env.buggify(VnodeFaultPoint::kRepeatAnnouncement)) {
    announce(vnode.roles.peers,
             is_inactive || turn.env.buggify(VnodeFaultPoint::kRequestAnnouncementReply));
  }
}

void Announcer::announce_to_all() {
  if (vnode.is_erased() || vnode.is_sole_owner()) return;
  announce(vnode.roles.peers, /*request_reply=*/true);
}

void Announcer::request_announcement(NodeNumber peer) {
  if (state_.announcements_.try_request(peer)) announce({&peer, 1}, /*request_reply=*/true);
}

std::optional<Announcer::PeerUpdate> Announcer::receive(const pb::PeerMessage& message,
                                                        const crdt::ReplicaId& from) {
  const pb::Announcement& announcement = message.announcement();
  PeerUpdate update;
  PeerView& view = update.view;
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
  // The peer's garbage collection waits for this time, and announced timestamps can reach it only
  // if the persisted bound on them does.
  turn.hlc_upper_bound.request(Hlc{announcement.requested_stable_hlc()});
  state_.announcements_.end_request(from.node);
  if (announcement.wants_reply()) announce({&from.node, 1}, /*request_reply=*/false);
  const PeerView* previous = vnode.peers.find(from.node);
  update.is_first = contains(vnode.roles.site_peers, from.node)
                        ? !vnode.peers.has_site_peer(vnode.roles)
                        : vnode.peers.empty();
  update.is_merging = announcement.merging();
  update.has_restarted = previous && previous->replica != from;
  for (const crdt::VnodeClock::Replica& replica : view.clock.replicas()) {
    if (previous && view.clock.highest_of(replica.id) > previous->clock.highest_of(replica.id))
      update.active_replicas.push_back(replica.id);
  }
  const uint64_t now_us = turn.env.clock.monotonic_us();
  vnode.peers.record_site_coverage(from.node, vnode.durable.clock, turn.configuration);
  const uint64_t last_us = vnode.peers.last_arrival_us(from.node);
  if (!vnode.peers.update(
          view, vnode.durable.clock, now_us,
          queueing_delay_us(turn.clock_offsets, from.node, announcement.sent_us(), now_us),
          last_us != 0 && is_silent(last_us, now_us, turn.options.sync_interval_ms)))
    return std::nullopt;
  return update;
}

bool Announcer::try_apply_heartbeat(NodeNumber from, const VnodeHeartbeat& heartbeat,
                                    uint64_t epoch) {
  if (vnode.is_corrupt() || vnode.is_erased()) return false;
  if (!contains(vnode.roles.peers, from)) return false;
  turn.hlc_upper_bound.request(heartbeat.requested_stable_time);
  const PeerView* peer = vnode.peers.find(from);
  if (!peer || peer->content_hash != heartbeat.content_hash) {
    // The peer's announcement was lost or is still in flight.
    request_announcement(from);
    return false;
  }
  if (is_retired(peer->replica, vnode.status.fence, turn.configuration)) return false;
  vnode.peers.update_times(from, heartbeat.hlc, heartbeat.stable_time, epoch,
                           turn.env.clock.monotonic_us(), heartbeat.delay_us);
  return true;
}

}  // namespace vordb::vnode

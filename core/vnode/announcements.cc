#include "core/vnode/announcements.h"

#include "core/base/assert.h"
#include "core/env/vnode_sites.h"
#include "core/storage/codec.h"
#include "core/vnode/agreement.h"
#include "core/vnode/catch_up.h"
#include "core/vnode/gossip.h"
#include "core/vnode/handoff.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

void Announcements::announce(std::span<const NodeNumber> to, bool request_reply, bool catch_up) {
  if (!vnode.durable.has_batch || vnode.lifecycle.dropped() || vnode.superseded() ||
      vnode.has_pending_results())
    return;
  const PeerView view = vnode.own_view(turn.configuration);
  VORDB_ASSERT(vnode.durable.clock.covers(view.clock),
               "an announced clock must contain only durable dots");
  pb::PeerMessage message;
  pb::Announcement* announcement = message.mutable_announcement();
  to_pb(view.clock, announcement->mutable_clock());
  announcement->set_hlc(announced_time().word);
  announcement->set_stable_hlc(view.stable.word);
  announcement->set_requested_stable_hlc(vnode.stable.pending_request().word);
  announcement->set_fenced(view.fenced);
  announcement->set_complete(view.complete);
  announcement->set_wants_reply(request_reply);
  announcement->set_catch_up(catch_up);
  for (const auto& [node, latest] : view.fence.rows()) to_pb(latest, announcement->add_fence());
  to_pb(view.contexts, announcement->mutable_contexts());
  to_pb(view.sealed, announcement->mutable_sealed());
  for (const NodeNumber other : to) send(other, message);
  if (to.size() == vnode.roles.others.size()) vnode.announced.record_broadcast(view.content_hash);
}

void Announcements::announce_if_urgent() {
  if (!vnode.announced.is_urgent() || vnode.is_erased() || vnode.sole_owner() ||
      vnode.has_pending_results())
    return;
  if (!vnode.durable.has_batch) {
    open_group();
    return;
  }
  if (turn.env.buggify(VnodeSite::kAnnouncesLater)) return;
  vnode.announced.clear_urgent();
  announce(vnode.roles.others, true);
}

void Announcements::continue_catch_up() {
  if (const NodeNumber source = CatchUp(*this).advance()) announce({&source, 1}, false, true);
}

void Announcements::tick() {
  vnode.announced.begin_interval();
  const bool fenced = vnode.status.fenced;
  if (!fenced ||
      !vnode.announced.is_last_broadcast(vnode.own_view(turn.configuration).content_hash) ||
      turn.env.buggify(VnodeSite::kAnnouncesAgain)) {
    announce(vnode.roles.others, !fenced || turn.env.buggify(VnodeSite::kAnnouncementWantsReply));
  }
}

void Announcements::announce_to_all() {
  if (vnode.is_erased() || vnode.sole_owner()) return;
  announce(vnode.roles.others, true);
}

void Announcements::receive(const pb::PeerMessage& message, const crdt::ReplicaId& from) {
  const pb::Announcement& announcement = message.announcement();
  PeerView view;
  view.replica = from;
  view.epoch = message.epoch();
  view.pv = message.pv();
  view.fenced = announcement.fenced();
  view.complete = announcement.complete();
  view.clock = clock_from_pb(announcement.clock());
  view.hlc = Hlc{announcement.hlc()};
  view.stable = Hlc{announcement.stable_hlc()};
  view.contexts = vector_from_pb(announcement.contexts());
  view.sealed = vector_from_pb(announcement.sealed());
  for (const pb::ReplicaId& latest : announcement.fence()) view.fence.raise(from_pb(latest));
  view.content_hash = announcement_hash(view);
  turn.hlc_upper_bound.request(Hlc{announcement.requested_stable_hlc()});
  if (announcement.wants_reply()) announce({&from.node, 1}, false);
  const PeerView* previous = vnode.peers.find(from.node);
  const bool first = vnode.peers.empty();
  std::vector<crdt::ReplicaId> streaming;
  for (const crdt::VnodeClock::Replica& replica : view.clock.replicas()) {
    if (previous && view.clock.highest_of(replica.id) > previous->clock.highest_of(replica.id))
      streaming.push_back(replica.id);
  }
  if (!vnode.peers.update(view)) return;
  Agreement(*this).merge_fence(view.fence);
  if (!vnode.status.fenced) Handoff(*this).try_activate(view);
  if (announcement.catch_up() && vnode.status.fenced) Gossip(*this).serve(from.node);
  on_peer_update(from.node, first, streaming);
}

void Announcements::on_idle_digest(NodeNumber from, const IdleDigest& digest, uint64_t epoch) {
  if (vnode.corrupt() || vnode.is_erased()) return;
  if (!contains(vnode.roles.others, from)) return;
  turn.hlc_upper_bound.request(digest.requested_stable_time);
  const PeerView* peer = vnode.peers.find(from);
  if (!peer || peer->content_hash != digest.content_hash) {
    // The peer's announcement was lost or is still in flight.
    if (vnode.announced.try_request(from)) announce({&from, 1}, true);
    return;
  }
  if (is_retired(peer->replica, vnode.status.fence, turn.configuration)) return;
  vnode.peers.update_times(from, digest.hlc, digest.stable, epoch);
  on_peer_update(from, false, {});
}

void Announcements::on_peer_update(NodeNumber from, bool first,
                                   const std::vector<crdt::ReplicaId>& streaming) {
  if (!vnode.status.fenced) return;
  ConvergenceProbe& probe = vnode.progress.probe();
  if (probe.dot() && vnode.peers.all_have(*probe.dot(), vnode.peer_context(turn.configuration)))
    probe.end(turn.env.clock.monotonic_us(), turn.metrics.convergence);
  Gossip(*this).repair(from, streaming);
  Agreement(*this).seal();
  CatchUp(*this).maybe_queue(from, first);
  continue_catch_up();
  Agreement(*this).update_stable();
  Handoff(*this).advance();
}

}  // namespace vordb::vnode

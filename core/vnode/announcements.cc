#include "core/vnode/announcements.h"

#include "core/base/assert.h"
#include "core/env/vnode_sites.h"
#include "core/storage/codec.h"
#include "core/vnode/agreement.h"
#include "core/vnode/catch_up.h"
#include "core/vnode/gossip.h"
#include "core/vnode/handover.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

void Announcements::tell(std::span<const NodeNumber> to, bool ask, bool catch_up) {
  if (!vnode.durable.any || vnode.lifecycle.dropped() || vnode.superseded() || vnode.owes_answers())
    return;
  const PeerView view = vnode.own_view(turn.configuration);
  VORDB_ASSERT(vnode.durable.clock.covers(view.clock),
               "an announced clock must contain only durable dots");
  pb::PeerMessage message;
  pb::Announcement* announcement = message.mutable_announcement();
  to_pb(view.clock, announcement->mutable_clock());
  announcement->set_hlc(announced_time().word);
  announcement->set_stable_hlc(view.stable.word);
  announcement->set_awaited_hlc(vnode.stable.awaiting().word);
  announcement->set_fenced(view.fenced);
  announcement->set_complete(view.complete);
  announcement->set_ask(ask);
  announcement->set_catch_up(catch_up);
  for (const auto& [node, latest] : view.fence.rows()) to_pb(latest, announcement->add_fence());
  to_pb(view.contexts, announcement->mutable_contexts());
  to_pb(view.sealed, announcement->mutable_sealed());
  for (const NodeNumber other : to) send(other, message);
  if (to.size() == vnode.roles.others.size()) vnode.announced.told_all(view.content);
}

void Announcements::tell_if_due() {
  if (!vnode.announced.in_a_hurry() || vnode.gone() || vnode.sole_owner() || vnode.owes_answers())
    return;
  if (!vnode.durable.any) {
    open();
    return;
  }
  if (turn.env.buggify(VnodeSite::kAnnouncesLater)) return;
  vnode.announced.told_in_a_hurry();
  tell(vnode.roles.others, true);
}

void Announcements::continue_catch_up() {
  if (const NodeNumber source = CatchUp(*this).advance()) tell({&source, 1}, false, true);
}

void Announcements::tick() {
  vnode.announced.begin_interval();
  const bool fenced = vnode.status.fenced;
  if (!fenced || !vnode.announced.all_know(vnode.own_view(turn.configuration).content) ||
      turn.env.buggify(VnodeSite::kAnnouncesAgain)) {
    tell(vnode.roles.others, !fenced || turn.env.buggify(VnodeSite::kAnnouncementAsks));
  }
}

void Announcements::tell_all() {
  if (vnode.gone() || vnode.sole_owner()) return;
  tell(vnode.roles.others, true);
}

void Announcements::take_in(const pb::PeerMessage& message, const crdt::ReplicaId& from) {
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
  view.content = announced_content(view);
  turn.hlc_upper_bound.want(Hlc{announcement.awaited_hlc()});
  if (announcement.ask()) tell({&from.node, 1}, false);
  const PeerView* known = vnode.peers.find(from.node);
  const bool first = vnode.peers.empty();
  std::vector<crdt::ReplicaId> streaming;
  for (const crdt::VnodeClock::Replica& replica : view.clock.replicas()) {
    if (known && view.clock.highest_of(replica.id) > known->clock.highest_of(replica.id))
      streaming.push_back(replica.id);
  }
  if (!vnode.peers.hear(view)) return;
  Agreement(*this).learn_fence(view.fence);
  if (!vnode.status.fenced) Handover(*this).learn_to_take_part(view);
  if (announcement.catch_up() && vnode.status.fenced) Gossip(*this).serve(from.node);
  heard_from(from.node, first, streaming);
}

void Announcements::on_idle_digest(NodeNumber from, const IdleDigest& word, uint64_t epoch) {
  if (vnode.corrupt() || vnode.gone()) return;
  if (!contains(vnode.roles.others, from)) return;
  turn.hlc_upper_bound.want(word.requested_stable_time);
  const PeerView* peer = vnode.peers.find(from);
  if (!peer || peer->content != word.content) {
    // The peer's announcement was lost or is still in flight.
    if (vnode.announced.ask(from)) tell({&from, 1}, true);
    return;
  }
  if (retired(peer->replica, vnode.status.fence, turn.configuration)) return;
  vnode.peers.hear_times(from, word.hlc, word.stable, epoch);
  heard_from(from, false, {});
}

void Announcements::heard_from(NodeNumber from, bool first,
                               const std::vector<crdt::ReplicaId>& streaming) {
  if (!vnode.status.fenced) return;
  ConvergenceProbe& probe = vnode.progress.probe();
  if (probe.dot() && vnode.peers.all_have(*probe.dot(), vnode.peer_context(turn.configuration)))
    probe.end(turn.env.clock.monotonic_us(), turn.metrics.convergence);
  Gossip(*this).repair(from, streaming);
  Agreement(*this).seal();
  CatchUp(*this).consider(from, first);
  continue_catch_up();
  Agreement(*this).update_stable();
  Handover(*this).note_progress();
}

}  // namespace vordb::vnode

// Gossip: sends what a peer's announced clock lacks.
#include "core/vnode/gossip.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/env/vnode_knobs.h"
#include "core/env/vnode_sites.h"
#include "core/vnode/causal_delta_reader.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using crdt::Dot;

// Sends what the peer's clock lacks. A vnode that is not complete sends nothing: its entries may
// show dots that it has not settled.
void Gossip::begin(NodeNumber to) {
  if (contains(turn.blocked_peers, to)) return;
  const PeerView* peer = vnode.peers.find(to);
  const bool receives = contains(vnode.roles.receivers, to);
  if (!receives || !peer || !peer->fenced || vnode.progress.in_round(to)) return;
  if (!vnode.durable.status.complete) return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (turn.env.buggify(VnodeSite::kGossipsLater)) return;
  if (vnode.progress.under_way(*peer, now_us, patience_us()) &&
      !turn.env.buggify(VnodeSite::kGossipsAgain))
    return;
  const std::optional<Dot> unlogged = vnode.progress.unlogged(*peer);
  if (unlogged && !peer->complete) return ask_to_fetch(to, *unlogged);
  const uint64_t most =
      turn.env.buggify(VnodeSite::kGossipOfOneDot) ? 1 : turn.env.knobs.vnode.gossip_wanted_max;
  const std::optional<Dot> after = vnode.progress.take_skipped(to);
  std::vector<Dot> wanted = missing(*peer, after, true, most);
  const size_t of_others = size_t(std::count_if(wanted.begin(), wanted.end(), [&](const Dot& dot) {
    return dot.replica.node != vnode.self.node;
  }));
  if (of_others > turn.env.knobs.vnode.gossip_large &&
      !vnode.progress.relays(*peer, now_us, relay_patience_us()) &&
      !turn.env.buggify(VnodeSite::kGossipsForOthers))
    wanted = missing(*peer, after, false, most);
  if (wanted.size() + of_others <= turn.env.knobs.vnode.gossip_large) vnode.progress.close(to);
  if (wanted.empty()) return;
  GossipRound round;
  round.to = to;
  round.to_new = !peer->complete;
  if (wanted.size() == most) round.last = wanted.back();
  vnode.progress.begin_round(to);
  CausalDelta causal_delta =
      CausalDelta::of_dots(CausalDeltaReader(*this).begin(), std::move(wanted));
  vnode.tasks.start(CollectTask{round, std::move(causal_delta)});
}

std::vector<Dot> Gossip::missing(const PeerView& peer, const std::optional<Dot>& after,
                                 bool of_others, uint64_t most) const {
  std::vector<Dot> wanted;
  vnode.durable.known().for_each_missing(peer.seen(), [&](const Dot& dot) {
    const bool skipped =
        (after && dot <= *after) || (!of_others && dot.replica.node != vnode.self.node);
    if (!skipped) wanted.push_back(dot);
    return wanted.size() < most;
  });
  return wanted;
}

uint64_t Gossip::patience_us() const {
  return turn.env.knobs.vnode.gossip_patience_intervals * turn.options.sync_interval_ms * 1000;
}

// The owners have different patience, so that one after the other begins to relay.
uint64_t Gossip::relay_patience_us() const {
  const auto& owners = vnode.roles.owners;
  const auto self = std::find(owners.begin(), owners.end(), vnode.self.node);
  return patience_us() * uint64_t(1 + self - owners.begin());
}

void Gossip::end(const GossipRound& round, const CausalDelta& causal_delta, bool complete) {
  vnode.progress.end_round(round.to);
  if (!complete) return;
  // None of the dots that were looked up is in the log: the next round begins after them.
  if (causal_delta.settled().empty() && round.last) vnode.progress.skip(round.to, *round.last);
  if (causal_delta.says_nothing()) return;
  VORDB_ASSERT(vnode.durable.status.complete, "only an owner that is complete sends gossip");
  pb::PeerMessage message;
  add_updates(causal_delta, message.mutable_gossip());
  message.mutable_gossip()->set_unlogged(causal_delta.unlogged().has_value());
  turn.metrics.exchanged.gossip_keys += causal_delta.keys().size();
  turn.metrics.exchanged.gossip_bytes += message.gossip().ByteSizeLong();
  send(round.to, message);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (round.to_new && causal_delta.unlogged()) {
    vnode.progress.sent_for_snapshot(round.to, *causal_delta.unlogged(), now_us);
  } else if (causal_delta.settled().size() >= turn.env.knobs.vnode.gossip_large) {
    vnode.progress.sent(round.to, *causal_delta.settled().rbegin(), now_us);
  }
}

// Tells the peer again to request a snapshot: the first message may have been lost.
void Gossip::ask_to_fetch(NodeNumber to, const Dot& unlogged) {
  pb::PeerMessage message;
  message.mutable_gossip()->set_unlogged(true);
  send(to, message);
  vnode.progress.sent_for_snapshot(to, unlogged, turn.env.clock.monotonic_us());
}

}  // namespace vordb::vnode

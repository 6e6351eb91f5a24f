#include "core/vnode/replication/gossip.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/vnode/replication/causal_delta_reader.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using crdt::Dot;

namespace {

// Unsolicited gossip may use one eighth of the rate limit of requested gossip.
constexpr uint64_t kUnsolicitedRateDivisor = 8;

}  // namespace

void Gossip::maybe_begin_round(NodeNumber to, const std::vector<crdt::ReplicaId>& active_replicas) {
  // Another site would get the same repair from every owner of this one, so it must ask (S9).
  if (!contains(vnode.roles.site_peers, to) || state_.gossip_.in_round(to, /*is_requested=*/true) ||
      turn.env.buggify(VnodeFaultPoint::kDelayGossip))
    return;
  if (!turn.background_limits.gossip_rate.allows(turn.env.clock.monotonic_us())) return;
  begin(to, /*is_requested=*/false, active_replicas);
}

void Gossip::begin_requested_round(NodeNumber to) {
  begin(to, /*is_requested=*/true, /*active_replicas=*/{});
}

// The entries of a vnode without a full copy of the partition (an incomplete one) may contain dots
// that its clock lacks. It only repeats its own lost deltas, for which a new home would wait (H2).
void Gossip::begin(NodeNumber to, bool is_requested,
                   const std::vector<crdt::ReplicaId>& active_replicas,
                   const crdt::VnodeClock* dots) {
  if (contains(turn.blocked_peers, to)) return;
  const PeerView* peer = vnode.peers.find(to);
  const bool receives = contains(vnode.roles.receivers, to);
  if (!receives || !peer || !peer->is_activated || state_.gossip_.in_round(to, is_requested))
    return;
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  // Voids are dots that were lost with a disk, which no owner can send (D9). `omitted` collects the
  // dots that this round does not send.
  const crdt::VnodeClock known = dots ? *dots : vnode.durable.clock_without_voids();
  crdt::VnodeClock omitted = peer->covered_dots();
  for (const crdt::VnodeClock::Replica& replica : known.replicas()) {
    if (!vnode.durable.status.is_complete && replica.id.node != vnode.self.node)
      omitted.join(replica);
  }
  for (const crdt::ReplicaId& replica : active_replicas) {
    const crdt::VnodeClock::Range tail{omitted.highest_of(replica) + 1, known.highest_of(replica)};
    if (tail.first <= tail.last && !turn.env.buggify(VnodeFaultPoint::kGossipInFlightMutations))
      omitted.add(replica, tail);
  }
  if (!is_requested && known.count_missing(omitted) > knobs.catch_up_threshold) return;
  // Omit everything up to the position at which the previous round gave up (see finish()).
  if (const std::optional<Dot> after =
          dots ? std::nullopt : state_.gossip_.take_skip_position(to)) {
    for (const crdt::VnodeClock::Replica& replica : known.replicas()) {
      if (replica.id < after->replica) omitted.join(replica);
    }
    omitted.raise_base(after->replica, after->counter);
  }
  const uint64_t limit =
      turn.env.buggify(VnodeFaultPoint::kSingleMutationGossip) ? 1 : knobs.max_gossip_dots;
  std::vector<Dot> wanted;
  known.for_each_missing(omitted, [&](const Dot& dot) {
    wanted.push_back(dot);
    return wanted.size() < limit;
  });
  if (wanted.empty()) return;
  GossipRound round;
  round.to = to;
  round.is_peer_incomplete = !peer->is_complete;
  round.is_requested = is_requested;
  if (wanted.size() == limit) round.last = wanted.back();
  state_.gossip_.begin_round(to, is_requested);
  CausalDelta causal_delta =
      CausalDelta::from_dots(CausalDeltaReader(*this, state_).begin({&to, 1}), std::move(wanted));
  state_.queued_tasks_.push(CollectTask{round, std::move(causal_delta)});
}

void Gossip::finish(const GossipRound& round, const CausalDelta& causal_delta, bool ok) {
  state_.gossip_.end_round(round.to, round.is_requested);
  if (!ok) return;
  // None of the dots looked up is in the log, so the next round starts after them.
  if (causal_delta.included_dots().empty() && round.last)
    state_.gossip_.skip_through(round.to, *round.last);
  // An incomplete vnode must not offer a snapshot.
  if (causal_delta.empty() ||
      (causal_delta.first_unlogged_dot() && !vnode.durable.status.is_complete))
    return;
  pb::PeerMessage message;
  CausalDeltaReader(*this, state_).add_updates(causal_delta, message.mutable_gossip());
  message.mutable_gossip()->set_unlogged(causal_delta.first_unlogged_dot().has_value());
  const uint64_t bytes = message.gossip().ByteSizeLong();
  if (!round.is_requested) {
    // A few dots per vnode can amount to gigabytes. The peer requests what is not sent here (D18).
    // A discarded round is charged too, which postpones the disk reads of the next one.
    ByteRateLimit& rate = turn.background_limits.gossip_rate;
    const uint64_t now_us = turn.env.clock.monotonic_us();
    const bool is_allowed = rate.allows(now_us);
    rate.charge(bytes * kUnsolicitedRateDivisor, turn.options.handoff_bytes_per_s, now_us);
    if (!is_allowed) return;
  }
  turn.metrics.replication.gossip_keys += causal_delta.keys().size();
  turn.metrics.replication.gossip_bytes += bytes;
  send(round.to, message);
}

}  // namespace vordb::vnode

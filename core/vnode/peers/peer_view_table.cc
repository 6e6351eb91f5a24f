#include "core/vnode/peers/peer_view_table.h"
#include "core/env/shard_knobs.h"

#include <algorithm>
#include <utility>

namespace vordb::vnode {

namespace {

bool covers_site_mutations(const crdt::VnodeClock& clock, const PeerView& view,
                           const Configuration& configuration) {
  return std::ranges::all_of(view.clock.replicas(), [&](const auto& replica) {
    return configuration.site_of(replica.id.node) != configuration.site_of(view.replica.node) ||
           clock.covers(replica);
  });
}

}  // namespace

void PeerViewTable::Arrivals::record(uint64_t now_us, uint64_t delay_us) {
  latest_us = now_us - std::min(delay_us, now_us);
  is_delayed = delay_us >= kMinLagUs;
}

const PeerView* PeerViewTable::find(NodeNumber node) const {
  const auto it = views_.find(node);
  return it == views_.end() ? nullptr : &it->second.latest;
}

bool PeerViewTable::has_site_peer(const Roles& roles) const {
  if (!roles.has_remote_peers()) return !empty();
  return std::ranges::any_of(roles.site_peers, [&](NodeNumber n) { return views_.contains(n); });
}

const PeerView* PeerViewTable::find_covered(NodeNumber node) const {
  const auto it = views_.find(node);
  if (it == views_.end()) return nullptr;
  const Peer& peer = it->second;
  return !peer.is_lagging ? &peer.latest : peer.covered ? &*peer.covered : nullptr;
}

uint64_t PeerViewTable::lag_us(NodeNumber node, uint64_t now_us) const {
  const auto it = views_.find(node);
  if (it == views_.end()) return 0;
  const Arrivals& arrivals = it->second.arrivals;
  if (!it->second.is_lagging)
    return arrivals.is_delayed ? now_us - std::min(now_us, arrivals.latest_us) : 0;
  return now_us < arrivals.lagging_since_us + kMinLagUs
             ? 0
             : now_us - std::min(now_us, arrivals.covered_us != 0 ? arrivals.covered_us
                                                                  : arrivals.lagging_since_us);
}

uint64_t PeerViewTable::site_lag_us(NodeNumber node, const crdt::VnodeClock& durable_clock,
                                    const Configuration& configuration, uint64_t now_us) const {
  const uint64_t total_us = lag_us(node, now_us);
  if (total_us == 0) return 0;
  const Peer& peer = views_.at(node);
  const bool is_covered = covers_site_mutations(durable_clock, peer.latest, configuration);
  if (is_covered && !peer.arrivals.is_delayed) return 0;
  const uint64_t covered_us = is_covered ? peer.arrivals.latest_us : peer.arrivals.site_covered_us;
  return std::min(total_us, now_us - std::min(now_us, covered_us));
}

void PeerViewTable::record_site_coverage(NodeNumber node, const crdt::VnodeClock& durable_clock,
                                         const Configuration& configuration) {
  const auto it = views_.find(node);
  if (it != views_.end() && it->second.is_lagging &&
      covers_site_mutations(durable_clock, it->second.latest, configuration))
    it->second.arrivals.site_covered_us = it->second.arrivals.latest_us;
}

bool PeerViewTable::has_ever_covered(NodeNumber node) const {
  const auto it = views_.find(node);
  return it != views_.end() && (!it->second.is_lagging || it->second.arrivals.covered_us != 0);
}

uint64_t PeerViewTable::last_arrival_us(NodeNumber node) const {
  const auto it = views_.find(node);
  return it == views_.end() ? 0 : it->second.arrivals.latest_us;
}

bool PeerViewTable::update(const PeerView& view, const crdt::VnodeClock& durable_clock,
                           uint64_t now_us, uint64_t delay_us, bool follows_silence) {
  Peer& peer = views_[view.replica.node];
  if (peer.latest.replica == view.replica && view.hlc < peer.latest.hlc) return false;
  const bool is_lagging = !durable_clock.covers(view.clock);
  if (!is_lagging || peer.latest.replica != view.replica) {
    // An earlier generation may have announced mutations that were lost with its disk.
    peer.awaited.reset();
    peer.covered.reset();
  } else if (!peer.is_lagging) {
    peer.covered = std::move(peer.latest);
  } else if (!peer.awaited || peer.awaited->partition_version != peer.latest.partition_version) {
    peer.awaited = std::move(peer.latest);
    peer.arrivals.awaited_us = peer.arrivals.latest_us;
  }
  if (!peer.is_lagging) {
    peer.arrivals.lagging_since_us = now_us - std::min(delay_us, now_us);
    peer.arrivals.covered_us = peer.arrivals.latest_us;
    // The missing mutations may be as old as the silence, rather than still in flight.
    if (follows_silence) peer.arrivals.lagging_since_us = peer.arrivals.latest_us;
  }
  lagging_count_ = lagging_count_ + is_lagging - peer.is_lagging;
  peer.is_lagging = is_lagging;
  peer.latest = view;
  peer.arrivals.record(now_us, delay_us);
  return true;
}

void PeerViewTable::update_coverage(const crdt::VnodeClock& durable_clock) {
  for (auto& [node, peer] : views_) {
    if (!peer.is_lagging) continue;
    if (durable_clock.covers(peer.latest.clock)) {
      peer.is_lagging = false;
      --lagging_count_;
      peer.awaited.reset();
      peer.covered.reset();
    } else if (peer.awaited && durable_clock.covers(peer.awaited->clock)) {
      peer.covered = std::exchange(peer.awaited, std::nullopt);
      peer.arrivals.covered_us = peer.arrivals.awaited_us;
    }
  }
}

void PeerViewTable::update_times(NodeNumber node, Hlc hlc, Hlc stable, uint64_t epoch,
                                 uint64_t now_us, uint64_t delay_us) {
  views_.at(node).arrivals.record(now_us, delay_us);
  PeerView& known = views_.at(node).latest;
  known.hlc = std::max(known.hlc, hlc);
  known.stable_time = std::max(known.stable_time, stable);
  known.epoch = std::max(known.epoch, epoch);
}

void PeerViewTable::retain_peers(const std::vector<NodeNumber>& nodes) {
  std::erase_if(views_, [&](const auto& view) { return !contains(nodes, view.first); });
  lagging_count_ = 0;
  for (const auto& [node, peer] : views_) lagging_count_ += peer.is_lagging;
}

bool PeerViewTable::is_current(const PeerView& view, const PeerContext& context) {
  return view.is_activated && view.partition_version == context.roles.partition_version &&
         !is_retired(view.replica, context.fence, context.configuration);
}

const PeerView* PeerViewTable::find_current(NodeNumber node, const PeerContext& context) const {
  const PeerView* view = find(node);
  return view && is_current(*view, context) ? view : nullptr;
}

bool PeerViewTable::all_have_dot(const crdt::Dot& dot, std::span<const NodeNumber> nodes,
                                 const PeerContext& context) const {
  return std::ranges::all_of(nodes, [&](NodeNumber node) {
    const PeerView* view = find_current(node, context);
    return view && view->covers(dot);
  });
}

crdt::VersionVector PeerViewTable::acknowledged_base(const crdt::VersionVector& base,
                                                     std::span<const NodeNumber> nodes,
                                                     const PeerContext& context) const {
  crdt::VersionVector common;
  for (auto [replica, counter] : base.components()) {
    for (const NodeNumber node : nodes) {
      const PeerView* view = find_current(node, context);
      if (!view) return {};
      counter = std::min(counter, view->covered_base(replica));
    }
    common.raise(replica, counter);
  }
  return common;
}

std::optional<std::vector<const PeerView*>> PeerViewTable::agreeing(
    const PeerView* (PeerViewTable::*select)(NodeNumber) const, const PeerContext& context) const {
  std::vector<const PeerView*> views;
  for (const NodeNumber node : context.roles.peers) {
    const PeerView* view = (this->*select)(node);
    // A peer that has not seen the latest removal may still wait for the removed owner.
    if (!view || !is_current(*view, context) || view->epoch < context.configuration.removed_epoch ||
        !context.fence.agrees_with(view->fence, context.configuration)) {
      return std::nullopt;
    }
    views.push_back(view);
  }
  return views;
}

bool is_silent(uint64_t last_arrival_us, uint64_t now_us, uint64_t sync_interval_ms) {
  return now_us > last_arrival_us + max_silence_ms(sync_interval_ms) * 1000;
}

}  // namespace vordb::vnode

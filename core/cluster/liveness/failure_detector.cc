#include "core/cluster/liveness/failure_detector.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/cluster/config/acceptors.h"
#include "core/cluster/config/quorum.h"

namespace vordb::cluster {

void FailureDetector::start(uint64_t now_us) {
  if (started_us_ == 0) started_us_ = std::max<uint64_t>(now_us, 1);
}

void FailureDetector::reset(uint64_t now_us) {
  const uint64_t due_us = next_heartbeat_us_;
  *this = {};
  start(now_us);
  next_heartbeat_us_ = due_us;
}

bool FailureDetector::is_past_grace_period(uint64_t now_us, const Timeouts& timeouts) const {
  return started_us_ != 0 && now_us > std::max(started_us_, resumed_us_) + timeouts.unresponsive_us;
}

bool FailureDetector::try_begin_heartbeat_round(uint64_t now_us, const Timeouts& timeouts) {
  if (now_us < next_heartbeat_us_) return false;
  next_heartbeat_us_ = now_us + timeouts.heartbeat_us;
  return true;
}

void FailureDetector::record_message(NodeNumber from, uint64_t epoch, bool is_verified,
                                     uint64_t now_us) {
  Peer& peer = peers_[from];
  if (is_verified) peer.last_message_us = now_us;
  peer.epoch = std::max(peer.epoch, epoch);
}

bool FailureDetector::is_reachable(NodeNumber node, uint64_t now_us,
                                   const Timeouts& timeouts) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.last_message_us != 0 &&
         now_us <= peer->second.last_message_us + timeouts.unresponsive_us;
}

bool FailureDetector::was_seen_recently(NodeNumber node, uint64_t now_us,
                                        const Timeouts& timeouts) const {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return false;
  const uint64_t last_us = std::max(peer->second.last_message_us, peer->second.rejected_process_us);
  return last_us != 0 && now_us < last_us + timeouts.wait_us;
}

bool FailureDetector::is_reached_by_peer(const Configuration& current, NodeNumber node,
                                         uint64_t now_us, const Timeouts& timeouts) const {
  return std::any_of(peers_.begin(), peers_.end(), [&](const auto& peer) {
    return peer.first != node && current.is_member(peer.first) &&
           is_reachable(peer.first, now_us, timeouts) &&
           !contains(peer.second.health.unresponsive_nodes, node);
  });
}

FailureDetector::Liveness FailureDetector::liveness(const Configuration& current, NodeNumber self,
                                                    uint64_t since_us, uint64_t now_us,
                                                    const Timeouts& timeouts) const {
  // An earlier message may have been in flight when its sender stopped.
  const uint64_t fresh_us = since_us + timeouts.heartbeat_us / 2;
  // A member that has just started, or all members if this node was paused, need time to be heard.
  const bool has_listened = now_us >= since_us + 2 * timeouts.heartbeat_us;
  Liveness result{{self}};
  for (const Member& m : current.members) {
    if (m.node == self || m.status == MemberStatus::kRemoved) continue;
    const auto peer = peers_.find(m.node);
    const bool is_heard = peer != peers_.end() && peer->second.last_message_us >= fresh_us;
    const bool is_live = is_heard || !is_unresponsive(m.node, now_us, timeouts) ||
                         is_reached_by_peer(current, m.node, now_us, timeouts);
    if (is_live) result.live_nodes.push_back(m.node);
    if (!is_heard && (is_live || !has_listened)) result.is_conclusive = false;
  }
  return result;
}

uint64_t FailureDetector::epoch_of(NodeNumber node) const {
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? 0 : peer->second.epoch;
}

bool FailureDetector::is_stored_by_majority(const Configuration& current, NodeNumber self) const {
  const std::vector<NodeNumber> voters = acceptors(current);
  const auto stored = std::count_if(voters.begin(), voters.end(), [&](NodeNumber node) {
    return node == self || epoch_of(node) >= current.epoch;
  });
  return is_majority(size_t(stored), voters.size());
}

bool FailureDetector::try_acquire_update_permit(NodeNumber to, uint64_t now_us,
                                                uint64_t interval_us) {
  Peer& peer = peers_[to];
  if (peer.last_update_us != 0 && now_us < peer.last_update_us + interval_us) return false;
  peer.last_update_us = std::max<uint64_t>(now_us, 1);
  return true;
}

const HealthReport& FailureDetector::health_of(NodeNumber node) const {
  static const HealthReport kUnknown;
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? kUnknown : peer->second.health;
}

// Queueing only raises a sample, so a lower one is always better. Small changes are ignored,
// because each one is sent to all shards.
void FailureDetector::record_clock_offset(NodeNumber node, uint64_t start_id, uint64_t offset_us,
                                          bool is_prompt) {
  constexpr int64_t kToleranceUs = 100'000;
  Peer& peer = peers_[node];
  const auto change_us = int64_t(offset_us - peer.clock_offset_us);
  if (std::exchange(peer.clock_start_id, start_id) != start_id || change_us < -kToleranceUs ||
      (is_prompt && change_us > kToleranceUs))
    peer.clock_offset_us = offset_us;
}

bool FailureDetector::update_suspects(const Configuration& current, NodeNumber self,
                                      const HealthReport& own, bool is_starting) {
  PeerHealth health;
  health.offline_nodes = own.offline_nodes;
  for (const Member& m : current.members) {
    if (m.status == MemberStatus::kRemoved) continue;
    const HealthReport& report = m.node == self ? own : peers_[m.node].health;
    if (report.is_disk_full) health.full_nodes.push_back(m.node);
    if (m.node == self) continue;
    const bool is_unresponsive = contains(own.unresponsive_nodes, m.node);
    const bool drops_data = report.disk_stalled || report.is_quarantined;
    const bool is_deaf = !is_starting && contains(report.unresponsive_nodes, self);
    const bool is_blocked = !is_unresponsive && (drops_data || is_deaf);
    if (is_blocked) health.blocked_nodes.push_back(m.node);
    if (is_unresponsive || is_blocked || m.status == MemberStatus::kDown)
      health.suspected_nodes.push_back(m.node);
    if (!is_unresponsive && (report.is_slow || report.is_stopping))
      health.slow_nodes.push_back(m.node);
    for (const NodeNumber other : report.unresponsive_nodes)
      health.broken_links.emplace_back(std::minmax(m.node, other));
    const bool is_in_site = m.site == current.member(self)->site;
    if (is_in_site && m.zone != current.member(self)->zone)
      health.other_zone_nodes.push_back(m.node);
    if (peers_[m.node].clock_start_id != 0)
      health.clock_offsets.push_back({m.node, peers_[m.node].clock_offset_us});
    if (const uint64_t time_us = peers_[m.node].round_trip.estimate_us(); time_us != 0) {
      health.round_trips.push_back({m.node, time_us});
      if (is_in_site) health.site_round_trip_us = std::max(health.site_round_trip_us, time_us);
    }
  }
  std::erase_if(health.broken_links, [&](const PeerHealth::Link& link) {
    return health.is_suspected(link.first) || health.is_suspected(link.second);
  });
  sort_unique(health.broken_links);
  if (health == peer_health_) return false;
  peer_health_ = std::move(health);
  return true;
}

void FailureDetector::check() const {
  VORDB_ASSERT(started_us_ != 0 || next_heartbeat_us_ == 0,
               "heartbeats were scheduled before the failure detector started");
  VORDB_ASSERT(std::is_sorted(suspected_nodes().begin(), suspected_nodes().end()),
               "the suspected members are not sorted");
}

}  // namespace vordb::cluster

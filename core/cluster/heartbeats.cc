#include "core/cluster/heartbeats.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/cluster/chain.h"
#include "core/cluster/quorum.h"

namespace vordb::cluster {

void Heartbeats::begin(uint64_t now_us) {
  if (started_us_ == 0) started_us_ = std::max<uint64_t>(now_us, 1);
}

void Heartbeats::begin_anew(uint64_t now_us) {
  const uint64_t due_us = due_us_;
  *this = {};
  begin(now_us);
  due_us_ = due_us;
}

bool Heartbeats::is_past_start(uint64_t now_us, const Patience& patience) const {
  return started_us_ != 0 && now_us > started_us_ + patience.silence_us;
}

bool Heartbeats::is_due(uint64_t now_us, const Patience& patience) {
  if (now_us < due_us_) return false;
  due_us_ = now_us + patience.heartbeat_us;
  return true;
}

void Heartbeats::heard(NodeNumber from, uint64_t epoch, bool counts, uint64_t now_us) {
  Peer& peer = peers_[from];
  if (counts) peer.heard_us = now_us;
  peer.epoch = std::max(peer.epoch, epoch);
}

bool Heartbeats::hears(NodeNumber node, uint64_t now_us, const Patience& patience) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.heard_us != 0 &&
         now_us <= peer->second.heard_us + patience.silence_us;
}

bool Heartbeats::was_there_lately(NodeNumber node, uint64_t now_us,
                                  const Patience& patience) const {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return false;
  const uint64_t last_us = std::max(peer->second.heard_us, peer->second.rival_us);
  return last_us != 0 && now_us < last_us + patience.patience_us;
}

uint64_t Heartbeats::epoch_of(NodeNumber node) const {
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? 0 : peer->second.epoch;
}

bool Heartbeats::majority_holds(const Configuration& current, NodeNumber self) const {
  const std::vector<NodeNumber> deciders = acceptors(current);
  const auto holds = std::count_if(deciders.begin(), deciders.end(), [&](NodeNumber node) {
    return node == self || epoch_of(node) >= current.epoch;
  });
  return is_majority(size_t(holds), deciders.size());
}

bool Heartbeats::may_send_news(NodeNumber to, uint64_t now_us, uint64_t interval_us) {
  Peer& peer = peers_[to];
  if (peer.news_us != 0 && now_us < peer.news_us + interval_us) return false;
  peer.news_us = std::max<uint64_t>(now_us, 1);
  return true;
}

bool Heartbeats::update_suspects(const Configuration& current, NodeNumber self,
                                 const std::vector<NodeNumber>& silent) {
  PeersSuspected found;
  for (const Member& m : current.members) {
    if (m.node == self || m.status == MemberStatus::kRemoved) continue;
    const HealthReport& report = peers_[m.node].health;
    const bool is_silent = contains(silent, m.node);
    const bool drops_data = report.disk_stalled || report.quarantined;
    const bool is_blocked = !is_silent && (drops_data || contains(report.silent, self));
    if (is_blocked) found.blocked.push_back(m.node);
    if (is_silent || is_blocked || m.status == MemberStatus::kDown) found.nodes.push_back(m.node);
    if (!is_silent && report.slow) found.slow.push_back(m.node);
    for (const NodeNumber other : report.silent)
      found.broken_links.emplace_back(std::minmax(m.node, other));
  }
  std::erase_if(found.broken_links, [&](const PeersSuspected::Link& link) {
    return found.is_suspected(link.first) || found.is_suspected(link.second);
  });
  sort_unique(found.broken_links);
  if (found == suspected_) return false;
  suspected_ = std::move(found);
  return true;
}

void Heartbeats::check() const {
  VORDB_ASSERT(started_us_ != 0 || due_us_ == 0, "heartbeats were scheduled before the start");
  VORDB_ASSERT(std::is_sorted(suspected().begin(), suspected().end()),
               "the suspected members are not sorted");
}

}  // namespace vordb::cluster

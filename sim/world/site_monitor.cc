#include "sim/world/site_monitor.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vordb::sim {

SiteMonitor::SiteMonitor(const Scenario& scenario) : scenario_(scenario) {
  uint64_t round_trip_ms = 0;
  for (const WanLink& link : scenario.sites.links)
    round_trip_ms = std::max(round_trip_ms, link.round_trip_ms);
  // The stable time needs a few rounds of announcements, and an idle vnode starts them on demand.
  max_stable_lag_ms_ = 1000 + 6 * (scenario.node.sync_interval_ms + round_trip_ms);
}

void SiteMonitor::record_response(uint32_t machine, uint32_t bucket, bool is_write,
                                  uint64_t latency_us) {
  SiteStats::Latency& latency = stats_.latency[{site_of(machine), bucket}];
  (is_write ? latency.writes : latency.reads).add(latency_us);
}

void SiteMonitor::record_segment(uint32_t from, uint32_t to, uint64_t bytes, uint64_t delay_us) {
  if (site_of(from) == site_of(to)) return;
  SiteStats::Link& link = stats_.links[{site_of(from), site_of(to)}];
  link.bytes += bytes;
  link.delay.add(delay_us);
}

void SiteMonitor::record_lag(uint32_t machine, const Shard& shard, const ShardStats& stats) {
  for (const auto& [node, peer] : stats.peers) {
    const Member* member = shard.configuration()->member(node);
    const auto source = parse_node_name(member ? member->node_id : "",
                                        scenario_.nodes.count + scenario_.nodes.spare_count);
    if (!source || site_of(*source) == site_of(machine)) continue;
    uint64_t& max_lag_ms = stats_.links[{site_of(*source), site_of(machine)}].max_lag_ms;
    max_lag_ms = std::max(max_lag_ms, peer.lag_ms);
  }
}

void SiteMonitor::poll(FaultHost& host, uint64_t now_us, uint64_t load_us, uint64_t healthy_us,
                       Findings& findings) {
  stats_.load_us = load_us;
  if (host.links().is_wan_congested()) last_saturated_us_ = now_us;
  const bool must_advance =
      std::min({load_us, healthy_us, now_us - last_saturated_us_}) > max_stable_lag_ms_ * 1000;
  findings.record_check(Property::kStableTimeAdvances, must_advance);
  for (const uint32_t machine : host.machines_in_service()) {
    const SimNode& node = host.machine(machine);
    uint64_t lag_ms = 0;
    for (const Shard& shard : node.shards()) {
      const ShardStats stats = shard.stats(node.time().wall_ms());
      record_lag(machine, shard, stats);
      lag_ms = std::max(lag_ms, stats.stable_lag_ms);
    }
    // The first write to an idle vnode reveals its old stable time until the next announcements.
    if (lag_ms <= max_stable_lag_ms_) last_current_us_[machine] = now_us;
    if (!must_advance || now_us - last_current_us_[machine] <= max_stable_lag_ms_ * 1000) continue;
    findings.record_violation(Property::kStableTimeAdvances,
                              absl::StrCat("the stable time of n", machine, " is ", lag_ms,
                                           " ms in the past, although nothing has failed for ",
                                           healthy_us / 1000, " ms"));
  }
}

}  // namespace vordb::sim

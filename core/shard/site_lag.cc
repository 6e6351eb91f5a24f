#include "core/shard/site_lag.h"

#include <algorithm>

namespace vordb {

std::vector<SiteLag> site_lags(const Configuration& configuration, NodeNumber self,
                               const ShardStats& first,
                               const std::map<NodeNumber, PeerStats>& peers) {
  std::vector<SiteLag> lags;
  for (SiteId site = 0; site < SiteId(configuration.sites.size()); ++site) {
    if (site == configuration.site_of(self)) continue;
    SiteLag lag{configuration.sites[site]};
    uint64_t silence_ms = UINT64_MAX;
    uint64_t last_lag_ms = 0;  // behind the member that has sent the site's last message
    for (const NodeNumber node : configuration.site_members(site)) {
      const auto seen = first.peers.find(node);
      if (seen == first.peers.end()) continue;
      const auto peer = peers.find(node);
      const uint64_t lag_ms = peer == peers.end() ? 0 : peer->second.lag_ms;
      if (seen->second.silence_ms < silence_ms) {
        silence_ms = seen->second.silence_ms;
        last_lag_ms = lag_ms;
      }
      // The other members of the site have the writes of one that has failed.
      if (contains(first.unresponsive_members, node)) continue;
      if (!lag.is_reachable || seen->second.round_trip_us < lag.round_trip_us)
        lag.round_trip_us = seen->second.round_trip_us;
      lag.is_reachable = true;
      lag.reverse_lag_ms = std::max(lag.reverse_lag_ms, seen->second.reverse_lag_ms);
      lag.lag_ms = std::max(lag.lag_ms, lag_ms);
    }
    if (silence_ms == UINT64_MAX) continue;
    // A saturated link often falls silent when the node is already far behind.
    if (!lag.is_reachable) lag.lag_ms = std::max(silence_ms, last_lag_ms);
    lags.push_back(std::move(lag));
  }
  return lags;
}

const SiteLag* find_excessive_lag(const std::vector<SiteLag>& lags, uint64_t max_lag_ms) {
  const auto is_ahead = [&](const SiteLag& other) {
    return other.is_reachable && other.lag_ms > max_lag_ms;
  };
  const auto ahead = size_t(std::ranges::count_if(lags, is_ahead));
  // Of two sites that are behind each other, neither is the better one.
  const bool is_excessive =
      lags.size() == 1 ? ahead == 1 && lags[0].reverse_lag_ms <= max_lag_ms : ahead >= 2;
  return is_excessive ? &*std::ranges::find_if(lags, is_ahead) : nullptr;
}

}  // namespace vordb

// How far a node is behind each of the other sites (S10 in docs/internals/sites.md).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/shard/shard_stats.h"

namespace vordb {

struct SiteLag {
  std::string site;
  bool is_reachable = false;  // some member of the site sends messages
  // The node has all writes that the site had this long ago; 0: it keeps up. For an unreachable
  // site, this is at least the time since its last message.
  uint64_t lag_ms = 0;
  uint64_t round_trip_us = 0;   // the shortest one; 0 if it is unknown or below 10 ms
  uint64_t reverse_lag_ms = 0;  // how far the site is behind this node
};

// `first` holds the statistics of shard 0, and `peers` the highest lag of any shard.
std::vector<SiteLag> site_lags(const Configuration& configuration, NodeNumber self,
                               const ShardStats& first,
                               const std::map<NodeNumber, PeerStats>& peers);

// Returns a site that the node is more than `max_lag_ms` behind, if clients should therefore use
// another site; otherwise null. One site that is slow or unreachable must not take all the others
// out of service.
const SiteLag* find_excessive_lag(const std::vector<SiteLag>& lags, uint64_t max_lag_ms);

}  // namespace vordb

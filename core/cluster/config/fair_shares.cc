#include "core/cluster/config/fair_shares.h"

#include <algorithm>

namespace vordb::cluster {

namespace {

struct Zone {
  uint64_t members = 0;
  uint64_t min_replicas = 0;
  uint64_t max_replicas = 0;
  uint64_t replicas = 0;
  bool fixed = false;
};

// Distributes replicas in proportion to zone size. A zone whose proportional share violates its
// bounds is fixed at the bound, and the remainder is redistributed among the other zones.
void distribute_replicas(std::vector<Zone>& zones, uint64_t replicas) {
  for (;;) {
    uint64_t members = 0;
    for (const Zone& zone : zones) members += zone.fixed ? 0 : zone.members;
    if (members == 0) return;
    uint64_t above = 0;  // total violation of the upper bounds
    uint64_t below = 0;
    for (const Zone& zone : zones) {
      if (zone.fixed) continue;
      const uint64_t proportional = replicas * zone.members / members;
      if (proportional > zone.max_replicas) above += proportional - zone.max_replicas;
      if (proportional < zone.min_replicas) below += zone.min_replicas - proportional;
    }
    const uint64_t remaining = replicas;
    bool any_fixed = false;
    for (Zone& zone : zones) {
      if (zone.fixed) continue;
      const uint64_t proportional = remaining * zone.members / members;
      const bool at_max = above >= below && proportional > zone.max_replicas;
      const bool at_min = above < below && proportional < zone.min_replicas;
      zone.replicas = at_max ? zone.max_replicas : at_min ? zone.min_replicas : proportional;
      if (!at_max && !at_min) continue;
      zone.fixed = any_fixed = true;
      replicas -= zone.replicas;
    }
    if (!any_fixed) return;
  }
}

}  // namespace

std::vector<uint64_t> fair_shares(const std::vector<size_t>& zones, size_t zone_count, size_t width,
                                  size_t partitions) {
  std::vector<Zone> by_zone(zone_count);
  for (const size_t zone : zones) ++by_zone[zone].members;
  const uint64_t one_per_partition = uint64_t{partitions} * kShareUnit;
  for (Zone& zone : by_zone) {
    zone.min_replicas = zone_count <= width ? one_per_partition : 0;
    zone.max_replicas = zone_count >= width ? one_per_partition : one_per_partition * zone.members;
  }
  distribute_replicas(by_zone, one_per_partition * width);
  std::vector<uint64_t> shares;
  shares.reserve(zones.size());
  for (const size_t zone : zones) shares.push_back(by_zone[zone].replicas / by_zone[zone].members);
  return shares;
}

bool within_share(uint64_t load, uint64_t share, uint64_t unit) {
  return load >= share * 85 / (unit * 100) && load <= (share * 115 + unit * 100 - 1) / (unit * 100);
}

}  // namespace vordb::cluster

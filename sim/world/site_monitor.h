// Observes a cluster with several sites during the load. It measures client latency, replication
// lag and traffic, and checks that garbage collection advances (S10 in docs/internals/sites.md).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/checkers/findings.h"
#include "sim/machine/fault_host.h"
#include "sim/scenario/scenario.h"
#include "sim/workload/loads/call_stats.h"

namespace vordb::sim {

struct SiteStats {
  struct Latency {
    DurationSamples writes;
    DurationSamples reads;
  };
  struct Link {
    uint64_t bytes = 0;       // before compression
    DurationSamples delay;    // from sending a data message until its arrival
    uint64_t max_lag_ms = 0;  // the highest PeerStats::lag_ms at the target
  };
  // Of successful requests, by site and bucket.
  std::map<std::pair<uint32_t, uint32_t>, Latency> latency;
  std::map<std::pair<uint32_t, uint32_t>, Link> links;  // by source and target
  uint64_t load_us = 0;
};

class SiteMonitor {
 public:
  // `scenario` must outlive the object.
  explicit SiteMonitor(const Scenario& scenario);

  void record_response(uint32_t machine, uint32_t bucket, bool is_write, uint64_t latency_us);
  void record_segment(uint32_t from, uint32_t to, uint64_t bytes, uint64_t delay_us);
  // Call periodically. `healthy_us` is the time since the last fault or membership change.
  void poll(FaultHost& host, uint64_t now_us, uint64_t load_us, uint64_t healthy_us,
            Findings& findings);

  const SiteStats& stats() const { return stats_; }

 private:
  uint32_t site_of(uint32_t machine) const {
    return machine % uint32_t(scenario_.sites.names.size());
  }
  void record_lag(uint32_t machine, const Shard& shard, const ShardStats& stats);

  const Scenario& scenario_;
  uint64_t max_stable_lag_ms_ = 0;
  std::map<uint32_t, uint64_t> last_current_us_;  // by machine: when its lag was within the limit
  uint64_t last_saturated_us_ = 0;  // the last poll at which a link between sites was congested
  SiteStats stats_;
};

}  // namespace vordb::sim

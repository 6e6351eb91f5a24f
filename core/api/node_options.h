// The configuration options of one node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "core/api/consistency.h"
#include "core/api/features.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/tick.h"

namespace vordb {

// The operator's settings that node logic uses. See docs/reference/configuration.md.
struct NodeOptions {
  std::string node_id = "node1";
  std::string address;  // host:port at which peers reach the node
  std::string site = kDefaultSite;
  std::string zone;
  Features features;                    // supported by the binary, sorted
  std::vector<std::string> seed_nodes;  // first start only: the node joins through one of these
  // First start only, as an alternative to seeds: the members, including this node, that bootstrap
  // a new cluster together (C28).
  std::vector<std::string> initial_members;
  uint32_t ring_size = 256;  // partitions; fixed when the cluster is created
  uint16_t column_families = 16;
  uint16_t shards = 1;
  uint8_t replication_n = 3;
  BucketQuorums default_quorums = kDefaultConsistency.quorums;
  uint64_t default_ttl_seconds = 0;
  uint64_t write_quorum_timeout_ms = 5000;
  uint64_t read_quorum_timeout_ms = 3000;
  uint32_t max_requests_in_flight = 512;  // per shard; further requests wait for admission
  // Per-node byte limit on large values in flight between nodes: 1/4 of a peer link's send queue.
  uint64_t max_bytes_in_flight = 16ull << 20;
  uint64_t sync_interval_ms = 1000;
  uint64_t ring_gossip_interval_ms = 5000;
  uint64_t ttl_sweep_interval_ms = 60000;
  uint64_t scrub_interval_ms = 86'400'000;   // between replica comparisons; 0: on request only
  uint64_t handoff_bytes_per_s = 32u << 20;  // 0: unlimited
  uint64_t max_clock_drift_ms = 5000;
  uint64_t cache_bytes = 256ull << 20;     // key cache size per shard
  uint64_t max_reply_bytes = 16ull << 20;  // larger replies are rejected with a hint to paginate
  // How long a node that creates a cluster first listens for members that expect it (C37).
  uint64_t first_start_wait_ms = 0;
  bool durability_buffered = false;  // acknowledge writes before they are synced
  // How far one node's timestamps may be ahead of another's (C35). Two clocks that are each within
  // the allowed drift differ by twice as much, and a stored bound leads by up to a second (D2).
  static uint64_t hlc_tolerance_ms(uint64_t drift_ms) { return 2 * drift_ms + 1000; }
  // The interval between two heartbeats to each other member.
  uint64_t heartbeat_us() const { return ring_gossip_interval_ms * 1000 / 5; }
  // No read or write waits for a quorum for longer than this.
  uint64_t max_quorum_timeout_us() const {
    return 1000 * std::max(read_quorum_timeout_ms, write_quorum_timeout_ms);
  }
  // The shorter of the two timeouts. A wait that serves both reads and writes must fit into it.
  uint64_t min_quorum_timeout_us() const {
    return 1000 * std::min(read_quorum_timeout_ms, write_quorum_timeout_ms);
  }
  // A node that has not run for this long may have been suspected.
  uint64_t pause_us() const { return 3 * std::max(heartbeat_us(), kTickMs * 1000); }
  VORDB_FIELDS(NodeOptions, node_id, address, site, zone, features, seed_nodes, initial_members,
               ring_size, column_families, shards, replication_n, default_quorums,
               default_ttl_seconds, write_quorum_timeout_ms, read_quorum_timeout_ms,
               max_requests_in_flight, max_bytes_in_flight, sync_interval_ms,
               ring_gossip_interval_ms, ttl_sweep_interval_ms, scrub_interval_ms,
               handoff_bytes_per_s, max_clock_drift_ms, cache_bytes, max_reply_bytes,
               first_start_wait_ms, durability_buffered)
};

}  // namespace vordb

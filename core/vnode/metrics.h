// Cumulative metrics of one shard's vnodes since the node started. They do not affect behavior, so
// the simulator's state hashes exclude them.
#pragma once

#include <cstdint>

#include "core/base/fields.h"
#include "core/base/lag_histogram.h"

namespace vordb::vnode {

struct ReplicationStats {
  uint64_t received_bytes = 0;      // snapshots only
  uint64_t sent_bytes = 0;          // snapshots only
  uint64_t received_entries = 0;    // snapshots only
  uint64_t received_snapshots = 0;  // completed transfers
  uint64_t delta_messages = 0;      // sent
  uint64_t delta_keys = 0;
  uint64_t delta_bytes = 0;
  uint64_t gossip_keys = 0;  // sent by anti-entropy
  uint64_t gossip_bytes = 0;
  VORDB_FIELDS(ReplicationStats, received_bytes, sent_bytes, received_entries, received_snapshots,
               delta_messages, delta_keys, delta_bytes, gossip_keys, gossip_bytes)
};

// Results of comparing entry hashes with other owners.
struct ScrubStats {
  uint64_t matched_ranges = 0;
  uint64_t matched_entries = 0;
  uint64_t differences = 0;    // confirmed mismatches
  uint64_t skipped_peers = 0;  // after too many timeouts or vnode clock mismatches
  VORDB_FIELDS(ScrubStats, matched_ranges, matched_entries, differences, skipped_peers)
};

struct VnodeMetrics {
  ReplicationStats replication;
  ScrubStats scrub;
  uint64_t keys_purged = 0;
  LagHistogram convergence;  // time until all owners had a mutation
  void add_to(Fingerprint&) const {}
  VORDB_FIELDS(VnodeMetrics, replication, scrub, keys_purged, convergence)
};

}  // namespace vordb::vnode

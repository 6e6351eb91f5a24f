// Cumulative metrics of one shard's vnodes since the node started. They do not affect behavior, so
// the simulator's state hashes exclude them.
#pragma once

#include <cstdint>

#include "core/base/fields.h"
#include "core/base/lag_histogram.h"

namespace vordb::vnode {

// Replication traffic between the owners of a partition.
struct ReplicationStats {
  // Snapshots: full copies of a vnode.
  uint64_t snapshot_bytes_received = 0;
  uint64_t snapshot_bytes_sent = 0;
  uint64_t snapshot_entries_received = 0;
  uint64_t received_snapshots = 0;  // counts only completed transfers
  uint64_t salvaged_vnodes = 0;     // completed from partial copies (D23)
  // Deltas: new mutations sent to the other owners. Each recipient counts separately.
  uint64_t delta_messages = 0;
  uint64_t delta_keys = 0;
  uint64_t delta_bytes = 0;
  // Gossip: mutations sent by anti-entropy to owners that have missed them.
  uint64_t gossip_keys = 0;
  uint64_t gossip_bytes = 0;
  // Messages from other sites whose timestamps were too far ahead (S12).
  uint64_t ignored_future_messages = 0;
  VORDB_FIELDS(ReplicationStats, snapshot_bytes_received, snapshot_bytes_sent,
               snapshot_entries_received, received_snapshots, salvaged_vnodes, delta_messages,
               delta_keys, delta_bytes, gossip_keys, gossip_bytes, ignored_future_messages)
};

// Results of the scrubs that this node has initiated.
struct ScrubStats {
  uint64_t matched_ranges = 0;   // ranges that were compared with all other owners
  uint64_t matched_entries = 0;  // local entries in those ranges
  uint64_t differences = 0;      // entries with a confirmed difference
  uint64_t repairs = 0;          // local entries that were replaced
  uint64_t abandoned = 0;        // scrubs that could not be completed
  VORDB_FIELDS(ScrubStats, matched_ranges, matched_entries, differences, repairs, abandoned)
};

struct VnodeMetrics {
  ReplicationStats replication;
  ScrubStats scrub;
  // Expired or deleted keys, and reset counter entries, that were garbage-collected.
  uint64_t keys_purged = 0;
  uint64_t spilled_records = 0;  // log records that were written as rows after the journal (D20)
  LagHistogram convergence;      // sampled time from a local commit until all owners confirm it
  void add_to(Fingerprint&) const {}  // excludes the metrics from state hashes
  VORDB_FIELDS(VnodeMetrics, replication, scrub, keys_purged, spilled_records, convergence)
};

}  // namespace vordb::vnode

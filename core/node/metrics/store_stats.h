// Statistics of the RocksDB store, exported in /metrics.
#pragma once

#include <cstdint>

#include "core/node/base/latency_histogram.h"

namespace vordb {

struct StoreStats {
  uint64_t write_stall_us = 0;  // total since startup
  uint64_t compaction_debt_bytes = 0;
  uint64_t aborted_compactions = 0;  // compactions aborted for lack of free space
  uint64_t free_bytes = 0;
  uint64_t reserve_bytes = 0;            // min_free_mb plus room for the replication log
  LatencyHistogram sync_durations = {};  // latency of write-ahead log syncs
  bool has_corruption = false;           // found by a compaction, and not erased since
};

}  // namespace vordb

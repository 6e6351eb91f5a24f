// Statistics of the RocksDB store, exported in /metrics.
#pragma once

#include <cstdint>

namespace vordb::io {

struct StoreStats {
  uint64_t write_stall_us = 0;  // total since startup
  uint64_t compaction_debt_bytes = 0;
  uint64_t aborted_compactions = 0;  // for lack of free space
};

}  // namespace vordb::io

// The result of a compaction on request, which the store reports through the admin API.
#pragma once

#include <cstdint>
#include <string>

namespace vordb {

// The progress of the latest compaction that an operator has requested.
struct CompactionStatus {
  bool is_running = false;
  uint32_t compacted_families = 0;
  uint32_t families = 0;      // 0: none has been requested
  uint64_t bytes_before = 0;  // of the compacted families, including their memtables
  uint64_t bytes_after = 0;
  std::string error = {};
};

}  // namespace vordb

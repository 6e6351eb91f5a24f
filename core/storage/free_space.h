// The limits on the use of a disk (D27 in docs/internals/replication.md).
#pragma once

#include <cstdint>

#include "core/env/disk.h"

namespace vordb {

// Returns the free space below which clients may not add data. `log_bytes` is the size of the dot
// log, which grows while another owner is unreachable. That owner may accumulate a similar backlog,
// and neither can collect its garbage before it has stored the other's. A sorted set stores
// each logged name twice more, and its purge needs space too.
constexpr uint64_t client_reserve_bytes(uint64_t min_free_bytes, uint64_t log_bytes) {
  return min_free_bytes + 4 * log_bytes;
}

constexpr FreeSpace classify_free_space(uint64_t free_bytes, uint64_t min_free_bytes,
                                        uint64_t log_bytes) {
  if (free_bytes >= client_reserve_bytes(min_free_bytes, log_bytes)) return FreeSpace::kEnough;
  if (free_bytes >= min_free_bytes / 4 * 3) return FreeSpace::kLow;
  return free_bytes >= min_free_bytes / 2 ? FreeSpace::kVeryLow : FreeSpace::kCritical;
}

}  // namespace vordb

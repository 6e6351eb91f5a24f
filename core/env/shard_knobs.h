// The tuning constants of shards (core/env/knobs.h).
#pragma once

#include <cstdint>

namespace vordb {

struct ShardKnobs {
  uint64_t digest_resend_intervals = 5;  // sync intervals between unchanged anti-entropy digests
  uint64_t report_ticks = 10;            // ticks between identical reports to membership
  uint64_t report_check_ticks = 2;       // ticks between checks for changes to report
  bool operator==(const ShardKnobs&) const = default;
};

}  // namespace vordb

// The tuning constants of coordinators (core/env/knobs.h).
#pragma once

#include <cstdint>

namespace vordb {

struct CoordinatorKnobs {
  uint64_t keys_ahead_max = 16;         // partitions that a listing asks at once
  uint64_t keys_patience_us = 300'000;  // then another owner is asked for a listing's part
  uint64_t read_patience_us = 300'000;  // then another owner is asked to read
  uint64_t rounds_max = 3;              // then the client gets the error
  uint64_t troubled_us = 1'000'000;     // a node asks itself last for so long, after it has refused
  uint64_t retry_us = 250'000;          // until silent owners are asked again
  uint64_t retry_max_us = 1'000'000;    // the wait doubles up to this
  uint64_t retries_per_tick = 16;       // the retry budget's share that does not depend on the load
  uint64_t queue_timeout_us = 1'000'000;  // a request that waits longer for admission is rejected
  bool operator==(const CoordinatorKnobs&) const = default;
};

}  // namespace vordb

// The tuning constants of coordinators (core/env/knobs.h).
#pragma once

#include <cstdint>

namespace vordb {

struct CoordinatorKnobs {
  uint64_t list_parallelism = 16;         // partitions that a key listing queries concurrently
  uint64_t list_failover_us = 300'000;    // delay before a key listing tries another replica
  uint64_t read_failover_us = 300'000;    // delay before an R=1 read tries another replica
  uint64_t max_retry_rounds = 3;          // retry rounds after all replicas reject a request
  uint64_t avoid_local_us = 1'000'000;    // how long to avoid a local replica that rejected a write
  uint64_t retry_us = 250'000;            // initial retry delay
  uint64_t max_retry_us = 1'000'000;      // the retry delay doubles up to this
  uint64_t retries_per_tick = 16;         // added to the retry budget per tick, regardless of load
  uint64_t queue_timeout_us = 1'000'000;  // maximum wait in the admission control queue
  // The concurrent reads of a bucket before its first response. Its values may be large. Each tick
  // starts one more.
  uint64_t initial_reads = 3;
  bool operator==(const CoordinatorKnobs&) const = default;
};

}  // namespace vordb

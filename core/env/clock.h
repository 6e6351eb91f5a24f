// The interface to time. Each Clock belongs to one shard and is called only by its thread.
#pragma once

#include <cstdint>

#include "core/crdt/hlc.h"

namespace vordb {

class Clock {
 public:
  virtual ~Clock() = default;

  // Wall time in milliseconds since the Unix epoch. May jump in either direction at any time.
  virtual uint64_t wall_ms() = 0;

  // Microseconds since an arbitrary origin. Never decreases within a process.
  virtual uint64_t monotonic_us() = 0;

  Instant now() { return {wall_ms(), monotonic_us()}; }
};

}  // namespace vordb

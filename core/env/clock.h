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

  // The CPU time of the calling thread in microseconds, to within a few milliseconds. Unlike the
  // other two, it advances while an event is handled. It only limits Lua scripts.
  virtual uint64_t cpu_us() { return 0; }

  Instant now() { return {wall_ms(), monotonic_us()}; }
};

}  // namespace vordb

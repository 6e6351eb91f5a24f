// The monotonic clock for connection timeouts and request latency, and the wall clock.
#pragma once

#include <chrono>
#include <cstdint>

namespace vordb::io {

// Returns microseconds since an arbitrary fixed point. Never decreases.
inline uint64_t steady_us() {
  return uint64_t(std::chrono::duration_cast<std::chrono::microseconds>(
                      std::chrono::steady_clock::now().time_since_epoch())
                      .count());
}

// Returns microseconds since the Unix epoch.
inline uint64_t unix_us() {
  return uint64_t(std::chrono::duration_cast<std::chrono::microseconds>(
                      std::chrono::system_clock::now().time_since_epoch())
                      .count());
}

}  // namespace vordb::io

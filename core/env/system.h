// The interface to the process-wide services that core/node/ needs. Unlike the interfaces of a
// shard (core/env/env.h), it is thread-safe, and its results are not recorded.
#pragma once

#include <fmt/core.h>

#include <cstdint>
#include <string_view>
#include <utility>

#include "core/env/telemetry.h"

namespace vordb {

struct ProcessUsage {
  uint64_t process_id = 0;
  uint64_t resident_bytes = 0;
  uint64_t user_cpu_us = 0;
  uint64_t system_cpu_us = 0;
};

class System {
 public:
  virtual ~System() = default;

  // Microseconds since an arbitrary origin. Never 0, never decreases, and may advance while a task
  // runs.
  virtual uint64_t steady_us() = 0;
  // Microseconds since the Unix epoch.
  virtual uint64_t unix_us() = 0;
  // 64 uniformly distributed bits.
  virtual uint64_t random() = 0;
  virtual ProcessUsage process_usage() { return {}; }

  virtual void log(LogLevel level, std::string_view text) = 0;
  // Logs a JSON object, regardless of the log level.
  virtual void audit(std::string_view json) = 0;

  template <typename... T>
  void info(fmt::format_string<T...> format, T&&... arguments) {
    log(LogLevel::kInfo, fmt::format(format, std::forward<T>(arguments)...));
  }
  template <typename... T>
  void warn(fmt::format_string<T...> format, T&&... arguments) {
    log(LogLevel::kWarning, fmt::format(format, std::forward<T>(arguments)...));
  }
};

}  // namespace vordb

// The production implementation of System (core/env/system.h).
#pragma once

#include <memory>

#include "core/env/system.h"
#include "io/net/steady_time.h"

namespace spdlog {
class logger;
}

namespace vordb::io {

class HostSystem final : public System {
 public:
  // `logger` must outlive this object. The audit log uses the same sinks.
  explicit HostSystem(spdlog::logger& logger);

  uint64_t steady_us() override { return io::steady_us(); }
  uint64_t unix_us() override { return io::unix_us(); }
  uint64_t random() override;
  ProcessUsage process_usage() override;
  void log(LogLevel level, std::string_view text) override;
  void audit(std::string_view json) override;

 private:
  spdlog::logger& logger_;
  const std::shared_ptr<spdlog::logger> audit_logger_;
};

}  // namespace vordb::io

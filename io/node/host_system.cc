#include "io/node/host_system.h"

#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <unistd.h>

#include "io/metrics/logging.h"
#include "io/metrics/metrics_process.h"
#include "io/node/system_random.h"

namespace vordb::io {
namespace {

spdlog::level::level_enum to_spdlog(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarning:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
  }
  return spdlog::level::err;
}

}  // namespace

HostSystem::HostSystem(spdlog::logger& logger)
    : logger_(logger), audit_logger_(logger.clone(kAuditLogger)) {
  audit_logger_->set_level(spdlog::level::info);
}

uint64_t HostSystem::random() {
  thread_local SystemRandom source;
  return source.next();
}

ProcessUsage HostSystem::process_usage() {
  rusage cpu{};
  getrusage(RUSAGE_SELF, &cpu);
  const auto to_us = [](const timeval& time) {
    return uint64_t(time.tv_sec * 1'000'000 + time.tv_usec);
  };
  return {uint64_t(getpid()), process_resident_bytes(), to_us(cpu.ru_utime), to_us(cpu.ru_stime)};
}

void HostSystem::log(LogLevel level, std::string_view text) { logger_.log(to_spdlog(level), text); }

void HostSystem::audit(std::string_view json) { audit_logger_->info(json); }

}  // namespace vordb::io

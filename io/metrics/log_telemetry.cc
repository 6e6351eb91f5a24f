#include "io/metrics/log_telemetry.h"

#include <spdlog/spdlog.h>

#include "io/net/steady_time.h"

namespace vordb::io {
namespace {

constexpr uint64_t kFallbackLogIntervalUs = 60'000'000;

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

LogTelemetry::LogTelemetry(uint16_t shard, std::shared_ptr<spdlog::logger> logger)
    : shard_(shard), logger_(std::move(logger)) {}

void LogTelemetry::record_violation(std::string_view constraint) {
  ++counts_.constraint_violations;
  logger_->debug("shard {}: a request violated constraint {}", shard_, constraint);
}

void LogTelemetry::record_fallback(uint64_t) {
  ++counts_.fallbacks;
  const uint64_t now_us = steady_us();
  if (now_us < next_fallback_log_us_) return;
  next_fallback_log_us_ = now_us + kFallbackLogIntervalUs;
  logger_->warn(
      "shard {}: executing Redis commands as fallbacks, because another replica has failed; locks "
      "and limits may not be exact meanwhile. Total: {}",
      shard_, counts_.fallbacks);
}

void LogTelemetry::log(LogLevel level, std::string_view text) {
  logger_->log(to_spdlog(level), "shard {}: {}", shard_, text);
}

}  // namespace vordb::io

#include "io/metrics/log_telemetry.h"

namespace vordb::io {
namespace {

constexpr uint64_t kFallbackLogIntervalUs = 60'000'000;

}  // namespace

void LogTelemetry::record_violation(std::string_view constraint) {
  ++counts_.constraint_violations;
  log(LogLevel::kDebug, fmt::format("a request violated constraint {}", constraint));
}

void LogTelemetry::record_fallback(uint64_t) {
  ++counts_.fallbacks;
  const uint64_t now_us = system_.steady_us();
  if (now_us < next_fallback_log_us_) return;
  next_fallback_log_us_ = now_us + kFallbackLogIntervalUs;
  system_.warn(
      "shard {}: executing Redis commands as fallbacks, because another replica has failed; locks "
      "and limits may not be exact meanwhile. Total: {}",
      shard_, counts_.fallbacks);
}

void LogTelemetry::log(LogLevel level, std::string_view text) {
  system_.log(level, fmt::format("shard {}: {}", shard_, text));
}

}  // namespace vordb::io

#include "sim/replay/utc_time.h"

#include "absl/time/time.h"

namespace vordb::sim {

std::string format_utc(uint64_t wall_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(int64_t(wall_ms)),
                          absl::UTCTimeZone());
}

std::optional<uint64_t> parse_utc(const std::string& text) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr) || time < absl::UnixEpoch())
    return std::nullopt;
  return uint64_t(absl::ToUnixMillis(time));
}

}  // namespace vordb::sim

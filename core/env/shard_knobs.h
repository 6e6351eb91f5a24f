// The tuning constants of shards (core/env/knobs.h).
#pragma once

#include <cstdint>

namespace vordb {

struct ShardKnobs {
  uint64_t digest_resend_intervals = 5;  // sync intervals between unchanged anti-entropy digests
  uint64_t report_ticks = 10;            // ticks between identical reports to membership
  uint64_t report_check_ticks = 2;       // ticks between checks for changes to report
  bool operator==(const ShardKnobs&) const = default;
};

// The shortest delay of a peer's mutations that counts as lag.
constexpr uint64_t kMinLagUs = 1'000'000;

// The longest time between two digests of an idle peer, with a margin.
constexpr uint64_t max_silence_ms(uint64_t sync_interval_ms) {
  return (ShardKnobs().digest_resend_intervals + 2) * sync_interval_ms;
}

}  // namespace vordb

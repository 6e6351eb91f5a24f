// Estimates the round-trip time to a peer as the minimum of recent measurements, which excludes
// queueing delays. TCP BBR does the same (Cardwell et al., "BBR: Congestion-Based Congestion
// Control", 2016).
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/base/fields.h"

namespace vordb::cluster {

class RoundTripFilter {
 public:
  static constexpr uint64_t kMinDistantUs = 10'000;
  static constexpr uint32_t kWindowSamples = 30;

  void record(uint64_t time_us) {
    current_us_ = std::min(current_us_, time_us);
    const uint64_t lowest_us = std::min(current_us_, previous_us_);
    // A single measurement may have waited for a busy process.
    const bool is_first = ++samples_ == 1 && previous_us_ == UINT64_MAX;
    if (samples_ == kWindowSamples) {
      previous_us_ = std::exchange(current_us_, UINT64_MAX);
      samples_ = 0;
    }
    if (is_first) return;
    // Each change is sent to all shards, so jitter is ignored.
    if (lowest_us < estimate_us_ - estimate_us_ / 8 || lowest_us > estimate_us_ + estimate_us_ / 8)
      estimate_us_ = lowest_us < kMinDistantUs ? 0 : lowest_us;
  }
  // Returns 0 if the round trip is unknown or below kMinDistantUs.
  uint64_t estimate_us() const { return estimate_us_; }

  // State hashes exclude the measurements.
  void add_to(Fingerprint& fingerprint) const { add_fields(estimate_us_, fingerprint); }

 private:
  uint64_t current_us_ = UINT64_MAX;   // the minimum of the current window
  uint64_t previous_us_ = UINT64_MAX;  // and that of the window before
  uint32_t samples_ = 0;               // in the current window
  uint64_t estimate_us_ = 0;
  VORDB_FIELDS(RoundTripFilter, current_us_, previous_us_, samples_, estimate_us_)
};

}  // namespace vordb::cluster

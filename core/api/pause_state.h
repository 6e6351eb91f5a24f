// Tracks the pauses of a shard, such as a suspended process. Other nodes may have suspected it and
// executed fallbacks meanwhile. Its own view of them is outdated too, so for a while it does not
// take an unavailable peer for a failed one (H4 in docs/internals/homes.md).
#pragma once

#include <cstdint>

#include "core/base/fields.h"

namespace vordb {

// All times are monotonic.
class PauseState {
 public:
  // Whether the shard has been paused since its last tick.
  bool is_paused(uint64_t now_us) const { return now_us > paused_after_us_; }
  bool is_reconnecting(uint64_t now_us) const {
    return is_paused(now_us) || now_us < reconnecting_until_us_;
  }
  // Returns true if the tick ends a pause, which is a gap of more than `pause_us`.
  bool record_tick(uint64_t now_us, uint64_t pause_us) {
    const bool was_paused = is_paused(now_us);
    paused_after_us_ = now_us + pause_us;
    if (was_paused) reconnecting_until_us_ = now_us + pause_us;
    return was_paused;
  }

 private:
  uint64_t paused_after_us_ = UINT64_MAX;
  uint64_t reconnecting_until_us_ = 0;
  VORDB_FIELDS(PauseState, paused_after_us_, reconnecting_until_us_)
};

}  // namespace vordb

// Hybrid logical clocks (HLC). A timestamp packs 48 bits of wall-clock milliseconds and a 16-bit
// counter into one ordered word. Timestamps end at 2^47 milliseconds (in the year 6429). Later ones
// from clients and peers are rejected and clocks saturate there, so arithmetic cannot overflow.
// (Kulkarni, Demirbas, Madappa, Avva, Leone: "Logical Physical Clocks", OPODIS 2014.)
#pragma once

#include <compare>
#include <cstdint>

#include "core/base/fields.h"
#include "core/crdt/number.h"

namespace vordb {

struct Hlc {
  Number word = 0;

  static constexpr Number kMaxMs = (Number{1} << 47) - 1;
  static constexpr Number kMaxWord = (Number{1} << 63) - 1;

  // Saturates at the maximum timestamp if `ms` exceeds kMaxMs.
  static constexpr Hlc from_ms(Number ms) { return Hlc{ms > kMaxMs ? kMaxWord : ms << 16}; }
  constexpr Number ms() const { return word >> 16; }
  constexpr auto operator<=>(const Hlc&) const = default;
  VORDB_FIELDS(Hlc, word)
};

// A simultaneous reading of a machine's wall clock and monotonic clock.
struct Instant {
  Number wall_ms = 0;       // since the Unix epoch; may jump in either direction
  Number monotonic_us = 0;  // since an arbitrary origin; never decreases
};

// Issues HLC timestamps. Each tick is greater than all earlier ticks and observed timestamps, even
// if the wall clock steps back.
//
// The clock keeps advancing while the wall clock is behind it (because the wall clock was set back,
// or another node's clock was ahead), at 7/8 of the rate of the monotonic clock. A TTL therefore
// lasts at most a seventh too long, and the lead over the wall clock shrinks. At the maximum
// timestamp the clock saturates: ticks repeat, and only dots order later mutations.
class HlcClock {
 public:
  // `start` must be at least as high as all earlier timestamps.
  constexpr explicit HlcClock(Hlc start = {})
      : last_(clamp_to_max(start)), anchor_us_(last_.ms() * 1000) {}

  // Returns the result of advance() without modifying the clock.
  constexpr Hlc at(const Instant& now) const {
    const Hlc extrapolated = Hlc::from_ms(extrapolated_us(now) / 1000);
    const Hlc wall = Hlc::from_ms(now.wall_ms);
    return extrapolated > wall ? (extrapolated > last_ ? extrapolated : last_)
                               : (wall > last_ ? wall : last_);
  }

  // Advances to the current time and returns it. Unlike tick(), it may repeat a timestamp.
  constexpr Hlc advance(const Instant& now) {
    observe(at(now), now);
    return last_;
  }

  // Returns a new timestamp that is greater than all earlier ones and not behind the wall clock.
  constexpr Hlc tick(const Instant& now) {
    const Hlc current = at(now);
    observe(current > last_ ? current : Hlc{last_.word + 1}, now);
    return last_;
  }

  // Ensures that later ticks are greater than `timestamp`.
  constexpr void observe(Hlc timestamp, const Instant& now) {
    if (timestamp > last_) last_ = clamp_to_max(timestamp);
    if (anchored_at_us_ == kNever || last_.ms() * 1000 > extrapolated_us(now)) {
      anchor_us_ = last_.ms() * 1000;
      anchored_at_us_ = now.monotonic_us;
    }
  }

  // Returns the highest timestamp issued or observed.
  constexpr Hlc last() const { return last_; }

  constexpr bool operator==(const HlcClock&) const = default;

 private:
  static constexpr Number kNever = UINT64_MAX;

  static constexpr Hlc clamp_to_max(Hlc time) {
    return time.word > Hlc::kMaxWord ? Hlc{Hlc::kMaxWord} : time;
  }

  constexpr Number extrapolated_us(const Instant& now) const {
    if (anchored_at_us_ == kNever || now.monotonic_us < anchored_at_us_) return anchor_us_;
    return anchor_us_ + (now.monotonic_us - anchored_at_us_) / 8 * 7;
  }

  Hlc last_;
  // The time is extrapolated from this anchor. The anchor moves only for a timestamp that is ahead
  // of the extrapolation, so that many small steps do not accumulate rounding errors.
  Number anchor_us_ = 0;  // since the Unix epoch
  Number anchored_at_us_ = kNever;
  VORDB_FIELDS(HlcClock, last_, anchor_us_, anchored_at_us_)
};

}  // namespace vordb

// Tests of the hybrid logical clock.
#include "core/crdt/hlc.h"

#include <doctest/doctest.h>

#include <initializer_list>

namespace hlc_test {

using vordb::Hlc;
using vordb::HlcClock;
using vordb::Instant;

namespace {

// A reading with this wall time and no elapsed monotonic time.
Instant wall(uint64_t wall_ms) { return {wall_ms, 0}; }

}  // namespace

TEST_CASE("hlc: follows an advancing wall clock") {
  HlcClock clock;
  CHECK(clock.tick(wall(1000)) == Hlc::from_ms(1000));
  CHECK(clock.tick(wall(1001)) == Hlc::from_ms(1001));
  CHECK(clock.last().ms() == 1001);
}

TEST_CASE("hlc: ticks increase within a millisecond and when the wall clock steps back") {
  HlcClock clock;
  const Hlc first = clock.tick(wall(1000));
  const Hlc second = clock.tick(wall(1000));
  const Hlc third = clock.tick(wall(1));
  CHECK(first < second);
  CHECK(second < third);
  CHECK(third.ms() == 1000);
  CHECK(third.word == first.word + 2);
}

TEST_CASE("hlc: ticks exceed observed timestamps, even ones far ahead") {
  HlcClock clock;
  clock.tick(wall(1000));
  clock.observe(Hlc{Hlc::from_ms(9000).word + 5}, wall(1000));
  CHECK(clock.last().ms() == 9000);
  CHECK(clock.tick(wall(1001)) == Hlc{Hlc::from_ms(9000).word + 6});
  clock.observe(Hlc::from_ms(10), wall(1001));
  CHECK(clock.last().ms() == 9000);
}

TEST_CASE("hlc: after a restart, ticks exceed the stored upper bound") {
  HlcClock clock(Hlc::from_ms(5000));
  CHECK(clock.tick(wall(100)) > Hlc::from_ms(5000));
}

TEST_CASE("hlc: the counter carries into the milliseconds") {
  HlcClock clock(Hlc{Hlc::from_ms(7).word + 0xffff});
  CHECK(clock.tick(wall(7)) == Hlc::from_ms(8));
}

TEST_CASE("hlc: advance does not increment the counter") {
  HlcClock clock;
  const Hlc first = clock.tick(wall(1000));
  CHECK(clock.advance(wall(1000)) == first);
  CHECK(clock.advance(wall(1001)) == Hlc::from_ms(1001));
  CHECK(clock.advance(wall(3)) == Hlc::from_ms(1001));
}

TEST_CASE("hlc: with the wall clock set back an hour, time advances at 7/8 of the normal rate") {
  constexpr uint64_t kHourMs = 3'600'000;
  HlcClock clock;
  clock.tick({2 * kHourMs, 5'000'000});
  clock.tick({kHourMs, 5'000'000});
  CHECK(clock.at({kHourMs + 8'000, 13'000'000}) == Hlc::from_ms(2 * kHourMs + 7'000));
  // Ticks less than a millisecond apart do not accumulate rounding errors.
  for (uint64_t us = 0; us < 8'000'000; us += 700) clock.tick({kHourMs, 5'000'000 + us});
  const uint64_t advanced_ms = clock.advance({kHourMs, 13'000'000}).ms() - 2 * kHourMs;
  CHECK(advanced_ms == 7'000);
}

TEST_CASE("hlc: an observed lead over the wall clock shrinks to zero") {
  HlcClock clock;
  clock.tick({1'000, 1'000'000});
  clock.observe(Hlc::from_ms(2'000), {1'000, 1'000'000});
  CHECK(clock.at({1'800, 1'800'000}) == Hlc::from_ms(2'700));
  // The wall clock catches up with a lead of one second after eight seconds.
  CHECK(clock.at({9'000, 9'000'000}) == Hlc::from_ms(9'000));
  CHECK(clock.at({9'100, 9'100'000}) == Hlc::from_ms(9'100));
}

TEST_CASE("hlc: after a restart, time is extrapolated from the first reading, not from boot") {
  HlcClock clock(Hlc::from_ms(5'000));
  CHECK(clock.at({100, 777'000'000}) == Hlc::from_ms(5'000));
  clock.advance({100, 777'000'000});
  CHECK(clock.at({100, 777'800'000}) == Hlc::from_ms(5'700));
}

TEST_CASE("hlc: the clock saturates at the maximum timestamp") {
  constexpr Hlc kMax{Hlc::kMaxWord};
  for (const Hlc seen : {kMax, Hlc{uint64_t{1} << 63}, Hlc{UINT64_MAX}}) {
    HlcClock clock;
    clock.tick(wall(1000));
    clock.observe(seen, wall(1000));
    CHECK(clock.last() == kMax);
    CHECK(clock.tick(wall(1001)) == kMax);
    CHECK(clock.advance({1001, 8'000'000}) == kMax);
    CHECK(clock.tick({1001, 16'000'000}) == kMax);
    CHECK(HlcClock(seen).tick(wall(1)) == kMax);
  }
  HlcClock before(Hlc{Hlc::kMaxWord - 1});
  CHECK(before.tick(wall(1)) == kMax);
  CHECK(before.tick(wall(1)) == kMax);
  HlcClock far;
  CHECK(far.tick(wall(UINT64_MAX)) == kMax);
}

static_assert(Hlc::from_ms(Hlc::kMaxMs).ms() == Hlc::kMaxMs);
static_assert(Hlc::from_ms(Hlc::kMaxMs + 1).word == Hlc::kMaxWord);
static_assert(Hlc::from_ms(UINT64_MAX).word == Hlc::kMaxWord);
static_assert(Hlc::from_ms(1).word == 65536 && Hlc{65535}.ms() == 0);

}  // namespace hlc_test

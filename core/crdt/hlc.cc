// Compile-time checks of the HLC's invariants at boundary values. vordb-proofs proves them for all
// values.
#include "core/crdt/hlc.h"

#include <initializer_list>

namespace vordb {

namespace {

constexpr Number kTimes[] = {0, 1, 0xffff, 0x10000, 0x20001, Hlc::kMaxWord - 1, Hlc::kMaxWord};

// Checks law(clock, observed, now) for clocks that were constructed and then observed a timestamp,
// with `now` at or after that observation.
template <typename Law>
constexpr bool holds(Law law) {
  for (const Number start : kTimes) {
    for (const Number observed : kTimes) {
      for (const Number then_ms : {0, 2}) {
        for (const Number wall_ms : {0, 1, 3}) {
          for (const Number elapsed_us : {0, 7999, 24000}) {
            HlcClock clock{Hlc{start}};
            clock.observe(Hlc{observed}, {then_ms, 5000});
            if (!law(clock, Hlc{observed}, Instant{wall_ms, 5000 + elapsed_us})) return false;
          }
        }
      }
    }
  }
  return true;
}

static_assert(holds([](HlcClock clock, Hlc observed, const Instant& now) {
                const Hlc last = clock.last();
                const Hlc tick = clock.tick(now);
                return (tick > last && tick > observed) || tick.word == Hlc::kMaxWord;
              }),
              "a tick does not exceed all issued and observed timestamps");
static_assert(holds([](HlcClock clock, Hlc, const Instant& now) {
                return clock.tick(now) >= Hlc::from_ms(now.wall_ms);
              }),
              "a tick is behind the wall clock");
static_assert(holds([](HlcClock clock, Hlc, const Instant& now) {
                const Hlc last = clock.last();
                return clock.at(now) >= last && clock.at(now) == clock.advance(now);
              }),
              "the clock runs backwards");

}  // namespace

}  // namespace vordb

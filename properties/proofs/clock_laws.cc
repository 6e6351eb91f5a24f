// Laws of the hybrid logical clock (core/crdt/hlc.h), the order of register values, and the vnode
// clock (core/crdt/vnode_clock.h).
#include <algorithm>
#include <utility>
#include <vector>

#include "core/crdt/hlc.h"
#include "core/crdt/vnode_clock.h"
#include "properties/proofs/law.h"

namespace vordb::proofs {

namespace {

using crdt::Dot;
using crdt::LiveDot;
using crdt::VnodeClock;

// The monotonic clock is limited to 60 bits, an uptime of about 36,000 years.
Instant any_instant() { return {any_symbolic(), Number(any_number(60))}; }

Instant later_than(const Instant& then) {
  const Instant now = any_instant();
  assume_at_most(then.monotonic_us.term(), now.monotonic_us.term());
  show("wall clock, ms", now.wall_ms);
  show("monotonic clock, us", now.monotonic_us);
  return now;
}

// Returns a clock with an arbitrary initial value that observed an arbitrary timestamp at `now`.
HlcClock any_clock(const Instant& now) {
  HlcClock clock{Hlc{any_symbolic()}};
  clock.observe(Hlc{any_symbolic()}, now);
  show("last timestamp", clock.last().word);
  return clock;
}

bool tick_exceeds_earlier_timestamps() {
  const Instant then = any_instant();
  HlcClock clock = any_clock(then);
  const Hlc last = clock.last();
  const Hlc seen{any_symbolic()};
  clock.observe(seen, then);
  const Hlc tick = clock.tick(later_than(then));
  show("observed", seen.word);
  show("tick", tick.word);
  return (last < tick && seen < tick) || tick.word == Hlc::kMaxWord;
}

bool tick_is_not_behind_wall_clock() {
  const Instant then = any_instant();
  HlcClock clock = any_clock(then);
  const Instant now = later_than(then);
  const Hlc tick = clock.tick(now);
  show("tick", tick.word);
  return tick >= Hlc::from_ms(now.wall_ms);
}

// While the wall clock and the monotonic clock advance at the same rate, the HLC's lead over the
// wall clock does not grow, apart from a tick's increment and rounding to milliseconds.
bool lead_does_not_grow() {
  const Instant then{SymbolicDraw::up_to(Hlc::kMaxMs), Number(any_number(60))};
  const HlcClock clock = any_clock(then);
  const Number elapsed_ms(any_number(40));  // less than 35 years
  const Instant now{then.wall_ms + elapsed_ms, then.monotonic_us + elapsed_ms * 1000};
  const Hlc last = clock.last();
  const Hlc time = clock.at(now);
  show("elapsed, ms", elapsed_ms);
  show("time", time.word);
  return time <= Hlc::from_ms(now.wall_ms) || time.ms() <= last.ms() + elapsed_ms;
}

bool time_is_monotonic() {
  const Instant then = any_instant();
  HlcClock clock = any_clock(then);
  const Instant first = later_than(then);
  const Hlc reached = clock.advance(first);
  return reached <= clock.at(later_than(first));
}

// The HLC advances at 7/8 of the monotonic clock's rate or more, apart from rounding.
bool time_always_advances() {
  const Instant then = any_instant();
  HlcClock clock{Hlc{SymbolicDraw::up_to(Hlc::kMaxWord)}};
  clock.observe({}, then);
  const Number elapsed_ms(any_number(40));
  const Hlc start = clock.last();
  const Hlc time = clock.at({0, then.monotonic_us + elapsed_ms * 1000});
  show("start", start.word);
  show("elapsed, ms", elapsed_ms);
  show("time", time.word);
  return time.word == Hlc::kMaxWord || time.ms() + 1 >= start.ms() + elapsed_ms / 8 * 7;
}

// Merging two concurrent register values keeps the same winner in either order, and the winner
// relation is transitive.
bool values_are_ordered() {
  crdt::Entry values[3];
  for (crdt::Entry& value : values) {
    LiveDot live;
    live.payload.hlc.word = any_symbolic();
    live.dot = {{NodeNumber(&value - values) + 1, any_symbolic(), any_symbolic()},
                SymbolicDraw::above(0)};
    value.live.push_back(live);
  }
  const auto beats = [](const crdt::Entry& a, const crdt::Entry& b) {
    return merge_entries(crdt::EntryKind::kRegister, a, b).live == a.live;
  };
  const auto& [a, b, c] = values;
  return beats(a, b) != beats(b, a) && (!beats(a, b) || !beats(b, c) || beats(a, c));
}

constexpr crdt::ReplicaId kReplica{1, 16, 1};

Number any_counter() {
  const Number counter = SymbolicDraw::above(0);
  assume_at_most(counter.term(), crdt::kMaxDotCounter.term());
  return counter;
}

// A vnode clock for one replica, with its model: a base and `count` arbitrary dots.
struct ModeledClock {
  Number base = SymbolicDraw::up_to(crdt::kMaxDotCounter);
  std::vector<Number> dots;
  VnodeClock clock;

  explicit ModeledClock(size_t count) {
    show("base", base);
    clock.raise_base(kReplica, base);
    while (dots.size() < count) {
      dots.push_back(any_counter());
      show("dot", dots.back());
      clock.add({kReplica, dots.back()});
    }
  }
  bool has(const Number& counter) const {
    return counter <= base || std::ranges::contains(dots, counter);
  }
};

bool clock_contains_added_dots() {
  const ModeledClock seen(2);
  const Number other = any_counter();
  show("queried counter", other);
  return seen.clock.contains({kReplica, other}) == seen.has(other);
}

bool clock_join_is_union() {
  const ModeledClock a(2);
  const ModeledClock b(1);
  VnodeClock both = a.clock;
  both.join(b.clock);
  const Number other = any_counter();
  show("queried counter", other);
  return both.contains({kReplica, other}) == (a.has(other) || b.has(other));
}

}  // namespace

std::vector<Law> clock_laws() {
  const std::string observed =
      "a clock with any initial value that has received one remote timestamp";
  return {
      {"clock-tick-increases", "timestamps_monotonic",
       "a new HLC timestamp is greater than every timestamp issued or received before", observed,
       tick_exceeds_earlier_timestamps},
      {"clock-not-behind", "timestamps_bounded",
       "a new HLC timestamp is never behind the wall clock", observed,
       tick_is_not_behind_wall_clock},
      {"clock-lead-does-not-grow", "timestamps_bounded",
       "the HLC's lead over the wall clock does not grow as time passes", observed,
       lead_does_not_grow},
      {"clock-monotonic", "timestamps_monotonic", "the HLC never decreases", observed,
       time_is_monotonic},
      {"clock-always-advances", "timestamps_bounded",
       "without a wall clock, the HLC advances at 7/8 of the monotonic clock's rate",
       "a clock with any initial value", time_always_advances},
      {"register-order-total", "converged",
       "the last-writer-wins order of register values is total", "3 values", values_are_ordered},
      {"vnode-clock-contains-added", "converged",
       "a vnode clock contains exactly the dots (mutation IDs) that were added",
       "a contiguous prefix and 2 more dots", clock_contains_added_dots},
      {"vnode-clock-join-is-union", "converged",
       "the join of two vnode clocks contains exactly the dots (mutation IDs) of either",
       "2 clocks: contiguous prefixes, plus 2 dots and 1 dot", clock_join_is_union},
  };
}

}  // namespace vordb::proofs

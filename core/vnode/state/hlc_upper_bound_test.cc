// Tests the persisted upper bound on a shard's hybrid logical clocks (HLCs), above which they
// resume after a restart. Here it leads the wall clock by 2000 ms and the HLC by 250 ms.
//
// raise(batch timestamp, HLC, wall clock) returns a new bound if one must be written with a batch.
// A renewal is an extra batch for that purpose, written only while a requested time is not covered.
#include "core/vnode/state/hlc_upper_bound.h"

#include <doctest/doctest.h>

#include "core/env/vnode_knobs.h"

namespace hlc_upper_bound_test {

using vordb::Hlc;
using vordb::HlcClock;
using vordb::Instant;
using vordb::vnode::HlcUpperBound;

namespace {

constexpr uint64_t kNow = 1'700'000'000'000;
constexpr vordb::VnodeKnobs kKnobs = {.hlc_bound_lead_ms = 2000};

Instant at_ms(uint64_t ms) { return {ms, ms * 1000}; }
Hlc ms(uint64_t at) { return Hlc::from_ms(at); }

}  // namespace

TEST_CASE("upper bound: covers a batch's timestamps and leads the clock") {
  HlcUpperBound hlc_upper_bound;
  const std::optional<Hlc> raised = hlc_upper_bound.raise(ms(kNow), ms(kNow), at_ms(kNow), kKnobs);
  REQUIRE(raised);
  CHECK(*raised >= ms(kNow + 1000));
  CHECK(hlc_upper_bound.written_bound() == *raised);
  CHECK(hlc_upper_bound.durable_bound() == Hlc{});
  hlc_upper_bound.mark_durable(*raised);
  CHECK(hlc_upper_bound.durable_bound() == *raised);
}

TEST_CASE("upper bound: is rewritten only when half of its lead is used up") {
  HlcUpperBound hlc_upper_bound;
  uint64_t rows = 0;
  for (uint64_t now = kNow; now < kNow + 10'000; now += 10) {
    rows += hlc_upper_bound.raise(ms(now), ms(now), at_ms(now), kKnobs).has_value();
    // About half of the lead always remains.
    CHECK(hlc_upper_bound.written_bound() >= ms(now + 900));
  }
  CHECK(rows <= 11);  // the first write, and one per second
}

TEST_CASE("upper bound: is raised immediately for a higher timestamp") {
  HlcUpperBound hlc_upper_bound(ms(kNow));
  const Hlc far = ms(kNow + 60'000);
  const std::optional<Hlc> raised = hlc_upper_bound.raise(far, far, at_ms(kNow), kKnobs);
  REQUIRE(raised);
  CHECK(*raised >= far);
}

TEST_CASE("upper bound: is renewed only until the requested time is covered") {
  HlcUpperBound hlc_upper_bound;
  hlc_upper_bound.raise(ms(kNow), ms(kNow), at_ms(kNow), kKnobs);
  const auto renewals_until = [&](uint64_t from, uint64_t until) {
    uint64_t renewals = 0;
    for (uint64_t now = from; now < until; now += 100) {
      if (!hlc_upper_bound.begin_renewal(ms(now), at_ms(now), kKnobs)) continue;
      ++renewals;
      CHECK(hlc_upper_bound.raise(ms(now), ms(now), at_ms(now), kKnobs));
    }
    return renewals;
  };
  CHECK(renewals_until(kNow, kNow + 60'000) == 0);
  hlc_upper_bound.request(ms(kNow + 30'000));
  CHECK(renewals_until(kNow + 60'000, kNow + 120'000) == 1);
  CHECK(hlc_upper_bound.written_bound() >= ms(kNow + 60'000));
  // If the requested time is in the future, the lead is maintained until then.
  hlc_upper_bound.request(ms(kNow + 180'000));
  const uint64_t kept = renewals_until(kNow + 120'000, kNow + 240'000);
  // The lead is maintained for 60 s, by one renewal every 1 to 2 s.
  CHECK(kept >= 30);
  CHECK(kept <= 70);
}

TEST_CASE("upper bound: only one vnode per turn renews it") {
  HlcUpperBound hlc_upper_bound;
  hlc_upper_bound.request(ms(kNow));
  CHECK(hlc_upper_bound.begin_renewal(ms(kNow), at_ms(kNow), kKnobs));
  CHECK_FALSE(hlc_upper_bound.begin_renewal(ms(kNow), at_ms(kNow), kKnobs));
  CHECK(hlc_upper_bound.raise(ms(kNow), ms(kNow), at_ms(kNow), kKnobs));
}

TEST_CASE("upper bound: the durable value never decreases") {
  HlcUpperBound hlc_upper_bound;
  hlc_upper_bound.mark_durable(ms(20));
  hlc_upper_bound.mark_durable(ms(10));
  CHECK(hlc_upper_bound.durable_bound() == ms(20));
}

// Each run starts above the previous bound, writes immediately, and crashes.
TEST_CASE("upper bound: stays close to the wall clock over 100 consecutive restarts") {
  Hlc row;  // the bound on disk
  for (uint64_t restart = 0; restart < 100; ++restart) {
    const Instant now = at_ms(kNow + restart * 10);
    HlcUpperBound hlc_upper_bound(row);
    HlcClock clock(hlc_upper_bound.start());
    const Hlc first = clock.tick(now);
    CHECK(first > row);
    if (const auto raised = hlc_upper_bound.raise(clock.last(), clock.at(now), now, kKnobs))
      row = *raised;
    CHECK(row >= first);
  }
  // The elapsed time, the lead over the wall clock, and per restart the lead over the HLC + 1 ms.
  CHECK(row < ms(kNow + 1000 + 2000 + 100 * 251));
}

TEST_CASE("upper bound: is not raised beyond the maximum timestamp") {
  const Hlc last{Hlc::kMaxWord};
  HlcUpperBound hlc_upper_bound(last);
  hlc_upper_bound.request(last);
  CHECK_FALSE(hlc_upper_bound.begin_renewal(last, at_ms(Hlc::kMaxMs), kKnobs));
  CHECK_FALSE(hlc_upper_bound.raise(last, last, at_ms(Hlc::kMaxMs), kKnobs));
}

}  // namespace hlc_upper_bound_test

// Tests the hybrid logical clock of a vnode. A timestamp that it announces to its peers promises
// that all its uncommitted and future mutations have higher ones, even after a restart (D2).
// announce() takes the lowest uncommitted timestamp and the persisted upper bound on the clock.
#include "core/vnode/peers/vnode_time.h"

#include <doctest/doctest.h>

namespace vnode_time_test {

using vordb::Hlc;
using vordb::Instant;
using vordb::vnode::VnodeTime;

namespace {

constexpr Hlc kNone{UINT64_MAX};  // no limit

Instant at_ms(uint64_t ms) { return {ms, ms * 1000}; }

}  // namespace

TEST_CASE("vnode time: the announced time is limited by pending mutations and the upper bound") {
  VnodeTime time;
  CHECK(time.announce(kNone, kNone, at_ms(1000)) == Hlc::from_ms(1000));
  CHECK(time.announce(kNone, Hlc::from_ms(900), at_ms(1000)) == Hlc::from_ms(900));
  CHECK(time.announce(Hlc::from_ms(800), kNone, at_ms(1000)).word == Hlc::from_ms(800).word - 1);
}

TEST_CASE(
    "D2: a mutation's timestamp exceeds the announced time even if the wall clock steps back") {
  VnodeTime time;
  const Hlc announced = time.announce(kNone, kNone, at_ms(5000));
  CHECK(time.tick({.wall_ms = 10, .monotonic_us = 5'000'000}) > announced);
}

TEST_CASE("vnode time: a mutation's timestamp exceeds all observed timestamps") {
  VnodeTime time;
  time.observe(Hlc::from_ms(9000), at_ms(1000));
  CHECK(time.tick(at_ms(1000)) > Hlc::from_ms(9000));
  CHECK(VnodeTime(Hlc::from_ms(7000)).tick(at_ms(1)) > Hlc::from_ms(7000));
}

}  // namespace vnode_time_test

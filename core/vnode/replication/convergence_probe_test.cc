// Tests the probe that samples replication lag: the time from a mutation's local commit (begin)
// until all owners have confirmed it (end). Times are passed in microseconds.
#include "core/vnode/replication/convergence_probe.h"

#include <doctest/doctest.h>

namespace convergence_probe_test {

using vordb::LagHistogram;
using vordb::crdt::Dot;
using vordb::vnode::ConvergenceProbe;

namespace {

Dot dot(uint64_t counter) { return {{.node = 1, .incarnation = 16, .generation = 7}, counter}; }

}  // namespace

TEST_CASE("convergence probe: tracks one mutation at a time until all owners have it") {
  ConvergenceProbe probe;
  LagHistogram lags;
  CHECK_FALSE(probe.dot());
  probe.begin(dot(1), 1'000'000);
  probe.begin(dot(2), 1'200'000);
  REQUIRE(probe.dot());
  CHECK(*probe.dot() == dot(1));
  probe.end(1'700'000, lags);
  CHECK_FALSE(probe.dot());
  CHECK(lags.sum_ms == 700);
  probe.begin(dot(3), 2'000'000);
  CHECK(*probe.dot() == dot(3));
}

}  // namespace convergence_probe_test

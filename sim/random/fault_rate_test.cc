// Over many runs of any length, the observed fault count must match the expected one. An injector
// that stops scheduling must be reported as overdue.
#include "sim/random/fault_rate.h"

#include <doctest/doctest.h>

#include <cmath>

#include "sim/random/chooser.h"

namespace vordb::sim::fault_rate_test {
namespace {

constexpr FaultKind kKind = FaultKind::kCrash;

FaultPlan plan_of(uint64_t every_ms) {
  FaultPlan plan;
  plan.every_ms[size_t(kKind)] = every_ms;
  return plan;
}

// Sums `runs` runs of `duration_us` each, in which the fault occurs at most `max_hits` times.
FaultRate sum_of_runs(uint64_t every_ms, uint64_t duration_us, uint32_t runs, uint64_t max_hits) {
  const FaultPlan plan = plan_of(every_ms);
  Chooser chooser(7);
  FaultRate sum;
  for (uint32_t run = 0; run < runs; ++run) {
    FaultRateTracker tracker(plan);
    tracker.arm(kKind, 0);
    uint64_t now_us = 0;
    for (uint64_t hits = 0; hits < max_hits; ++hits) {
      now_us += 1 + chooser.below(longest_wait_us(plan, kKind));
      if (now_us > duration_us) break;
      tracker.record_due(kKind, now_us);
      tracker.arm(kKind, now_us);
    }
    tracker.disarm_all(duration_us);
    const FaultRate& rate = tracker.rates()[size_t(kKind)];
    sum.occurrences += rate.occurrences;
    sum.expected_millionths += rate.expected_millionths;
    sum.overdue_us += rate.overdue_us;
    CHECK(rate.waited_us == duration_us);
  }
  return sum;
}

double sigmas(const FaultRate& rate) {
  const double expected = double(rate.expected_millionths) / 1e6;
  return (double(rate.occurrences) - expected) / std::sqrt(expected);
}

TEST_CASE("fault rate: the observed count matches the expected count for any run length") {
  for (const uint64_t duration_us : {100'000, 900'000, 2'500'000, 10'000'000, 60'000'000}) {
    const FaultRate sum = sum_of_runs(1'000, duration_us, 10'000, UINT64_MAX);
    CAPTURE(duration_us);
    CAPTURE(sum.occurrences);
    CAPTURE(sum.expected_millionths);
    CHECK(std::abs(sigmas(sum)) < 4);
    CHECK(sum.overdue_us == 0);
  }
}

TEST_CASE("fault rate: a fault that stops recurring is far below expectation and overdue") {
  const FaultRate sum = sum_of_runs(1'000, 10'000'000, 100, 1);
  CHECK(sigmas(sum) < -5);
  CHECK(sum.overdue_us > 100'000'000);
}

TEST_CASE("fault rate: no fault is expected while it is not armed") {
  const FaultPlan plan = plan_of(1'000);
  FaultRateTracker tracker(plan);
  tracker.record_due(kKind, 5);
  tracker.arm(kKind, 1'000'000);
  tracker.disarm_all(900'000);
  const FaultRate& rate = tracker.rates()[size_t(kKind)];
  CHECK(rate.occurrences == 0);
  CHECK(rate.expected_millionths == 0);
}

TEST_CASE("fault rate: the expected count is the integral of the hazard rate") {
  CHECK(expected_in_wait(0, 2'000'000) == 0);
  for (const uint64_t age_us : {1'000, 500'000, 1'000'000, 1'800'000}) {
    const double exact = std::log(2e6 / (2e6 - double(age_us)));
    CHECK(double(expected_in_wait(age_us, 2'000'000)) / 1e6 ==
          doctest::Approx(exact).epsilon(1e-3));
  }
  CHECK(expected_in_wait(3'000'000, 2'000'000) ==
        expected_in_wait(2'000'000, 2'000'000) + 1'000'000);
}

}  // namespace
}  // namespace vordb::sim::fault_rate_test

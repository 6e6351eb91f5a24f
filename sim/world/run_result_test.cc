#include "sim/world/run_result.h"

#include <doctest/doctest.h>

#include "sim/scenario/scenario.h"

namespace run_result_test {

using vordb::sim::evaluate_outcome;
using vordb::sim::RunOutcome;
using vordb::sim::RunResult;
using vordb::sim::Scenario;

TEST_CASE("run result: the minimum activity of a short run scales with its uptime") {
  Scenario scenario;
  scenario.duration_ms = 3000;
  scenario.minimum.full_run_ms = 10'000;
  scenario.minimum.acknowledged_mutations = 400;
  const auto outcome = [&](uint64_t up_us, uint64_t acknowledged) {
    RunResult result;
    result.uptime_us = up_us;
    result.clients.load_writes = acknowledged;
    evaluate_outcome(scenario, result);
    return result.outcome;
  };
  CHECK(outcome(3'000'000, 30) == RunOutcome::kPass);
  CHECK(outcome(3'000'000, 29) == RunOutcome::kUnderTested);
  CHECK(outcome(80'000'000, 400) == RunOutcome::kPass);  // the load may outlast duration_ms
  CHECK(outcome(300'000, 3) == RunOutcome::kPass);
  CHECK(outcome(300'000, 2) == RunOutcome::kUnderTested);
}

TEST_CASE("run result: low activity excludes stalled runs and runs with another coverage gap") {
  Scenario scenario;
  scenario.duration_ms = 3000;
  scenario.minimum.full_run_ms = 10'000;
  scenario.minimum.acknowledged_mutations = 400;
  RunResult result;
  result.uptime_us = 3'000'000;
  const auto is_low_activity = [&](uint64_t acknowledged) {
    result.clients.load_writes = acknowledged;
    evaluate_outcome(scenario, result);
    return result.is_low_activity;
  };
  CHECK(is_low_activity(29));
  CHECK_FALSE(is_low_activity(30));
  CHECK_FALSE(is_low_activity(0));
  result.uptime_us = 20'000;  // too short to expect a write
  CHECK(is_low_activity(0));
  result.uptime_us = 3'000'000;
  result.faults.rates[0].overdue_us = 1;
  CHECK_FALSE(is_low_activity(29));
  CHECK_FALSE(is_low_activity(30));
}

}  // namespace run_result_test

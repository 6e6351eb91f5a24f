#include "sim/world/run_result.h"

#include <doctest/doctest.h>

#include "sim/scenario/scenario.h"

namespace run_result_test {

using vordb::sim::evaluate_outcome;
using vordb::sim::is_load_complete;
using vordb::sim::RunResult;
using vordb::sim::Scenario;

TEST_CASE("run result: the load is extended, within a limit, until it has the required writes") {
  Scenario scenario;
  scenario.duration_ms = 3000;
  scenario.minimum.full_run_ms = 10'000;
  scenario.minimum.acknowledged_mutations = 400;  // scaled to 30
  vordb::sim::ClientStats clients;
  CHECK(is_load_complete(scenario, clients, 3'000'000));  // no operation could write
  scenario.workload.weights[size_t(vordb::Operation::kPut)] = 1;
  clients.load_writes = 29;
  CHECK_FALSE(is_load_complete(scenario, clients, 29'999'999));
  CHECK(is_load_complete(scenario, clients, 30'000'000));
  clients.load_writes = 30;
  CHECK_FALSE(is_load_complete(scenario, clients, 2'999'999));
  CHECK(is_load_complete(scenario, clients, 3'000'000));
  clients.load_writes = 0;
  clients.skipped = 1;
  CHECK(is_load_complete(scenario, clients, 3'000'000));
}

TEST_CASE("run result: low activity excludes stalled runs and runs with another coverage gap") {
  Scenario scenario;
  scenario.duration_ms = 3000;
  scenario.minimum.full_run_ms = 10'000;
  scenario.minimum.acknowledged_mutations = 400;
  RunResult result;
  const auto is_low_activity = [&](uint64_t acknowledged) {
    result.clients.load_writes = acknowledged;
    evaluate_outcome(scenario, result);
    return result.is_low_activity;
  };
  CHECK(is_low_activity(29));
  CHECK_FALSE(is_low_activity(30));
  CHECK_FALSE(is_low_activity(0));
  result.is_node_lost = true;
  CHECK(is_low_activity(0));
  result.is_node_lost = false;
  result.faults.rates[0].overdue_us = 1;
  CHECK_FALSE(is_low_activity(29));
  CHECK_FALSE(is_low_activity(30));
}

}  // namespace run_result_test

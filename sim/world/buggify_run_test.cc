// Complete runs with randomized knobs and enabled fault points.
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <string_view>

#include "core/env/knobs.h"
#include "sim/random/fault_point_injector.h"
#include "sim/replay/recorded_run_test.h"
#include "sim/replay/replay.h"
#include "sim/scenario/scenario_file_test.h"
#include "sim/world/world.h"

namespace buggify_run_test {

using namespace vordb;
using namespace vordb::sim;

namespace {

Scenario buggify_scenario(const std::string& name) {
  return load_scenario(name, {{"/duration_ms", "2000"},
                              {"/settle_ms", "100"},
                              {"/faults/swarm", "false"},
                              {"/faults/max_random_knobs", "8"},
                              {"/faults/fault_points_per_million", "300000"},
                              {"/minimum", "{}"}});
}

}  // namespace

TEST_CASE(
    "buggify: a cluster with randomized knobs and fault points loses nothing and replays exactly" *
    doctest::test_suite("long")) {
  std::set<std::string> fired;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    const Scenario scenario = buggify_scenario(seed % 2 == 0 ? "partitions" : "three-node-crashes");
    const RecordedResult run = run_and_record(scenario, seed);
    for (const Violation& violation : run.result.findings.violations())
      FAIL_CHECK(seed << ": " << to_string(violation.property) << ": " << violation.text);
    for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point) {
      if (run.result.fault_points.fault_points[fault_point].fire_count > 0)
        fired.insert(fault_point_name(fault_point));
    }
    Replay replay(run.recording, scenario);
    while (replay.advance()) {
    }
    CHECK(replay.result().hash == run.result.hash);
    CHECK_MESSAGE(replay.verdict().is_match, replay.verdict().text);
  }
  CHECK(fired.size() > fault_point_count() / 3);
}

TEST_CASE("buggify: knobs return to their defaults when faults stop") {
  const Scenario scenario = buggify_scenario("three-node-crashes");
  World world(scenario, 5);
  world.start();
  uint64_t non_default = 0;
  while (world.advance()) {
    const bool faults_stopped = std::string_view(world.phase()) == "settle";
    for (uint32_t node = 0; node < world.node_count(); ++node) {
      if (world.node(node).knobs() == kDefaultKnobs) continue;
      ++non_default;
      CHECK_FALSE(faults_stopped);
    }
  }
  CHECK(world.result().findings.has_no_violations());
  CHECK(non_default > 0);
}

TEST_CASE("disk oracle: a corrupt clock record is not reported as a missing dot") {
  const Scenario scenario = parse_scenario(R"({
    "name": "rot", "duration_ms": 300, "clients": {"count": 2}, "buckets": [{"name": "b"}],
    "operations": {"put": 1, "get": 1}, "faults": {"bit_rot_every_ms": 100, "swarm": false}})")
                                .value();
  for (uint64_t seed = 1; seed <= 10; ++seed)
    CHECK(
        World(scenario, seed).run().findings.count(Property::kVnodeClockMonotonic).failed_checks ==
        0);
}

}  // namespace buggify_run_test

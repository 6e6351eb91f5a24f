// Tests that blame() finds the cause of failures whose cause is known.
#include "sim/replay/blame.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "sim/replay/debugger.h"
#include "sim/replay/recorded_run_test.h"
#include "sim/scenario/scenario_file_test.h"

namespace vordb::sim::blame_test {
namespace {

using Overrides = std::vector<std::pair<std::string, std::string>>;

// Clients time out after 700 ms. The only fault is a one-way partition between the two nodes, which
// can last longer than that.
Scenario one_way_partition() {
  Overrides overrides = {{"/nodes/count", "2"},
                         {"/clients/count", "2"},
                         {"/duration_ms", "2000"},
                         {"/clients/response_deadline_ms", "700"},
                         {"/faults/swarm", "false"}};
  for (const char* fault : {"loss", "duplication", "delay", "reset", "reordering", "split",
                            "isolate", "bridge", "ring", "clog"})
    overrides.emplace_back("/faults/" + std::string(fault) + "_every_ms", "0");
  return load_scenario("partitions", overrides);
}

Recording failing_recording(const Scenario& scenario) {
  for (uint64_t seed = 1; seed < 100; ++seed) {
    RecordedResult run = run_and_record(scenario, seed);
    if (!run.result.findings.has_no_violations()) return std::move(run.recording);
  }
  FAIL("no seed fails");
  return {};
}

BlameOptions options_for(uint32_t forks) {
  BlameOptions options;
  options.forks = forks;
  options.has_time = [] { return true; };
  return options;
}

TEST_CASE("blame: finds the decision that partitions the network" * doctest::test_suite("long")) {
  const Scenario scenario = one_way_partition();
  const Recording recording = failing_recording(scenario);
  const absl::StatusOr<BlameResult> blame = sim::blame(recording, scenario, options_for(8));
  REQUIRE_MESSAGE(blame.ok(), blame.status().ToString());
  CHECK(blame->property == Property::kResponseWithinDeadline);
  CHECK(blame->is_complete);
  REQUIRE(blame->curve.size() > 8);
  CHECK(blame->curve.front().prefix_length == 0);
  CHECK(blame->curve.back().prefix_length == blame->decisions);
  CHECK(blame->curve.back().failed_forks == blame->forks);
  REQUIRE(!blame->jumps.empty());
  for (const BlameJump& jump : blame->jumps) {
    CHECK(jump.is_exact());
    CHECK(jump.rise() >= min_rise(8));
  }
  const StreamKind worst = blame->jumps[0].last_decision.stream.kind;
  CHECK_MESSAGE((worst == StreamKind::kFault || worst == StreamKind::kInjection),
                describe_jump(*blame, blame->jumps[0]));
}

TEST_CASE("blame: returns a deterministic partial result when time runs out" *
          doctest::test_suite("long")) {
  const Scenario scenario = one_way_partition();
  const Recording recording = failing_recording(scenario);
  BlameOptions options = options_for(8);
  // The time runs out during the fifth point.
  int forks = 0;
  options.has_time = [&] { return forks < 4 * 8 + 3; };
  options.run_isolated = [&](uint32_t count, const std::function<bool(uint32_t)>& body) {
    uint32_t failed = 0;
    for (uint32_t fork = 0; fork < count; ++fork, ++forks) failed += body(fork);
    return failed;
  };
  const absl::StatusOr<BlameResult> blame = sim::blame(recording, scenario, options);
  forks = 0;
  const absl::StatusOr<BlameResult> again = sim::blame(recording, scenario, options);
  REQUIRE_MESSAGE(blame.ok(), blame.status().ToString());
  REQUIRE_MESSAGE(again.ok(), again.status().ToString());
  CHECK(blame->curve == again->curve);
  CHECK(!blame->is_complete);
  CHECK(blame->curve.size() == 5);
  REQUIRE(!blame->jumps.empty());
  CHECK(!blame->jumps[0].is_exact());
  const absl::StatusOr<BlameResult> no_time = sim::blame(recording, scenario, options);
  CHECK(no_time->curve.size() == 1);
  CHECK(!no_time->is_complete);
}

TEST_CASE("blame: rejects a passing run and a recording that diverges") {
  const Scenario scenario = one_way_partition();
  uint64_t seed = 1;
  RecordedResult run = run_and_record(scenario, seed);
  while (!run.result.findings.has_no_violations()) run = run_and_record(scenario, ++seed);
  CHECK(sim::blame(run.recording, scenario, options_for(1)).status().message() ==
        "the recorded run has no violation to analyze");

  const Recording recording = failing_recording(scenario);
  recording.script->streams.begin()->second.at(0).bound += 1;
  const absl::Status diverged = sim::blame(recording, scenario, options_for(1)).status();
  CHECK(std::string(diverged.message()).starts_with("diverges from the recording at decision"));
}

}  // namespace
}  // namespace vordb::sim::blame_test

// End-to-end tests of `vordb-sim shrink`.
#include <doctest/doctest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "server/process_tests/process_harness.h"

namespace vordb::server::shrink_process_test {
namespace {

using Json = nlohmann::json;

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim ";
const std::string kScenarios = std::string(VORDB_SOURCE_DIR) + "/scenarios/";
// The response deadline is shorter than a network partition, so some seeds fail.
const std::string kShortDeadline = kScenarios +
                                   "partitions.json --set duration_ms=4000 --set clients.count=1 "
                                   "--set clients.response_deadline_ms=700 ";
const std::string kPasses = kScenarios +
                            "one-node-crashes.json --set duration_ms=300 --set settle_ms=0 "
                            "--set clients.count=2 ";
constexpr int kUsage = 2;

// Records the first seed whose run exits with `status` after at least `min_events` events, and
// returns the path of the recording.
std::string record(const TempDir& dir, const std::string& scenario, int status,
                   uint64_t min_events = 0) {
  std::string file = dir.path() + "/run.rec";
  for (int seed = 1; seed < 100; ++seed) {
    const std::string run = kSim + "run " + scenario + "--seed " + std::to_string(seed);
    const ProgramResult result = run_command(run + " --json --record " + file);
    if (result.exit_status == status && Json::parse(result.out)["events"] >= min_events)
      return file;
  }
  FAIL("no seed exits with the requested status");
  return file;
}

Json json_of(const ProgramResult& result, int status) {
  REQUIRE_MESSAGE(result.exit_status == status, result.out, result.err);
  Json json = Json::parse(result.out, nullptr, false);
  REQUIRE_FALSE(json.is_discarded());
  return json;
}

}  // namespace

TEST_CASE("shrink: produces a much smaller recording with the same violation" *
          doctest::test_suite("long")) {
  TempDir dir;
  // The bootstrap and the timers, up to about 8,000 events, cannot be removed.
  const std::string file = record(dir, kShortDeadline, 1, 42'000);
  const std::string small = dir.path() + "/small.rec";
  // A search that ends at its time limit has a result that depends on the speed of the machine.
  const Json json =
      json_of(run_command(kSim + "shrink " + file + " -o " + small + " --seconds 36000 --json"), 0);
  CHECK(json["minimal"] == true);
  CHECK(json["property"] == "response_within_deadline");
  for (const char* measure : {"events", "decisions", "calls"})
    CHECK(json[measure]["after"].get<uint64_t>() * 5 <= json[measure]["before"].get<uint64_t>());
  CHECK(json["faults"]["after"] >= 1);
  CHECK(json["faults"]["after"] <= json["faults"]["before"]);
  CHECK(json["nodes"]["before"] == 5);
  CHECK(json["replay"] == "vordb-sim replay " + small + " --verbose");
  CHECK(json["load_events"] < json["events"]["after"]);
  const auto timeline = json["timeline"].get<std::vector<std::string>>();
  // A single partition can cause more connection events than a summary shows.
  REQUIRE(timeline.size() == std::min<size_t>(json["timeline_lines"].get<size_t>(), 24));
  CHECK(timeline.back().contains("VIOLATED response_within_deadline"));
  CHECK(std::ranges::any_of(timeline,
                            [](const std::string& line) { return line.contains("fault "); }));

  const Json replayed = json_of(run_command(kSim + "replay " + small + " --json"), 1);
  CHECK(replayed["replay_is_same"] == true);
  CHECK(replayed["hash"] == json["hash"]);
  CHECK(replayed["events"] == json["events"]["after"]);
  const Json before = json_of(run_command(kSim + "replay " + file + " --json"), 1);
  CHECK(before["events"] == json["events"]["before"]);

  // An already shrunk recording can be shrunk again.
  const std::string same = dir.path() + "/same.rec";
  const ProgramResult text = run_command(kSim + "shrink " + small + " -o " + same + " --seconds 1");
  CHECK(text.exit_status == 0);
  CHECK(text.out.contains(": response_within_deadline: client"));
  CHECK(text.out.contains(" s  VIOLATED response_within_deadline: client"));
  CHECK(text.out.contains("\nvordb-sim replay " + same + " --verbose\n"));
  CHECK(json_of(run_command(kSim + "replay " + same + " --json"), 1)["replay_is_same"] == true);
}

TEST_CASE("shrink: a passing run and invalid arguments are usage errors") {
  TempDir dir;
  const std::string file = record(dir, kPasses, 0);
  const std::string small = dir.path() + "/small.rec";
  const auto check_rejected = [](const std::string& arguments, const std::string& error) {
    const ProgramResult result = run_command(kSim + "shrink " + arguments);
    CHECK_MESSAGE(result.exit_status == kUsage, arguments);
    CHECK_MESSAGE(result.err.contains(error), result.err);
  };
  check_rejected(file + " -o " + small,
                 "the run ends with PASS; only a run with a violation can be shrunk");
  check_rejected("/nowhere/run.rec -o " + small, "/nowhere/run.rec: cannot be read");
  check_rejected(kScenarios + "kill.json -o " + small, "not a recording");
  check_rejected(file + " -o " + small + " --seconds 0", "--seconds expects a number from 1");
  check_rejected(file, "--out is required");
  CHECK(read_file(small).empty());
}

}  // namespace vordb::server::shrink_process_test

// End-to-end tests of `vordb-sim swarm`: failure reports, resuming and sharding. They use tiny runs
// with the canary enabled, which fails one run in a hundred.
#include <doctest/doctest.h>
#include <signal.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <string>
#include <system_error>

#include <nlohmann/json.hpp>

#include "server/process_tests/process_harness.h"

namespace vordb::server::swarm_failures_test {
namespace {

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim";
const std::string kScenarios = std::string(VORDB_SOURCE_DIR) + "/scenarios/";
const std::string kTiny =
    " --set duration_ms=20 --set settle_ms=0 --set clients.count=1 --set canary=true ";

ProgramResult swarm(const std::string& arguments) {
  return run_command(kSim + " swarm " + kScenarios + "one-node-crashes.json" + kTiny + arguments);
}

bool has(const std::string& text, const std::string& part) { return text.contains(part); }

// Removes the timings, which differ between otherwise identical swarms.
std::string without_times(const std::string& text) {
  return std::regex_replace(text, std::regex("[0-9-]+/s\\)|in [0-9]+ ms"), "");
}

std::set<uint64_t> seeds_of(const nlohmann::json& swarm) {
  std::set<uint64_t> seeds;
  for (const nlohmann::json& seed : swarm["seeds"]) seeds.insert(seed["seed"].get<uint64_t>());
  return seeds;
}

TEST_CASE("swarm failures: each signature has one report, whose commands reproduce it") {
  TempDir dir;
  const std::string keep = dir.path() + "/kept it";
  const ProgramResult result = swarm("--seeds 1..300 --shrink-seconds 1 --keep '" + keep +
                                     "' --markdown " + dir.path() + "/m.md");
  REQUIRE(result.exit_status == 1);
  std::smatch block;
  const std::regex pattern(
      "\nFAILURE canary in ([0-9]+) of 300 runs.*\n  expected:  Tests failure reporting: .*\n"
      "  observed:  this run fails on purpose.*\n  timeline:\n(    .*\n)+"
      "  replay:    (vordb-sim run .*)\n             vordb-sim replay '.*small.rec' --verbose\n  "
      "version:   .*\n  signature: (canary-[0-9a-f]{8})\n");
  REQUIRE_MESSAGE(std::regex_search(result.out, block, pattern), result.out, result.err);
  CHECK_FALSE(has(block.suffix().str(), "FAILURE"));
  CHECK(has(block.str(), "VIOLATED canary"));
  const std::string signature = block[4], replay = block[3];
  const ProgramResult again = run_command(std::string(VORDB_BIN_DIR) + "/" + replay);
  CHECK(again.exit_status == 1);
  CHECK_MESSAGE(has(again.out, "  signature: " + signature + "\n"), replay, again.out);
  CHECK(has(again.out, replay));
  for (const std::string end : {".rec", ".small.rec"})
    CHECK(run_command(kSim + " replay '" + keep + "/one-node-crashes-" + signature + end + "'")
              .exit_status == 1);
  const std::string markdown = read_file(dir.path() + "/m.md");
  CHECK(has(markdown, "| one-node-crashes | VIOLATION | 300 of 300 | "));
  CHECK(has(markdown, "<summary><code>" + signature + "</code>: "));
  CHECK(has(markdown, "```sh\n" + replay + "\n```\n"));
}

TEST_CASE("swarm failures: nothing is saved without a failure or with an empty --keep") {
  TempDir dir;
  const std::string keep = dir.path() + "/kept";
  CHECK(swarm("--set canary=false --seeds 1..4 --keep " + keep).exit_status != 1);
  CHECK(access(keep.c_str(), F_OK) != 0);
  CHECK(run_command("cd " + dir.path() + " && " + kSim + " swarm " + kScenarios +
                    "one-node-crashes.json" + kTiny + "--seeds 1..300 --keep ''")
            .exit_status == 1);
  CHECK(access((dir.path() + "/vordb-sim-failures").c_str(), F_OK) != 0);
}

TEST_CASE("swarm failures: the exit code is the most severe of all scenarios") {
  const ProgramResult both =
      run_command(kSim + " swarm " + kScenarios + "one-node-crashes.json " + kScenarios +
                  "kill.json" + kTiny + "--seeds 1..2 --keep '' --json");
  CHECK_MESSAGE(both.exit_status == 3, both.err);
  const nlohmann::json json = nlohmann::json::parse(both.out);
  REQUIRE(json["swarms"].size() == 2);
  CHECK(json["swarms"][0]["scenario"] == "one-node-crashes");
  CHECK(json["swarms"][1]["runs"] == 2);
}

TEST_CASE("swarm failures: scenarios with the same name keep separate recordings" *
          doctest::test_suite("long")) {
  TempDir dir;
  const ProgramResult result =
      run_command(kSim + " swarm " + kScenarios + "one-node-crashes.json " + kScenarios +
                  "one-node-crashes.json" + kTiny +
                  "--seeds 1..300 --shrink-seconds 0 --json --keep " + dir.path());
  const nlohmann::json json = nlohmann::json::parse(result.out);
  std::set<std::string> recordings;
  for (const nlohmann::json& each : json["swarms"])
    recordings.insert(each["failures"].at(0)["recording"].get<std::string>());
  CHECK(recordings.size() == 2);
  for (const std::string& recording : recordings) CHECK(std::filesystem::exists(recording));
}

TEST_CASE("swarm: no runs, no writes or a fault without effect is UNDER-TESTED") {
  TempDir dir;
  const std::string file = dir.path() + "/minimal.json";
  std::ofstream(file) << R"({"name": "minimal", "duration_ms": 100, "buckets": [{"name": "b"}],
      "clients": {"count": 2}, "operations": {"put": 1}, "faults": {"swarm": false}})";
  const std::string command = kSim + " swarm " + file + " --keep '' --seeds 1..2 ";
  CHECK(run_command(command).exit_status == 0);
  CHECK(run_command(command + "--set faults.clock_drift_every_ms=10").exit_status == 0);
  const auto check_under_tested = [](const std::string& line, const std::string& reason) {
    const ProgramResult result = run_command(line);
    CHECK_MESSAGE((result.exit_status == 3 && has(result.out, reason)), line, result.out,
                  result.err);
  };
  check_under_tested(command + "--shard 3/4", "no seeds");
  check_under_tested(command + "--set operations={}", "no writes");
  check_under_tested(command + "--set operations.put=0 --set operations.get=1", "no writes");
  check_under_tested(kSim + " run " + file + " --set operations={}", "no writes");
  check_under_tested(command + "--set faults.crash_every_ms=1000000", "crash is never enabled");
}

TEST_CASE("swarm: only a large swarm must reach every fault and required property") {
  TempDir dir;
  const std::string file = dir.path() + "/rare.json";
  std::ofstream(file) << R"({"name": "rare", "duration_ms": 100, "settle_ms": 0,
      "buckets": [{"name": "b", "keys": 1}], "clients": {"count": 1, "max_think_us": 100000},
      "operations": {"put": 1}, "faults": {"targeted_crash_per_million": 1},
      "minimum": {"required_properties": ["set_expiry"]}})";
  for (const int seeds : {10, 100}) {
    const ProgramResult result =
        run_command(kSim + " swarm " + file + " --keep '' --seeds 1.." + std::to_string(seeds));
    CHECK_MESSAGE(result.exit_status == (seeds == 10 ? 0 : 3), result.out, result.err);
    CHECK(has(result.out, "targeted_crash never took effect"));
    CHECK(has(result.out, "set_expiry was never exercised"));
  }
}

TEST_CASE("swarm: at most half of the runs may miss the minimum number of writes") {
  TempDir dir;
  const std::string file = dir.path() + "/minimal.json";
  std::ofstream(file) << R"({"name": "minimal", "duration_ms": 100, "buckets": [{"name": "b"}],
      "clients": {"count": 2}, "operations": {"put": 1}, "faults": {"swarm": false},
      "minimum": {"acknowledged": 1000000, "full_run_ms": 100}})";
  std::set<uint64_t> writes;
  const std::string run = kSim + " run " + file + " --json --seed ";
  for (const char* seed : {"1", "2"})
    writes.insert(nlohmann::json::parse(run_command(run + seed).out)["clients"]["load_writes"]
                      .get<uint64_t>());
  REQUIRE(writes.size() == 2);
  const uint64_t most = *writes.rbegin();
  const auto swarm_with_minimum = [&](uint64_t minimum) {
    return run_command(kSim + " swarm " + file + " --keep '' --seeds 1..2 --junit " + dir.path() +
                       "/s.xml --markdown " + dir.path() +
                       "/s.md --set minimum.acknowledged=" + std::to_string(minimum));
  };

  const ProgramResult half = swarm_with_minimum(most);
  CHECK(half.exit_status == 0);
  CHECK(has(half.out, "of the required " + std::to_string(most) + " writes"));
  CHECK(has(read_file(dir.path() + "/s.xml"), "failures=\"0\""));
  CHECK(has(read_file(dir.path() + "/s.xml"), "<system-out>"));
  CHECK(has(read_file(dir.path() + "/s.md"), "1 of 2 runs"));

  CHECK(swarm_with_minimum(*writes.begin()).exit_status == 0);
  CHECK(swarm_with_minimum(most + 1).exit_status == 3);
  CHECK(has(read_file(dir.path() + "/s.xml"), "failures=\"1\""));
  CHECK(has(read_file(dir.path() + "/s.md"), "2 of 2 runs acknowledged too few writes"));
}

TEST_CASE("swarm: a full-length run without writes fails it, with the verdict of `run`") {
  TempDir dir;
  const std::string file = dir.path() + "/rare.json";
  std::ofstream(file) << R"({"name": "rare", "duration_ms": 500, "buckets": [{"name": "b"}],
      "clients": {"count": 1}, "operations": {"put": 1, "get": 3000},
      "minimum": {"full_run_ms": 500}})";
  const ProgramResult result =
      run_command(kSim + " swarm " + file + " --keep '' --seeds 1..20 --json");
  CHECK(result.exit_status == 3);
  const nlohmann::json report = nlohmann::json::parse(result.out);
  const std::string run = kSim + " run " + file + " --json --seed ";
  int passed = 0;
  for (const nlohmann::json& seed : report["seeds"]) {
    CHECK(nlohmann::json::parse(run_command(run + seed["seed"].dump()).out)["outcome"] ==
          seed["outcome"]);
    passed += seed["outcome"] == "PASS";
  }
  CHECK(passed >= 10);  // otherwise the proportion alone would fail the swarm
}

TEST_CASE("swarm: writes before and after the load do not count towards the minimum") {
  TempDir dir;
  const std::string file = dir.path() + "/stalled.json";
  std::ofstream(file) << R"({"name": "stalled", "duration_ms": 3000, "nodes": {"count": 3},
      "buckets": [{"name": "b", "write_quorum": 3}], "operations": {"put": 1},
      "timeline": [{"at_ms": 0, "do": "partition", "node": "n0"}]})";
  CHECK(run_command(kSim + " run " + file).exit_status == 3);
  CHECK(run_command(kSim + " swarm " + file + " --keep '' --seeds 1..2").exit_status == 3);
}

TEST_CASE("swarm state: a resumed swarm reports the same as an uninterrupted one" *
          doctest::test_suite("long")) {
  TempDir dir;
  const std::string state = dir.path() + "/s.db", seeds = "--seeds 1..400 --keep '' ";
  const std::string whole = without_times(swarm(seeds).out);
  // Start a much larger swarm and interrupt it once it has stored some runs.
  const std::string err = dir.path() + "/err";
  const int process = std::stoi(
      swarm("--seeds 1..100000 --keep '' --state " + state + " >/dev/null 2>" + err + " & echo $!")
          .out);
  std::error_code size_error;
  CHECK(poll_until(20'000, [&] {
    const auto size = std::filesystem::file_size(state + "-wal", size_error);
    return !size_error && size > 500'000;
  }));
  kill(process, SIGINT);
  CHECK(poll_until(20'000, [&] { return has(read_file(err), "interrupted by signal 2"); }));
  CHECK(poll_until(20'000, [&] { return kill(process, 0) != 0; }));
  std::smatch completed;
  const std::string errors = read_file(err);
  REQUIRE(std::regex_search(errors, completed, std::regex("([0-9]+) of 100000 runs completed")));
  CHECK(std::stoi(completed[1]) > 5);
  const ProgramResult resumed = swarm(seeds + "--state " + state);
  CHECK_MESSAGE(without_times(resumed.out) == whole, resumed.out, resumed.err);
  // All seeds are stored now, so none is run.
  const ProgramResult none = swarm(seeds + "--state " + state + " --json");
  CHECK(nlohmann::json::parse(none.out)["runs"] == 400);
}

TEST_CASE("swarm state: runs with other settings are reported and not counted") {
  TempDir dir;
  const std::string state = dir.path() + "/s.db";
  swarm("--seeds 1..3 --keep '' --state " + state);
  const ProgramResult other =
      swarm("--set duration_ms=21 --seeds 1..4 --keep '' --json --state " + state);
  CHECK_MESSAGE(has(other.err, "holds 3 runs with a different scenario or settings"), other.err);
  CHECK(nlohmann::json::parse(other.out)["runs"] == 4);
  const ProgramResult invalid =
      swarm("--seeds 1..4 --state " + kScenarios + "one-node-crashes.json");
  CHECK(invalid.exit_status == 2);
  CHECK(has(invalid.err, "one-node-crashes.json: "));
}

TEST_CASE("swarm shards: shards are disjoint and cover all seeds") {
  std::set<uint64_t> all;
  size_t sum = 0;
  for (const char* shard : {"1/3", "2/3", "3/3"}) {
    const ProgramResult result =
        swarm(std::string("--seeds 11..20 --keep '' --json --shard ") + shard);
    const std::set<uint64_t> seeds = seeds_of(nlohmann::json::parse(result.out));
    sum += seeds.size();
    all.insert(seeds.begin(), seeds.end());
  }
  CHECK(sum == 10);
  CHECK(all.size() == 10);
}

}  // namespace
}  // namespace vordb::server::swarm_failures_test

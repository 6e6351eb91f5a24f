// End-to-end simulation tests: regression seeds and swarms. vordb-sim exits with a nonzero status
// on a violation, and if a property was never exercised.
#include <doctest/doctest.h>

#include <fstream>
#include <string>

#include "core/wire/sanitized_test.h"
#include "server/process_tests/process_harness.h"
#include "sim/replay/seed_test.h"

namespace vordb::server::swarm_test {
namespace {

ProgramResult swarm(const std::string& arguments, const std::string& scenario) {
  return run_command(std::string(VORDB_BIN_DIR) + "/vordb-sim swarm " + VORDB_SOURCE_DIR +
                     "/scenarios/" + scenario + ".json --keep '' " + arguments);
}

constexpr int kViolation = 1;
constexpr int kUsage = 2;
constexpr int kUnderTested = 3;

// Accepts UNDER-TESTED, because a few seeds may not exercise every property.
void check_passes(const std::string& arguments, const std::string& scenario = "one-node-crashes") {
  const ProgramResult result = swarm(arguments, scenario);
  CHECK_MESSAGE((result.exit_status == 0 || result.exit_status == kUnderTested), scenario, " ",
                arguments, ": status ", result.exit_status, "\n", result.out, result.err);
}

std::string test_seeds(uint64_t from, uint64_t count) {
  const uint64_t first = sim::first_test_seed() + from;
  return " --seeds " + std::to_string(first) + ".." + std::to_string(first + count - 1);
}

size_t count_of(const std::string& text, const std::string& part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

// Sanitized builds are ten times slower and run only ten seeds, too few for full coverage.
void check_hundred(uint64_t from) {
  if (kSanitized) return check_passes("--set duration_ms=3000 --jobs 2" + test_seeds(from, 10));
  // At the scenario's interval, these short runs would have so few sync failures that occasionally
  // none takes effect.
  const std::string arguments =
      "--set duration_ms=3000 --set faults.sync_failure_every_ms=1000 --jobs 2" +
      test_seeds(from, 100);
  const ProgramResult result = swarm(arguments, "one-node-crashes");
  CHECK_MESSAGE(result.exit_status == 0, arguments, ": status ", result.exit_status, "\n",
                result.out, result.err);
}

TEST_CASE("swarm: 100 seeds of one node under crashes and disk faults" *
          doctest::test_suite("long")) {
  check_hundred(0);
}

TEST_CASE("swarm: 100 more seeds of one node" * doctest::test_suite("long")) { check_hundred(100); }

// Each scenario gets a few seeds of its own, because equal seeds would select the same faults and
// fault points. Full property coverage is left to the nightly run.
static void check_scenarios(uint64_t from, std::initializer_list<const char*> scenarios) {
  constexpr uint64_t kSeeds = 6;
  for (const char* scenario : scenarios) {
    check_passes("--set duration_ms=4000 --jobs 2" + test_seeds(from, kSeeds), scenario);
    from += kSeeds;
  }
}

TEST_CASE("swarm: the cluster scenarios pass" * doctest::test_suite("long")) {
  check_scenarios(0, {"three-node-crashes", "partitions", "clocks-and-disks", "ttl-and-deletes",
                      "membership-churn", "buckets", "bootstrap", "users"});
  check_scenarios(200, {"growth"});
}

TEST_CASE("swarm: the chaos scenarios pass" * doctest::test_suite("long")) {
  check_scenarios(
      48, {"everything", "kill", "partition-delay", "combined", "permanent-faults", "large-set"});
}

TEST_CASE("swarm: no request waits for a timer while nothing fails" * doctest::test_suite("long")) {
  check_passes("--jobs 2" + test_seeds(0, 10), "healthy");
}

TEST_CASE("swarm: counters and sets survive lost records" * doctest::test_suite("long")) {
  for (const char* scenario : {"lost-counters", "lost-elements"})
    check_passes("--jobs 2 --seeds 1..20", scenario);
}

TEST_CASE("swarm: the Redis scenarios pass" * doctest::test_suite("long")) {
  for (const char* scenario : {"redis", "job-queue", "fenced", "lost-records"})
    check_passes("--jobs 2 --seeds 1..6", scenario);
}

TEST_CASE("swarm: the scenarios of sites, stale replicas and bucket changes pass" *
          doctest::test_suite("long")) {
  for (const char* scenario : {"sites-3x3", "slow-link", "stale-replicas", "bucket-changes"})
    check_passes("--jobs 2 --seeds 1..4", scenario);
}

TEST_CASE("swarm: backups include the recent writes of all sites") {
  check_passes("--jobs 2 --seeds 1..60", "backups");
}

TEST_CASE("swarm: nodes recover from a hot key and from overload" * doctest::test_suite("long")) {
  for (const char* scenario : {"hot-key", "overload", "large-values"})
    check_passes("--jobs 2" + test_seeds(0, 6), scenario);
}

TEST_CASE("run: the three chaos scenarios pass with full coverage at their default seeds" *
          doctest::test_suite("long")) {
  for (const std::string scenario : {"kill", "partition-delay", "combined"}) {
    const ProgramResult result = run_command(std::string(VORDB_BIN_DIR) + "/vordb-sim run " +
                                             VORDB_SOURCE_DIR + "/scenarios/" + scenario + ".json");
    CHECK_MESSAGE(result.exit_status == 0, scenario, "\n", result.out, result.err);
  }
}

TEST_CASE("run: the seeds that have found a bug pass") {
  std::ifstream list(VORDB_SOURCE_DIR "/scenarios/regression_seeds.txt");
  size_t runs = 0;
  for (std::string line; std::getline(list, line);) {
    if (line.empty() || line.starts_with('#')) continue;
    const ProgramResult result = run_command(
        "cd '" VORDB_SOURCE_DIR "/scenarios' && '" VORDB_BIN_DIR "/vordb-sim' run " + line);
    CHECK_MESSAGE((result.exit_status == 0 || result.exit_status == kUnderTested), line, "\n",
                  result.out, result.err);
    ++runs;
  }
  CHECK(runs > 0);
}

TEST_CASE("swarm: drawn scenarios pass") {
  const ProgramResult result =
      run_command(std::string(VORDB_BIN_DIR) + "/vordb-sim swarm --random --keep '' --seeds 1..40");
  CHECK_MESSAGE(result.exit_status == 0, result.out, result.err);
}

TEST_CASE("run: a drawn scenario runs in the same way from its printed file") {
  const std::string run = std::string(VORDB_BIN_DIR) + "/vordb-sim run ";
  const auto hash_of = [](const std::string& command) {
    const ProgramResult result = run_command(command);
    const size_t at = result.out.find("\nhash ");
    REQUIRE_MESSAGE(at != std::string::npos, result.out, result.err);
    return result.out.substr(at, 38);
  };
  CHECK(hash_of(run + "--random --seed 7") ==
        hash_of(run + "--random --seed 7 --print-scenario | " + run + "/dev/stdin"));
}

TEST_CASE("swarm: the canary fails about one run in 100 and is reported") {
  const std::string arguments =
      "--set duration_ms=20 --set settle_ms=0 --set clients.count=1 --jobs 2 --seeds 1..300";
  const ProgramResult with = swarm(arguments + " --set canary=true", "one-node-crashes");
  CHECK(with.exit_status == kViolation);
  const size_t reported = count_of(with.out, ": VIOLATION: canary: this run fails on purpose");
  CHECK_MESSAGE((1 <= reported && reported <= 12), with.out);
  const ProgramResult without = swarm(arguments, "one-node-crashes");
  CHECK_MESSAGE(without.exit_status != kViolation, without.out);
  CHECK(count_of(without.out, "canary") == 0);
}

TEST_CASE("swarm: invalid or out-of-range numbers are usage errors") {
  for (const char* arguments :
       {"--seeds x", "--seeds 1", "--seeds 2..1", "--seeds -1..1",
        "--seeds 0..18446744073709551616", "--jobs 0", "--jobs -1", "--jobs 257",
        "--jobs 4294967297", "--jobs 1.5", "--shard 0/2", "--shard 3/2", "--shard 2",
        "--shrink-seconds -1", "--shrink-seconds x", "--set buckets.4294967295.keys=1",
        "--set duration_ms=1e999"}) {
    const ProgramResult result = swarm(arguments, "one-node-crashes");
    CHECK_MESSAGE(result.exit_status == kUsage, arguments, "\n", result.out, result.err);
    CHECK(result.out == "");
  }
}

}  // namespace
}  // namespace vordb::server::swarm_test

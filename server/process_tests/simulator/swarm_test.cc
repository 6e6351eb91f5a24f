// End-to-end simulation tests: regression seeds, and swarms of fresh seeds derived from the commit
// hash. vordb-sim exits with a nonzero status on a violation, and if a property was never
// exercised.
#include <doctest/doctest.h>

#include <string>

#include "core/wire/sanitized_test.h"
#include "server/process_tests/process_harness.h"
#include "sim/replay/fresh_seed_test.h"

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

std::string fresh_seeds(uint64_t from, uint64_t count) {
  const uint64_t first = sim::first_fresh_seed() + from;
  return " --seeds " + std::to_string(first) + ".." + std::to_string(first + count - 1);
}

size_t count_of(const std::string& text, const std::string& part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

// Disables knob randomization and fault points, which did not exist when these seeds failed.
void check_legacy_seed(const std::string& arguments,
                       const std::string& scenario = "one-node-crashes") {
  check_passes(
      arguments + " --set faults.max_random_knobs=0 --set faults.fault_points_per_million=0",
      scenario);
}

TEST_CASE("swarm: regression seeds in which expired data reappeared" *
          doctest::test_suite("long")) {
  for (const char* seed : {"2", "6", "9", "11", "25", "68"})
    check_legacy_seed(std::string("--set duration_ms=3000 --seeds ") + seed + ".." + seed);
  check_legacy_seed("--set duration_ms=3000 --set node.shards=1 --seeds 15..15");
}

TEST_CASE("swarm: regression seeds in which the timestamp of a response was not durable") {
  for (const char* seed : {"2059", "2100", "2143"})
    check_legacy_seed(
        std::string("--set duration_ms=3000 --set buckets.4.ttl_seconds=0 --set "
                    "buckets.5.ttl_seconds=0 --set buckets.6.ttl_seconds=0 --seeds ") +
        seed + ".." + seed);
}

// Each of these once reported a violation, caused by a bug in the node or in an oracle.
TEST_CASE("swarm: single-node regression seeds" * doctest::test_suite("long")) {
  for (const char* seed :
       {"900182",   "900089",   "900163",   "900450",   "900606",   "900114",  "900280",
        "900582",   "900595",   "900662",   "900268",   "900484",   "900534",  "500054",
        "91001197", "91001439", "91001516", "91001789", "92000006", "92002652"})
    check_legacy_seed(std::string("--seeds ") + seed + ".." + seed);
  check_legacy_seed(
      "--set faults.swarm=false --set faults.clock_step_every_ms=400 --set "
      "faults.crash_every_ms=400 --set faults.no_space_every_ms=0 --set "
      "faults.sync_failure_every_ms=0 --seeds 1034..1034");
  for (const char* seed : {"930149", "3267399143", "2074735560", "2405692506"})
    check_legacy_seed(std::string("--set duration_ms=3000 --seeds ") + seed + ".." + seed);
}

TEST_CASE("swarm: regression seeds with randomized knobs and fault points" *
          doctest::test_suite("long")) {
  for (const char* seed : {"6200036", "6200084"})
    check_passes(std::string("--set duration_ms=4000 --seeds ") + seed + ".." + seed);
  // A read showed a Redis key as expired although an uncommitted write had removed its TTL.
  check_passes(
      "--set duration_ms=3000 --set faults.sync_failure_every_ms=1000 --seeds "
      "1593434718..1593434718");
  // A counter was read while it was partially deleted.
  check_passes("--seeds 40333532..40333532");
  check_passes("--set duration_ms=4000 --seeds 6200072..6200072", "ttl-and-deletes");
  check_passes("--set duration_ms=4000 --seeds 6200154..6200154", "everything");
  // A node wrongly suspected a peer and rejected requests that only that peer may serve.
  check_passes("--set duration_ms=4000 --seeds 2026122277..2026122277", "ttl-and-deletes");
  // A node read from a different owner than the one it had written to.
  check_passes("--seeds 3649073425..3649073425", "bootstrap");
  // A page of a set included an element that a later read of the whole set lacked.
  check_passes("--set duration_ms=3000 --seeds 3797909355..3797909355");
  // A read returned a dot of a batch in flight, and its replica then rejected the read's context.
  check_passes("--set duration_ms=3000 --seeds 250330896..250330896");
  // Large reads were still shed five seconds after the fault that had slowed one down.
  check_passes("--set duration_ms=4000 --seeds 3646478754..3646478754", "three-node-crashes");
  // The owner that ran DEL still had a field that the read quorum had removed.
  check_passes("--seeds 87100228..87100228", "redis");
}

TEST_CASE("swarm: cluster regression seeds" * doctest::test_suite("long")) {
  check_legacy_seed("--set duration_ms=4000 --seeds 3320437489..3320437489", "membership-churn");
  check_legacy_seed("--set duration_ms=4000 --seeds 4086047703..4086047703", "everything");
  check_legacy_seed("--set duration_ms=4000 --seeds 6100009..6100009", "everything");
  // A partitioned owner purged data that the others had renewed.
  check_legacy_seed("--set duration_ms=4000 --seeds 6200010..6200010", "ttl-and-deletes");
  // A partition with idle owners blocked garbage collection in another partition.
  check_passes("--seeds 714000027..714000027", "membership-churn");
  // A rejoining node reverted to an older configuration than the one it was using.
  check_passes("--seeds 4123541899..4123541899", "membership-churn");
  // A departing member received the first batch of its missing data but never the next.
  check_passes("--set duration_ms=4000 --seeds 920000083..920000083", "everything");
  // A batch after a handoff rewrote the record of the dropped vnode.
  check_passes("--set clients.max_think_us=20000 --seeds 7400015..7400015", "membership-churn");
}

// Sanitized builds are ten times slower and run only ten seeds, too few for full coverage.
void check_hundred(uint64_t from) {
  if (kSanitized) return check_passes("--set duration_ms=3000 --jobs 2" + fresh_seeds(from, 10));
  // At the scenario's interval, these short runs would have so few sync failures that occasionally
  // none takes effect.
  const std::string arguments =
      "--set duration_ms=3000 --set faults.sync_failure_every_ms=1000 --jobs 2" +
      fresh_seeds(from, 100);
  const ProgramResult result = swarm(arguments, "one-node-crashes");
  CHECK_MESSAGE(result.exit_status == 0, arguments, ": status ", result.exit_status, "\n",
                result.out, result.err);
}

TEST_CASE("swarm: 100 fresh seeds of one node under crashes and disk faults" *
          doctest::test_suite("long")) {
  check_hundred(0);
}

TEST_CASE("swarm: 100 more fresh seeds of one node" * doctest::test_suite("long")) {
  check_hundred(100);
}

// Each scenario gets a few seeds of its own, because equal seeds would select the same faults and
// fault points. Full property coverage is left to the nightly run.
static void check_fresh_seeds(uint64_t from, std::initializer_list<const char*> scenarios) {
  constexpr uint64_t kSeeds = 6;
  for (const char* scenario : scenarios) {
    check_passes("--set duration_ms=4000 --jobs 2" + fresh_seeds(from, kSeeds), scenario);
    from += kSeeds;
  }
}

TEST_CASE("swarm: fresh seeds of the cluster scenarios pass" * doctest::test_suite("long")) {
  check_fresh_seeds(0, {"three-node-crashes", "partitions", "clocks-and-disks", "ttl-and-deletes",
                        "membership-churn", "buckets", "bootstrap", "users"});
}

TEST_CASE("swarm: fresh seeds of the chaos scenarios pass" * doctest::test_suite("long")) {
  check_fresh_seeds(48, {"everything", "kill", "partition-delay", "combined", "permanent-faults"});
}

TEST_CASE("swarm: fresh seeds recover from a hot key and from overload" *
          doctest::test_suite("long")) {
  for (const char* scenario : {"hot-key", "overload", "large-values"})
    check_passes("--jobs 2" + fresh_seeds(0, 6), scenario);
}

TEST_CASE("run: the three chaos scenarios pass with full coverage at their default seeds" *
          doctest::test_suite("long")) {
  for (const std::string scenario : {"kill", "partition-delay", "combined"}) {
    const ProgramResult result = run_command(std::string(VORDB_BIN_DIR) + "/vordb-sim run " +
                                             VORDB_SOURCE_DIR + "/scenarios/" + scenario + ".json");
    CHECK_MESSAGE(result.exit_status == 0, scenario, "\n", result.out, result.err);
  }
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

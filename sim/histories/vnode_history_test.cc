// Runs random histories of three owners for each profile (vnode_history_profiles.cc), with fixed
// seeds, with seeds that change with each commit, and with VORDB_HISTORIES further seeds.
#include <doctest/doctest.h>

#include <cstdlib>
#include <string>

#include "sim/histories/vnode_history.h"
#include "sim/replay/seed_test.h"

namespace vnode_history_test {

using vordb::sim::history_profiles;
using vordb::sim::HistoryProfile;
using vordb::sim::HistoryStats;
using vordb::sim::run_history;

namespace {

constexpr uint64_t kFixedSeeds = 100;
constexpr uint64_t kTestSeeds = 150;
constexpr uint64_t kMaxFailures = 5;

HistoryStats run(const HistoryProfile& profile, uint64_t first, uint64_t seeds,
                 uint64_t max_failures = kMaxFailures) {
  HistoryStats sum;
  uint64_t failed = 0;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const std::string name = profile.name;
    CAPTURE(name);
    CAPTURE(seed);
    HistoryStats one;
    const std::string error = run_history(profile, seed, &one);
    CHECK_MESSAGE(error.empty(), error);
    failed += !error.empty();
    sum.additions += one.additions;
    sum.lost_packets += one.lost_packets;
    sum.restarts += one.restarts;
    sum.lost_disks += one.lost_disks;
    sum.snapshots += one.snapshots;
    sum.dropped_buckets += one.dropped_buckets;
    sum.late_messages += one.late_messages;
    sum.fuzzed_messages += one.fuzzed_messages;
    sum.renewals += one.renewals;
    if (failed == max_failures) break;
  }
  return sum;
}

const HistoryProfile& profile(const std::string& name) {
  for (const HistoryProfile& p : history_profiles()) {
    if (p.name == name) return p;
  }
  FAIL("no such profile");
  return history_profiles().front();
}

HistoryStats run_profile(const std::string& name) {
  const HistoryProfile& chosen = profile(name);
  run(chosen, vordb::sim::first_test_seed(), kTestSeeds);
  const HistoryStats stats = run(chosen, 1, kFixedSeeds);
  CHECK(stats.restarts > kFixedSeeds);
  CHECK(stats.lost_packets > kFixedSeeds);
  CHECK(stats.additions > 10 * kFixedSeeds);
  return stats;
}

}  // namespace

TEST_CASE("histories of three owners: plain") { run_profile("plain"); }

TEST_CASE("histories of three owners: wiped disks" * doctest::test_suite("long")) {
  const HistoryStats stats = run_profile("wipes");
  CHECK(stats.lost_disks > kFixedSeeds);
  CHECK(stats.snapshots > kFixedSeeds / 2);
}

TEST_CASE("histories of three owners: disks restored from stale clones" *
          doctest::test_suite("long")) {
  CHECK(run_profile("restores").lost_disks > kFixedSeeds / 2);
}

TEST_CASE("histories of three owners: large clock skew" * doctest::test_suite("long")) {
  run_profile("skews");
}

TEST_CASE("histories of three owners: a lagging owner" * doctest::test_suite("long")) {
  run_profile("laggard");
}

TEST_CASE("histories of three owners: buckets are created and dropped" *
          doctest::test_suite("long")) {
  CHECK(run_profile("drops").dropped_buckets > kFixedSeeds);
}

TEST_CASE("histories of three owners: buckets are created and dropped, with wiped disks" *
          doctest::test_suite("long")) {
  const HistoryStats stats = run_profile("drops_wipes");
  CHECK(stats.dropped_buckets > kFixedSeeds);
  CHECK(stats.lost_disks > kFixedSeeds / 2);
}

TEST_CASE("histories of three owners: very late messages" * doctest::test_suite("long")) {
  const HistoryStats stats = run_profile("late");
  CHECK(stats.late_messages > kFixedSeeds);
  CHECK(stats.fuzzed_messages > kFixedSeeds / 2);
  CHECK(stats.lost_disks > kFixedSeeds / 4);
}

TEST_CASE("histories of three owners: purges and renewals" * doctest::test_suite("long")) {
  CHECK(run_profile("purges").renewals > kFixedSeeds);
}

// Runs VORDB_HISTORIES histories in total, spread over all profiles or only of
// VORDB_HISTORY_PROFILE. The first seed is VORDB_HISTORY_SEED.
// With a single profile, the run stops at the first failure.
TEST_CASE("histories of three owners: long run configured by the environment") {
  const uint64_t requested = vordb::sim::number_from_environment("VORDB_HISTORIES", 0, 1);
  if (requested == 0) return;
  const char* only = std::getenv("VORDB_HISTORY_PROFILE");
  const uint64_t profiles = only == nullptr ? history_profiles().size() : 1;
  // By default, start after the seeds that `make test` uses.
  uint64_t first = vordb::sim::number_from_environment("VORDB_HISTORY_SEED", 0);
  if (first == 0) first = vordb::sim::first_test_seed() + kTestSeeds;
  bool found = false;
  for (const HistoryProfile& p : history_profiles()) {
    if (only != nullptr && std::string(only) != p.name) continue;
    found = true;
    run(p, first, (requested + profiles - 1) / profiles, only == nullptr ? kMaxFailures : 1);
  }
  if (!found) FAIL("VORDB_HISTORY_PROFILE is not the name of a profile: ", std::string(only));
}

}  // namespace vnode_history_test

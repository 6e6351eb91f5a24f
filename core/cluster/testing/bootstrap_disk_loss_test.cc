// Tests of disk loss during bootstrap. It must never create two clusters, and the affected node
// must log a remedy.
#include <doctest/doctest.h>

#include "core/cluster/testing/bootstrap_helpers_test.h"

namespace bootstrap_disk_loss_test {

using namespace vordb;
using namespace vordb::cluster;
using namespace vordb::cluster::harness;

TEST_CASE("bootstrap: a member wiped before it binds takes part with its new disk") {
  MembershipHarness harness(7);
  harness.create_initial_members(3);
  harness.start(1);
  harness.start(2);
  harness.run_ms(1'000);
  const std::string before = record_of(harness, 1).disk_id();
  crash_and_wipe(harness, 1);
  start_all(harness);
  REQUIRE(wait_until_all_serve(harness));
  CHECK(harness.configuration_of(0).members[1].disk_id != before);
  CHECK(harness.configuration_of(0).members[1].disk_id == record_of(harness, 1).disk_id());
}

TEST_CASE("bootstrap: a member wiped after it binds, but before the entry exists, binds again") {
  MembershipHarness harness(7);
  harness.create_initial_members(3);
  harness.start(0);
  harness.start(1);
  REQUIRE(harness.run_until(5'000, [&] { return is_bound(harness, 1); }));
  harness.run_ms(1'000);
  crash_and_wipe(harness, 1);
  // The leader must discard the binding of the lost disk.
  harness.start(1);
  harness.run_ms(1'500);
  harness.start(2);
  REQUIRE(wait_until_all_serve(harness));
  CHECK(harness.configuration_of(0).members[1].disk_id == record_of(harness, 1).disk_id());
}

TEST_CASE("bootstrap: a member wiped after the entry names its disk must be replaced") {
  for (const bool stored : {false, true}) {
    CAPTURE(stored);
    MembershipHarness harness(9);
    harness.create_initial_members(3);
    start_all(harness);
    if (stored) {
      REQUIRE(wait_until_all_serve(harness));
    } else {
      REQUIRE(harness.run_until(10'000, [&] { return has_entry(harness); }));
    }
    crash_and_wipe(harness, 1);
    harness.start(1);
    harness.run_ms(8'000);
    CHECK(is_serving(harness, 0));
    CHECK(is_serving(harness, 2));
    CHECK_FALSE(is_serving(harness, 1));
    CHECK(has_logged(harness, 1, "n2 is already a member with a different disk ID; replace"));
    const uint64_t join = harness.submit_change(1, ClusterChange::Kind::kJoin, harness.address(2));
    REQUIRE(harness.run_until(20'000, [&] { return harness.has_response(join); }));
    CHECK(harness.has_succeeded(join));
    REQUIRE(harness.run_until(20'000, [&] { return harness.is_settled(); }));
    check_one_cluster(harness);
    CHECK(harness.nodes[1]->number == 4);
    CHECK_FALSE(harness.configuration_of(0).is_member(2));
  }
}

TEST_CASE("bootstrap: a leader wiped before any member stores the entry does not bootstrap again") {
  for (const bool decided : {false, true}) {
    CAPTURE(decided);
    MembershipHarness harness(4);
    harness.create_initial_members(3);
    start_all(harness);
    if (decided) {
      REQUIRE(harness.run_until(10'000, [&] { return has_entry(harness); }));
      for (size_t i = 1; i < 3; ++i) {
        harness.crash(i);
        harness.nodes[i]->configuration = std::make_shared<const Configuration>();
      }
      harness.start(1);
      harness.start(2);
    } else {
      REQUIRE(harness.run_until(10'000, [&] { return is_bound(harness, 2); }));
      REQUIRE_FALSE(has_entry(harness));
    }
    crash_and_wipe(harness, 0);
    harness.start(0);
    harness.run_ms(20'000);
    // An earlier entry may still have arrived. The members bound to the lost disk then form its
    // cluster.
    check_one_cluster(harness);
    CHECK_FALSE(is_serving(harness, 0));
    if (count_serving(harness) == 0) {
      CHECK(has_logged(harness, 0, "n2 is bound to a lost disk of n1"));
      CHECK(has_logged(harness, 0, "restart them"));
      for (size_t i = 0; i < 3; ++i) crash_and_wipe(harness, i);
      start_all(harness);
      CHECK(wait_until_all_serve(harness));
    }
  }
}

TEST_CASE("bootstrap: a leader wiped after another member stores the entry must join") {
  MembershipHarness harness(12);
  harness.create_initial_members(3);
  start_all(harness);
  REQUIRE(harness.run_until(10'000, [&] { return is_serving(harness, 1); }));
  crash_and_wipe(harness, 0);
  harness.start(0);
  harness.run_ms(8'000);
  CHECK(is_serving(harness, 1));
  CHECK(is_serving(harness, 2));  // bound to the lost disk; got the entry from n2
  CHECK_FALSE(is_serving(harness, 0));
  CHECK(has_logged(harness, 0, "n1 is already a member with a different disk ID; replace"));
  const uint64_t join = harness.submit_change(0, ClusterChange::Kind::kJoin, harness.address(1));
  REQUIRE(harness.run_until(20'000,
                            [&] { return harness.has_response(join) && harness.is_settled(); }));
  CHECK(harness.has_succeeded(join));
  check_one_cluster(harness);
}

// n3 binds to the leader, loses its disk, and binds to the leader's next disk while the leader's
// first entry is still in flight to n3.
TEST_CASE("bootstrap: a delayed entry from a wiped leader does not split the cluster") {
  size_t rejected = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    harness.create_initial_members(3);
    harness.delay_us = 3'000'000;
    start_all(harness);
    REQUIRE(harness.run_until(60'000, [&] { return has_entry(harness); }));
    harness.run_ms(harness.random_below(1'000));
    crash_and_wipe(harness, 0);
    const size_t other = 1 + harness.random_below(2);
    crash_and_wipe(harness, other);
    if (harness.random_below(2) == 0) crash_and_wipe(harness, 3 - other);
    start_all(harness);
    for (int i = 0; i < 60; ++i) {
      harness.run_ms(500);
      check_one_cluster(harness);
    }
    for (size_t i = 0; i < 3; ++i) rejected += has_logged(harness, i, "not for this disk");
  }
  CHECK(rejected > 0);
}

}  // namespace bootstrap_disk_loss_test

// Tests of nodes that return with an empty, stale or corrupt disk, or after the cluster has changed
// in their absence.
#include <algorithm>

#include "core/cluster/testing/membership_harness_test.h"

namespace rejoin_test {

using namespace vordb;
using namespace vordb::cluster;
using harness::count_owned;
using harness::MembershipHarness;
using Kind = ClusterChange::Kind;

TEST_CASE("membership: a wiped node rejoins as a new member, and the lost member is removed") {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    grow_to(harness, 3);
    const NodeNumber before = harness.nodes[1]->number;
    const NodeNumber other = harness.nodes[2]->number;
    harness.crash(1);
    harness.wipe(1);
    harness.nodes[1]->options.seed_nodes = {};
    harness.start(1);  // without seeds, it first creates its own cluster
    harness.run_ms(300);
    const uint64_t join = harness.submit_change(1, Kind::kJoin, harness.address(2));
    REQUIRE(harness.run_until(20'000, [&] { return harness.has_response(join); }));
    REQUIRE(harness.has_succeeded(join));
    CHECK(harness.nodes[1]->number == 4);
    REQUIRE(harness.run_until(20'000, [&] { return harness.is_settled(); }));
    CHECK_FALSE(harness.configuration_of(0).is_member(before));
    for (const Partition& p : harness.configuration_of(0).partitions) {
      const std::set<NodeNumber> owners(p.sites[0].owners.begin(), p.sites[0].owners.end());
      CHECK(owners == std::set<NodeNumber>{1, other, 4});
    }
  }
}

TEST_CASE("membership: a cluster of two survives the loss of the non-voting disk") {
  MembershipHarness harness(4);
  grow_to(harness, 2);
  harness.crash(1);
  harness.wipe(1);
  harness.start(1);
  REQUIRE(harness.run_until(20'000, [&] {
    return harness.nodes[1]->status() == MemberStatus::kUp && harness.is_settled();
  }));
  CHECK(harness.nodes[1]->number == 3);
}

// Starts the last of three members on a stale backup of its disk.
void start_on_stale_backup(MembershipHarness& harness) {
  grow_to(harness, 3);
  const auto backup = harness.nodes[2]->disk;
  harness.create_bucket(0, "since");
  harness.run_ms(1'000);
  harness.crash(2);
  harness.nodes[2]->disk = backup;
  harness.start(2);
}

TEST_CASE("membership: a restored backup is detected and rejoins as a new member") {
  for (int starts_since = 0; starts_since <= 2; ++starts_since) {
    CAPTURE(starts_since);
    MembershipHarness harness(6);
    grow_to(harness, 3);
    const auto backup = harness.nodes[2]->disk;
    const NodeNumber before = harness.nodes[2]->number;
    const uint64_t create = harness.create_bucket(0, "since");
    REQUIRE(harness.run_until(
        5'000, [&] { return harness.has_response(create) && harness.is_settled(); }));
    harness.run_ms(1'000);  // n3 reports its disk position
    for (int i = 0; i < starts_since; ++i) {
      harness.crash(2);
      harness.start(2);
      harness.run_ms(1'000);
    }
    harness.crash(2);
    harness.nodes[2]->disk = backup;
    harness.start(2);
    REQUIRE(harness.run_until(20'000, [&] {
      return harness.nodes[2]->number == 4 && harness.nodes[2]->status() == MemberStatus::kUp &&
             harness.is_settled();
    }));
    CHECK_FALSE(harness.configuration_of(0).is_member(before));
  }
}

// The admission may be older than a configuration that the node has received since. The harness
// checks that the epoch never decreases.
TEST_CASE("membership: a rejoining node never reverts to an older configuration") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    start_on_stale_backup(harness);
    harness.delay_us = 300'000;
    int buckets = 0;
    const auto has_rejoined = [&] {
      if (harness.random_below(10) == 0) harness.create_bucket(0, "b" + std::to_string(++buckets));
      return harness.nodes[2]->number == 4;
    };
    REQUIRE(harness.run_until(30'000, has_rejoined));
  }
}

size_t count_leaving(const Configuration& configuration) {
  return size_t(std::count_if(configuration.members.begin(), configuration.members.end(),
                              [](const Member& m) { return m.status == MemberStatus::kLeaving; }));
}

TEST_CASE("membership: corrupt nodes leave one at a time and rejoin as new members") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    grow_to(harness, 3);
    harness.nodes[0]->has_corruption = harness.nodes[1]->has_corruption = true;
    size_t max_leaving = 0;
    const auto is_rebuilt = [&] {
      max_leaving = std::max(max_leaving, count_leaving(harness.configuration_of(2)));
      // The node crashes at random, and takes a long time to detect the corruption again.
      if (harness.random_below(500) == 0 && harness.nodes[0]->is_up()) {
        harness.crash(0);
        harness.nodes[0]->has_corruption = harness.nodes[0]->status() == MemberStatus::kUp;
        harness.start(0);
      }
      return harness.nodes[0]->number > 3 && harness.nodes[1]->number > 3 && harness.is_settled();
    };
    REQUIRE(harness.run_until(60'000, is_rebuilt));
    CHECK(max_leaving == 1);
    CHECK(harness.configuration_of(2).last_node == 5);
  }
}

TEST_CASE("membership: a corrupt node that alone knows of its removal rejoins after a restart") {
  for (const std::string address : {"h0:1", "h9:1"}) {
    CAPTURE(address);
    MembershipHarness harness(3);
    grow_to(harness, 2);  // n1 is the only acceptor
    harness.nodes[0]->has_corruption = true;
    REQUIRE(harness.run_until(
        60'000, [&] { return harness.nodes[0]->status() == MemberStatus::kRemoved; }));
    harness.crash(1);
    harness.run_ms(1'000);
    harness.crash(0);
    harness.nodes[0]->options.address = address;
    harness.start(0);
    harness.start(1);
    REQUIRE(harness.configuration_of(1).is_member(1));
    CHECK(harness.run_until(60'000,
                            [&] { return harness.nodes[0]->number == 3 && harness.is_settled(); }));
  }
}

TEST_CASE("membership: a corrupt node that leaves at an operator's request does not rejoin") {
  MembershipHarness harness(3);
  grow_to(harness, 3);
  harness.isolate(2, true);  // a rebuild waits while any member is unreachable
  harness.run_ms(2'000);
  harness.nodes[1]->has_corruption = true;
  harness.run_ms(5'000);
  CHECK(harness.nodes[1]->status() == MemberStatus::kUp);
  const uint64_t leave = harness.submit_change(0, Kind::kLeave, "n2", true);
  REQUIRE(
      harness.run_until(5'000, [&] { return harness.nodes[1]->status() != MemberStatus::kUp; }));
  harness.isolate(2, false);
  REQUIRE(harness.run_until(20'000, [&] { return harness.has_response(leave); }));
  CHECK(harness.has_succeeded(leave));
  harness.run_ms(5'000);
  CHECK(harness.nodes[1]->status() == MemberStatus::kRemoved);
}

TEST_CASE("membership: a single node keeps its data even if it is corrupt") {
  MembershipHarness harness(3);
  grow_to(harness, 1);
  harness.nodes[0]->has_corruption = true;
  harness.run_ms(10'000);
  CHECK(harness.nodes[0]->status() == MemberStatus::kUp);
  CHECK(harness.nodes[0]->number == 1);
}

// One of the cluster's machines was wiped and now forms its own cluster.
TEST_CASE("membership: a rejoining node joins only its own cluster") {
  MembershipHarness harness(6);
  grow_to(harness, 5);
  const auto backup = harness.nodes[2]->disk;
  const std::string cluster = harness.configuration_of(1).cluster_id;
  harness.create_bucket(1, "since");
  harness.run_ms(1'000);
  harness.crash(0);
  harness.wipe(0);
  harness.start(0);
  harness.crash(2);
  harness.nodes[2]->disk = backup;
  harness.start(2);
  REQUIRE(harness.run_until(20'000, [&] { return harness.nodes[2]->number == 6; }));
  CHECK(harness.configuration_of(0).cluster_id != cluster);
  CHECK(harness.configuration_of(0).members.size() == 1);
  CHECK(harness.configuration_of(2).cluster_id == cluster);
}

TEST_CASE("membership: a disk detected as stale remains stale after a crash") {
  MembershipHarness harness(6);
  start_on_stale_backup(harness);
  const auto is_discarding = [&] {
    return harness.nodes[2]->is_paused && harness.nodes[2]->pending_commits.empty() &&
           harness.nodes[2]->number == 3;
  };
  REQUIRE(harness.run_until(2'000, is_discarding));
  harness.crash(2);
  // Simulates a clone that advanced past the original's position before it was detected.
  harness.nodes[2]->disk.batches += 1'000;
  harness.start(2);
  REQUIRE(harness.run_until(20'000,
                            [&] { return harness.nodes[2]->number == 4 && harness.is_settled(); }));
}

TEST_CASE("membership: an up-to-date copy of a disk keeps the member's identity") {
  MembershipHarness harness(6);
  grow_to(harness, 3);
  harness.run_ms(2'000);
  harness.crash(2);
  const auto backup = harness.nodes[2]->disk;
  const NodeNumber before = harness.nodes[2]->number;
  harness.nodes[2]->disk = backup;
  harness.start(2);
  harness.run_ms(5'000);
  CHECK(harness.nodes[2]->number == before);
  CHECK(harness.nodes[2]->status() == MemberStatus::kUp);
}

// The third member's report on one disk reaches the other member, which now has that address.
TEST_CASE("membership: two members that swap addresses keep their data") {
  MembershipHarness harness(6);
  grow_to(harness, 3);
  harness.create_bucket(0, "since");
  harness.run_ms(1'000);
  for (const size_t node : {0, 1}) harness.crash(node);
  std::swap(harness.nodes[0]->options.address, harness.nodes[1]->options.address);
  for (const size_t node : {1, 0}) harness.start(node);
  harness.run_ms(10'000);
  for (const size_t node : {0, 1}) {
    CHECK(harness.nodes[node]->number == node + 1);
    CHECK_FALSE(harness.nodes[node]->is_paused);
    for (const std::string& warning : harness.nodes[node]->warnings)
      CHECK(!warning.contains("stale"));
  }
}

TEST_CASE("membership: a node removed while isolated learns of its removal") {
  MembershipHarness harness(9);
  grow_to(harness, 4);
  harness.isolate(3, true);
  const std::string id = harness.nodes[3]->options.node_id;
  const uint64_t removal = harness.submit_change(0, Kind::kRemove, id);
  REQUIRE(harness.run_until(20'000, [&] { return harness.has_response(removal); }));
  CHECK(harness.has_succeeded(removal));
  harness.run_ms(3'000);
  CHECK(harness.nodes[3]->status() == MemberStatus::kUp);  // not notified yet
  harness.isolate(3, false);
  REQUIRE(harness.run_until(5'000,
                            [&] { return harness.nodes[3]->status() == MemberStatus::kRemoved; }));
  const uint64_t create = harness.create_bucket(3, "b");
  CHECK(harness.responses[create]->code == ErrorCode::kLeftCluster);
  harness.run_ms(1'000);
  const std::vector<std::string>& warnings = harness.nodes[3]->warnings;
  CHECK(std::count_if(warnings.begin(), warnings.end(), [](const std::string& text) {
          return text.starts_with("this node is no longer a member of its cluster");
        }) == 1);
}

// The node was down, or returns with an equally old disk, so all members that it knows are gone.
TEST_CASE("membership: a node that missed the replacement of all other members catches up") {
  for (const bool restored : {false, true}) {
    CAPTURE(restored);
    MembershipHarness harness(9);
    harness.create_node("n1");
    // Partitions must be able to move while n3 is down.
    harness.nodes[0]->options.default_quorums.write =
        harness.nodes[0]->options.default_quorums.read = 2;
    harness.start(0);
    grow_to(harness, 3);
    const auto backup = harness.nodes[2]->disk;
    if (!restored) harness.crash(2);
    for (const char* id : {"n4", "n5"}) harness.add_node(id, {0, 1});
    const auto both_serve = [&] {
      const Configuration& used = harness.configuration_of(0);
      return count_owned(used, 4) > 0 && count_owned(used, 5) > 0 &&
             std::all_of(used.partitions.begin(), used.partitions.end(),
                         [](const Partition& p) { return p.sites[0].move_epoch == 0; });
    };
    REQUIRE(harness.run_until(20'000, both_serve));
    for (const size_t leaver : {0, 1}) {
      const uint64_t leave = harness.submit_change(leaver, Kind::kLeave, "", true);
      REQUIRE(harness.run_until(20'000, [&] { return harness.has_succeeded(leave); }));
      harness.crash(leaver);
    }
    if (restored) {
      harness.crash(2);
      harness.nodes[2]->disk = backup;
    }
    harness.start(2);
    const NodeNumber expected = restored ? 6 : harness.nodes[2]->number;
    const auto has_returned = [&] {
      return harness.nodes[2]->number == expected && harness.is_settled();
    };
    REQUIRE(harness.run_until(20'000, has_returned));
    CHECK(harness.configuration_of(2).epoch == harness.configuration_of(3).epoch);
  }
}

TEST_CASE(
    "membership: a peer behind a one-way link blocks the restart of a stale disk only (C24)") {
  for (const bool stale : {false, true}) {
    CAPTURE(stale);
    MembershipHarness harness(6);
    grow_to(harness, 3);
    harness.run_ms(1'000);
    const auto backup = harness.nodes[1]->disk;
    harness.isolate(0, true);  // only n3 learns that the disk of n2 has advanced
    const uint64_t create = harness.create_bucket(1, "since");
    REQUIRE(harness.run_until(5'000, [&] { return harness.has_succeeded(create); }));
    harness.run_ms(1'000);
    harness.crash(1);
    if (stale) harness.nodes[1]->disk = backup;
    harness.blocked_links = {{1, 2}};
    harness.start(1);
    CHECK(harness.run_until(2'500, [&] { return !harness.nodes[1]->is_paused; }) == !stale);
  }
}

}  // namespace rejoin_test

// Tests of nodes that return with an empty, stale or corrupt disk, or after the cluster has changed
// in their absence.
#include <algorithm>

#include "core/cluster/testing/membership_lab_test.h"

namespace returning_test {

using namespace vordb;
using namespace vordb::cluster;
using lab::Lab;
using lab::owned;
using Kind = ClusterChange::Kind;

TEST_CASE("membership: a wiped node rejoins as a new member, and the lost member is removed") {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    grow_to(lab, 3);
    const NodeNumber before = lab.nodes[1]->number;
    const NodeNumber other = lab.nodes[2]->number;
    lab.crash(1);
    lab.wipe(1);
    lab.nodes[1]->options.seed_nodes = {};
    lab.start(1);  // without seeds, it first creates its own cluster
    lab.run_ms(300);
    const uint64_t join = lab.change(1, Kind::kJoin, lab.address(2));
    REQUIRE(lab.run_until(20'000, [&] { return lab.answered(join); }));
    REQUIRE(lab.ok(join));
    CHECK(lab.nodes[1]->number == 4);
    REQUIRE(lab.run_until(20'000, [&] { return lab.settled(); }));
    CHECK_FALSE(lab.used(0).is_member(before));
    for (const Partition& p : lab.used(0).partitions) {
      const std::set<NodeNumber> owners(p.owners.begin(), p.owners.end());
      CHECK(owners == std::set<NodeNumber>{1, other, 4});
    }
  }
}

TEST_CASE("membership: a cluster of two survives the loss of the non-voting disk") {
  Lab lab(4);
  grow_to(lab, 2);
  lab.crash(1);
  lab.wipe(1);
  lab.start(1);
  REQUIRE(lab.run_until(
      20'000, [&] { return lab.nodes[1]->status() == MemberStatus::kUp && lab.settled(); }));
  CHECK(lab.nodes[1]->number == 3);
}

// Starts the last of three members on a stale backup of its disk.
void start_on_older_copy(Lab& lab) {
  grow_to(lab, 3);
  const auto backup = lab.nodes[2]->disk;
  lab.create(0, "since");
  lab.run_ms(1'000);
  lab.crash(2);
  lab.nodes[2]->disk = backup;
  lab.start(2);
}

TEST_CASE("membership: a restored backup is detected and rejoins as a new member") {
  for (int starts_since = 0; starts_since <= 2; ++starts_since) {
    CAPTURE(starts_since);
    Lab lab(6);
    grow_to(lab, 3);
    const auto backup = lab.nodes[2]->disk;
    const NodeNumber before = lab.nodes[2]->number;
    const uint64_t create = lab.create(0, "since");
    REQUIRE(lab.run_until(5'000, [&] { return lab.answered(create) && lab.settled(); }));
    lab.run_ms(1'000);  // n3 reports its disk position
    for (int i = 0; i < starts_since; ++i) {
      lab.crash(2);
      lab.start(2);
      lab.run_ms(1'000);
    }
    lab.crash(2);
    lab.nodes[2]->disk = backup;
    lab.start(2);
    REQUIRE(lab.run_until(20'000, [&] {
      return lab.nodes[2]->number == 4 && lab.nodes[2]->status() == MemberStatus::kUp &&
             lab.settled();
    }));
    CHECK_FALSE(lab.used(0).is_member(before));
  }
}

// The admission may be older than a configuration that the node has received since. The harness
// checks that the epoch never decreases.
TEST_CASE("membership: a rejoining node never reverts to an older configuration") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    start_on_older_copy(lab);
    lab.delay_us = 300'000;
    int buckets = 0;
    const auto returned = [&] {
      if (lab.below(10) == 0) lab.create(0, "b" + std::to_string(++buckets));
      return lab.nodes[2]->number == 4;
    };
    REQUIRE(lab.run_until(30'000, returned));
  }
}

size_t leaving(const Configuration& configuration) {
  return size_t(std::count_if(configuration.members.begin(), configuration.members.end(),
                              [](const Member& m) { return m.status == MemberStatus::kLeaving; }));
}

TEST_CASE("membership: corrupt nodes leave one at a time and rejoin as new members") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    grow_to(lab, 3);
    lab.nodes[0]->damaged = lab.nodes[1]->damaged = true;
    size_t most = 0;
    const auto healed = [&] {
      most = std::max(most, leaving(lab.used(2)));
      // The node crashes at random, and takes a long time to detect the corruption again.
      if (lab.below(500) == 0 && lab.nodes[0]->up()) {
        lab.crash(0);
        lab.nodes[0]->damaged = lab.nodes[0]->status() == MemberStatus::kUp;
        lab.start(0);
      }
      return lab.nodes[0]->number > 3 && lab.nodes[1]->number > 3 && lab.settled();
    };
    REQUIRE(lab.run_until(60'000, healed));
    CHECK(most == 1);
    CHECK(lab.used(2).last_node == 5);
  }
}

TEST_CASE("membership: a corrupt node that leaves at an operator's request does not rejoin") {
  Lab lab(3);
  grow_to(lab, 3);
  lab.isolate(2, true);  // a rebuild waits while any member is unreachable
  lab.run_ms(2'000);
  lab.nodes[1]->damaged = true;
  lab.run_ms(5'000);
  CHECK(lab.nodes[1]->status() == MemberStatus::kUp);
  const uint64_t leave = lab.change(0, Kind::kLeave, "n2");
  lab.isolate(2, false);
  REQUIRE(lab.run_until(20'000, [&] { return lab.answered(leave); }));
  CHECK(lab.ok(leave));
  lab.run_ms(5'000);
  CHECK(lab.nodes[1]->status() == MemberStatus::kRemoved);
}

TEST_CASE("membership: a single node keeps its data even if it is corrupt") {
  Lab lab(3);
  grow_to(lab, 1);
  lab.nodes[0]->damaged = true;
  lab.run_ms(10'000);
  CHECK(lab.nodes[0]->status() == MemberStatus::kUp);
  CHECK(lab.nodes[0]->number == 1);
}

// One of the cluster's machines was wiped and now forms its own cluster.
TEST_CASE("membership: a rejoining node joins only its own cluster") {
  Lab lab(6);
  grow_to(lab, 5);
  const auto backup = lab.nodes[2]->disk;
  const std::string cluster = lab.used(1).cluster_id;
  lab.create(1, "since");
  lab.run_ms(1'000);
  lab.crash(0);
  lab.wipe(0);
  lab.start(0);
  lab.crash(2);
  lab.nodes[2]->disk = backup;
  lab.start(2);
  REQUIRE(lab.run_until(20'000, [&] { return lab.nodes[2]->number == 6; }));
  CHECK(lab.used(0).cluster_id != cluster);
  CHECK(lab.used(0).members.size() == 1);
  CHECK(lab.used(2).cluster_id == cluster);
}

TEST_CASE("membership: a disk detected as stale remains stale after a crash") {
  Lab lab(6);
  start_on_older_copy(lab);
  const auto gives_up = [&] {
    return lab.nodes[2]->paused && lab.nodes[2]->pending.empty() && lab.nodes[2]->number == 3;
  };
  REQUIRE(lab.run_until(2'000, gives_up));
  lab.crash(2);
  // Simulates a clone that advanced past the original's position before it was detected.
  lab.nodes[2]->disk.batches += 1'000;
  lab.start(2);
  REQUIRE(lab.run_until(20'000, [&] { return lab.nodes[2]->number == 4 && lab.settled(); }));
}

TEST_CASE("membership: an up-to-date copy of a disk keeps the member's identity") {
  Lab lab(6);
  grow_to(lab, 3);
  lab.run_ms(2'000);
  lab.crash(2);
  const auto backup = lab.nodes[2]->disk;
  const NodeNumber before = lab.nodes[2]->number;
  lab.nodes[2]->disk = backup;
  lab.start(2);
  lab.run_ms(5'000);
  CHECK(lab.nodes[2]->number == before);
  CHECK(lab.nodes[2]->status() == MemberStatus::kUp);
}

// The third member's report on one disk reaches the other member, which now has that address.
TEST_CASE("membership: two members that swap addresses keep their data") {
  Lab lab(6);
  grow_to(lab, 3);
  lab.create(0, "since");
  lab.run_ms(1'000);
  for (const size_t node : {0, 1}) lab.crash(node);
  std::swap(lab.nodes[0]->options.address, lab.nodes[1]->options.address);
  for (const size_t node : {1, 0}) lab.start(node);
  lab.run_ms(10'000);
  for (const size_t node : {0, 1}) {
    CHECK(lab.nodes[node]->number == node + 1);
    CHECK_FALSE(lab.nodes[node]->paused);
    for (const std::string& warning : lab.nodes[node]->warnings)
      CHECK(warning.find("stale") == std::string::npos);
  }
}

TEST_CASE("membership: a node removed while isolated learns of its removal") {
  Lab lab(9);
  grow_to(lab, 4);
  lab.isolate(3, true);
  const std::string id = lab.nodes[3]->options.node_id;
  const uint64_t removal = lab.change(0, Kind::kRemove, id);
  REQUIRE(lab.run_until(20'000, [&] { return lab.answered(removal); }));
  CHECK(lab.ok(removal));
  lab.run_ms(3'000);
  CHECK(lab.nodes[3]->status() == MemberStatus::kUp);  // not notified yet
  lab.isolate(3, false);
  REQUIRE(lab.run_until(5'000, [&] { return lab.nodes[3]->status() == MemberStatus::kRemoved; }));
  const uint64_t create = lab.create(3, "b");
  CHECK(lab.answers[create]->code == ErrorCode::kLeft);
  lab.run_ms(1'000);
  const std::vector<std::string>& warnings = lab.nodes[3]->warnings;
  CHECK(std::count_if(warnings.begin(), warnings.end(), [](const std::string& text) {
          return text.starts_with("this node is no longer a member of its cluster");
        }) == 1);
}

// The node was down, or returns with an equally old disk, so all members that it knows are gone.
TEST_CASE("membership: a node that missed the replacement of all other members catches up") {
  for (const bool restored : {false, true}) {
    CAPTURE(restored);
    Lab lab(9);
    lab.place("n1");
    // Partitions must be able to move while n3 is down.
    lab.nodes[0]->options.default_write_quorum = lab.nodes[0]->options.default_read_quorum = 2;
    lab.start(0);
    grow_to(lab, 3);
    const auto backup = lab.nodes[2]->disk;
    if (!restored) lab.crash(2);
    for (const char* id : {"n4", "n5"}) lab.add(id, {0, 1});
    const auto both_serve = [&] {
      const Configuration& used = lab.used(0);
      return owned(used, 4) > 0 && owned(used, 5) > 0 &&
             std::all_of(used.partitions.begin(), used.partitions.end(),
                         [](const Partition& p) { return p.move == 0; });
    };
    REQUIRE(lab.run_until(20'000, both_serve));
    for (const size_t leaver : {0, 1}) {
      const uint64_t leave = lab.change(leaver, Kind::kLeave, "");
      REQUIRE(lab.run_until(20'000, [&] { return lab.ok(leave); }));
      lab.crash(leaver);
    }
    if (restored) {
      lab.crash(2);
      lab.nodes[2]->disk = backup;
    }
    lab.start(2);
    const NodeNumber expected = restored ? 6 : lab.nodes[2]->number;
    const auto back = [&] { return lab.nodes[2]->number == expected && lab.settled(); };
    REQUIRE(lab.run_until(20'000, back));
    CHECK(lab.used(2).epoch == lab.used(3).epoch);
  }
}

TEST_CASE(
    "membership: a peer behind a one-way link blocks the restart of a stale disk only (C24)") {
  for (const bool stale : {false, true}) {
    CAPTURE(stale);
    Lab lab(6);
    grow_to(lab, 3);
    lab.run_ms(1'000);
    const auto backup = lab.nodes[1]->disk;
    lab.isolate(0, true);  // only n3 learns that the disk of n2 has advanced
    const uint64_t create = lab.create(1, "since");
    REQUIRE(lab.run_until(5'000, [&] { return lab.ok(create); }));
    lab.run_ms(1'000);
    lab.crash(1);
    if (stale) lab.nodes[1]->disk = backup;
    lab.cut = {{1, 2}};
    lab.start(1);
    CHECK(lab.run_until(2'500, [&] { return !lab.nodes[1]->paused; }) == !stale);
  }
}

}  // namespace returning_test

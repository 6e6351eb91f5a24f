// Tests of nodes that meet another cluster (C37), or another history of their own cluster (C38).
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "core/cluster/testing/membership_harness_test.h"
#include "core/storage/record_keys.h"

namespace outsiders_test {

using namespace vordb;
using namespace vordb::cluster;
using harness::MembershipHarness;
using Kind = ClusterChange::Kind;

bool succeeds(MembershipHarness& harness, uint64_t request) {
  REQUIRE(harness.run_until(30'000, [&] { return harness.has_response(request); }));
  return harness.has_succeeded(request);
}

void restart(MembershipHarness& harness, size_t node) {
  harness.crash(node);
  harness.start(node);
}

bool serves_requests(const MembershipHarness& harness, size_t node) {
  return !harness.nodes[node]->is_paused;
}

size_t count_outsiders(const MembershipHarness& harness, size_t node) {
  return harness.nodes[node]->membership->outsider_problems().size();
}

TEST_CASE("outsiders: a first node with an empty disk stops serving until an operator acts (C37)") {
  MembershipHarness harness(1);
  grow_to(harness, 3);
  harness.wipe(0);
  restart(harness, 0);
  // Two heartbeat intervals, which is before the other members find it unresponsive.
  REQUIRE(harness.run_until(400, [&] { return !serves_requests(harness, 0); }));
  const size_t joiner = harness.add_node("n4", {0});
  harness.run_ms(3'000);
  CHECK(harness.configuration_of(joiner).epoch == 0);
  harness.crash(joiner);
  CHECK_FALSE(succeeds(harness, harness.create_bucket(0, "b")));

  // The state outlasts a restart, the old members and a failed join.
  for (const size_t node : {1, 2}) harness.crash(node);
  restart(harness, 0);
  CHECK_FALSE(serves_requests(harness, 0));
  CHECK_FALSE(succeeds(harness, harness.submit_change(0, Kind::kJoin, harness.address(1))));
  CHECK_FALSE(serves_requests(harness, 0));
  for (const size_t node : {1, 2}) harness.start(node);

  SUBCASE("join") {
    CHECK(succeeds(harness, harness.submit_change(0, Kind::kJoin, harness.address(1))));
    CHECK(harness.configuration_of(0).cluster_id == harness.configuration_of(1).cluster_id);
  }
  SUBCASE("force") { CHECK(succeeds(harness, harness.submit_change(0, Kind::kForce, "", true))); }
  CHECK(serves_requests(harness, 0));
  restart(harness, 0);
  harness.run_ms(5'000);
  CHECK(serves_requests(harness, 0));
}

TEST_CASE("outsiders: a node listens for former peers before it serves a new cluster (C37)") {
  MembershipHarness harness(1);
  grow_to(harness, 3);
  harness.wipe(0);
  harness.nodes[0]->options.first_start_wait_ms = 400;
  bool has_peers = true;
  SUBCASE("with peers") {}
  SUBCASE("without peers") {
    has_peers = false;
    for (const size_t node : {1, 2}) harness.crash(node);
  }
  // A crash during the wait does not shorten it.
  for (int start = 0; start < 2; ++start) {
    restart(harness, 0);
    CHECK_FALSE(harness.run_until(350, [&] { return serves_requests(harness, 0); }));
  }
  CHECK(harness.run_until(3'000, [&] { return serves_requests(harness, 0); }) == !has_peers);
}

TEST_CASE("outsiders: a first node with an empty disk and another name is displaced too (C37)") {
  MembershipHarness harness(1);
  grow_to(harness, 3);
  const std::string former_name = harness.nodes[0]->options.node_id;
  harness.wipe(0);
  harness.nodes[0]->options.node_id = "other";
  restart(harness, 0);
  harness.run_ms(5'000);
  REQUIRE_FALSE(serves_requests(harness, 0));
  const std::string reason = harness.nodes[0]->membership->displacement_reason();
  CHECK(reason.contains("its member " + former_name));

  for (const size_t node : {1, 2}) harness.crash(node);
  restart(harness, 0);
  CHECK_FALSE(serves_requests(harness, 0));
  CHECK(harness.nodes[0]->membership->displacement_reason() == reason);
  CHECK(succeeds(harness, harness.submit_change(0, Kind::kForce, "", true)));
  CHECK(serves_requests(harness, 0));
}

TEST_CASE("outsiders: an intended cluster keeps serving, and reports the other cluster's members") {
  MembershipHarness harness(2);
  grow_to(harness, 3);
  for (const size_t node : {1, 2}) harness.crash(node);
  harness.wipe(0);
  restart(harness, 0);
  harness.add_node("n4", {0});
  harness.run_ms(3'000);
  for (const size_t node : {1, 2}) harness.start(node);
  harness.run_ms(5'000);
  CHECK(serves_requests(harness, 0));
  CHECK(count_outsiders(harness, 0) == 2);
  for (const size_t node : {1, 2}) harness.crash(node);
  harness.run_ms(5'000);
  CHECK(count_outsiders(harness, 0) == 0);
}

// Backs up a cluster of `size` members, adds `added` more and deletes a bucket. Then stops all
// nodes and restores the backups.
void grow_and_restore(MembershipHarness& harness, size_t size, size_t added) {
  grow_to(harness, size);
  REQUIRE(succeeds(harness, harness.create_bucket(0, "kept")));
  harness.run_ms(1'000);
  std::vector<harness::DiskImage> backups;
  for (size_t node = 0; node < size; ++node) {
    harness.crash(node);
    backups.push_back(harness.nodes[node]->disk);
  }
  for (size_t node = 0; node < size; ++node) harness.start(node);
  grow_to(harness, size + added);
  REQUIRE(succeeds(harness, harness.drop_bucket(0, "kept")));
  harness.run_ms(1'000);
  for (size_t node = 0; node < size + added; ++node) harness.crash(node);
  for (size_t node = 0; node < size; ++node) harness.nodes[node]->disk = backups[node];
  harness.forget_chosen();
}

void check_restored(MembershipHarness& harness, size_t size, size_t added) {
  harness.run_ms(5'000);
  for (size_t node = 0; node < size; ++node) {
    CAPTURE(node);
    CHECK(harness.configuration_of(node).bucket("kept"));
    CHECK(serves_requests(harness, node));
    CHECK(count_outsiders(harness, node) == added);
  }
  for (size_t node = size; node < size + added; ++node) {
    CHECK_FALSE(serves_requests(harness, node));
    CHECK_FALSE(harness.nodes[node]->membership->displacement_reason().empty());
  }
}

TEST_CASE("outsiders: members that joined after a backup do not undo its restore (C38)") {
  uint64_t seed = 0;
  for (const auto& [size, added] : {std::pair<size_t, size_t>{3, 1}, {3, 2}, {1, 1}, {2, 2}}) {
    for (const uint64_t pause_ms : {0, 4'000}) {
      MembershipHarness harness(++seed);
      CAPTURE(seed);
      grow_and_restore(harness, size, added);
      // The later members start first, and each restored node is at first alone with them.
      for (size_t node = size + added; node-- > 0;) {
        harness.start(node);
        harness.run_ms(pause_ms);
      }
      check_restored(harness, size, added);
    }
  }
}

TEST_CASE("outsiders: a restored cluster rejects a later member whenever that returns") {
  MembershipHarness harness(3);
  grow_and_restore(harness, 3, 1);
  for (const size_t node : {0, 1, 2}) harness.start(node);
  harness.run_ms(2'000);
  SUBCASE("after further changes") {
    for (int i = 0; i < 20; ++i)
      REQUIRE(succeeds(harness, harness.create_bucket(0, "b" + std::to_string(i))));
    harness.forget_chosen();
    harness.start(3);
  }
  SUBCASE("after restarts, while the members cannot reach each other") {
    for (const size_t node : {0, 1, 2, 0, 1, 2}) {
      restart(harness, node);
      harness.run_ms(1'000);
    }
    harness.blocked_links = {{0, 1}, {0, 2}, {1, 0}, {2, 0}};
    harness.start(3);
    harness.run_ms(5'000);
    harness.blocked_links.clear();
  }
  SUBCASE("after its member number was reassigned, while the members restart") {
    const size_t fifth = harness.add_node("n5", {0});
    REQUIRE(harness.run_until(10'000, [&] {
      return harness.nodes[fifth]->status() == MemberStatus::kUp && harness.is_settled();
    }));
    REQUIRE(harness.nodes[fifth]->number == harness.nodes[3]->number);
    harness.forget_chosen();
    harness.start(3);
    harness.forget_chosen();
    for (const size_t node : {size_t{0}, fifth}) restart(harness, node);
    harness.run_ms(5'000);
    CHECK(serves_requests(harness, fifth));
    // The members' reports on the fifth node do not concern this disk.
    CHECK_FALSE(harness.nodes[3]->is_clone);
  }
  check_restored(harness, 3, 1);
  CHECK_FALSE(succeeds(harness, harness.submit_change(3, Kind::kJoin, harness.address(0))));

  harness.forget_chosen();
  harness.wipe(3);
  restart(harness, 3);
  CHECK(harness.run_until(10'000, [&] { return harness.nodes[3]->status() == MemberStatus::kUp; }));
  CHECK(harness.configuration_of(3).bucket("kept"));
}

TEST_CASE("outsiders: a new member is accepted even if its seed stops before telling the others") {
  MembershipHarness harness(4);
  grow_to(harness, 3);
  const uint64_t epoch = harness.configuration_of(0).epoch;
  const size_t joiner = harness.add_node("n4", {0});
  REQUIRE(harness.run_until(5'000, [&] {
    // Waits until the seed begins to store the chosen configuration.
    for (const auto& commit : harness.nodes[0]->pending_commits) {
      harness::DiskImage written;
      written.write(commit.batch);
      ReadRequest request;
      request.begin = vnode::configuration_record_key();
      if (!written.read(request).records.empty()) return true;
    }
    return false;
  }));
  harness.blocked_links = {{0, 1}, {0, 2}};
  REQUIRE(harness.run_until(5'000, [&] { return harness.configuration_of(joiner).epoch != 0; }));
  harness.crash(0);
  REQUIRE(harness.configuration_of(1).epoch == epoch);
  CHECK(harness.run_until(10'000,
                          [&] { return harness.nodes[joiner]->status() == MemberStatus::kUp; }));
  CHECK(serves_requests(harness, joiner));
}

}  // namespace outsiders_test

// Tests of the guards of leave, remove, replace and force (C36).
#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "core/cluster/testing/membership_harness_test.h"

namespace guards_test {

using namespace vordb;
using namespace vordb::cluster;
using harness::MembershipHarness;
using Kind = ClusterChange::Kind;

// Returns nullopt if the change succeeds. A rejected change must have no effect.
std::optional<ErrorCode> execute(MembershipHarness& harness, size_t index, Kind kind,
                                 const std::string& node, bool accept_loss = false) {
  const uint64_t epoch = harness.configuration_of(index).epoch;
  const uint64_t request = harness.submit_change(index, kind, node, accept_loss);
  REQUIRE(harness.run_until(30'000, [&] { return harness.has_response(request); }));
  const std::optional<ClientError> error = harness.responses[request];
  if (!error) return std::nullopt;
  CHECK_MESSAGE(error->outcome == Outcome::kRejected, error->message);
  CHECK(harness.configuration_of(index).epoch == epoch);
  return error->code;
}

void cut_link(MembershipHarness& harness, size_t a, size_t b) {
  harness.blocked_links.insert({{a, b}, {b, a}});
}

TEST_CASE("guards: a running member is not removed or replaced (C36)") {
  MembershipHarness harness(1);
  grow_to(harness, 5);
  SUBCASE("all members are running") {}
  SUBCASE("another member is dead") { harness.crash(2); }
  SUBCASE("only other members reach it") {
    cut_link(harness, 0, 1);
    harness.run_ms(3'000);
  }
  SUBCASE("the receiver has just restarted") {
    harness.crash(0);
    harness.start(0);
  }
  SUBCASE("it has just returned from an outage") {
    harness.crash(1);
    harness.run_ms(3'000);
    harness.start(1);
  }
  CHECK(execute(harness, 0, Kind::kRemove, "n2") == ErrorCode::kConflict);
  CHECK(execute(harness, 0, Kind::kRemove, "n2", true) == ErrorCode::kConflict);
  CHECK(execute(harness, 0, Kind::kReplace, "n2", true) == ErrorCode::kConflict);
  CHECK(execute(harness, 0, Kind::kRemove, "n1", true) == ErrorCode::kConflict);
}

TEST_CASE("guards: a member can be removed immediately after it has stopped") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    grow_to(harness, 3);
    harness.crash(2);
    CHECK(execute(harness, 0, Kind::kRemove, "n3") == std::nullopt);
  }
}

TEST_CASE("guards: an isolated node does not remove a member once the partition heals") {
  MembershipHarness harness(2);
  grow_to(harness, 3);
  harness.isolate(0, true);
  harness.run_ms(3'000);
  const uint64_t request = harness.submit_change(0, Kind::kRemove, "n2");
  harness.run_ms(3'000);
  harness.isolate(0, false);
  harness.run_ms(5'000);
  REQUIRE(harness.responses.at(request));
  CHECK(harness.responses.at(request)->outcome == Outcome::kRejected);
  CHECK(member_by_id(harness.configuration_of(2), "n2"));
}

TEST_CASE("guards: a running member whose leave is stuck is removed only with accept_loss") {
  MembershipHarness harness(3);
  grow_to(harness, 4);
  for (const auto& node : harness.nodes) node->can_catch_up = false;
  harness.submit_change(1, Kind::kLeave, "");
  REQUIRE(harness.run_until(5'000, [&] {
    return member_by_id(harness.configuration_of(0), "n2")->status == MemberStatus::kLeaving;
  }));
  CHECK(execute(harness, 0, Kind::kRemove, "n2") == ErrorCode::kConflict);
  CHECK(execute(harness, 0, Kind::kRemove, "n2", true) == std::nullopt);
}

TEST_CASE("guards: a new disk does not replace a member that only the seed cannot reach") {
  MembershipHarness harness(4);
  grow_to(harness, 3);
  cut_link(harness, 0, 1);
  harness.run_ms(3'000);
  harness.add_node("n2", {0});
  harness.run_ms(5'000);
  CHECK(harness.configuration_of(0).last_node == 3);
  harness.crash(1);
  CHECK(harness.run_until(10'000, [&] { return harness.configuration_of(0).last_node == 4; }));
}

TEST_CASE("guards: force is rejected while a majority is running (C36)") {
  MembershipHarness harness(5);
  grow_to(harness, 5);
  SUBCASE("all members are running") {}
  SUBCASE("a minority is dead") {
    for (const size_t node : {3, 4}) harness.crash(node);
  }
  SUBCASE("the node has just restarted") {
    harness.crash(0);
    harness.start(0);
  }
  SUBCASE("the node reaches only one member of the majority") {
    for (const size_t node : {2, 3, 4}) cut_link(harness, 0, node);
    harness.run_ms(3'000);
  }
  CHECK(execute(harness, 0, Kind::kForce, "", true) == ErrorCode::kConflict);
  for (const size_t node : {2, 3, 4}) harness.crash(node);
  // n2 is running, and is not named as a survivor (F1).
  CHECK(execute(harness, 0, Kind::kForce, "", true) == ErrorCode::kConflict);
  harness.crash(1);
  CHECK(execute(harness, 0, Kind::kForce, "", true) == std::nullopt);
}

TEST_CASE("guards: a pending force does not apply to the cluster that the node joins") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    MembershipHarness harness(seed);
    grow_to(harness, 3);
    const std::string cluster = harness.configuration_of(0).cluster_id;
    harness.add_node("n4");
    harness.run_ms(100);
    const uint64_t force = harness.submit_change(3, Kind::kForce, "", /*accept_loss=*/true);
    const uint64_t join = harness.submit_change(3, Kind::kJoin, harness.address(0));
    REQUIRE(harness.run_until(
        10'000, [&] { return harness.has_response(force) && harness.has_response(join); }));
    CHECK(harness.has_succeeded(join));
    CHECK_FALSE(harness.has_succeeded(force));
    CHECK(harness.configuration_of(0).cluster_id == cluster);
  }
}

TEST_CASE("guards: force is rejected on a clone of a running member") {
  MembershipHarness harness(6);
  grow_to(harness, 3);
  harness.run_ms(1'000);
  const size_t clone = harness.create_node("n3");
  harness.nodes[clone]->disk = harness.nodes[2]->disk;
  harness.start(clone);
  CHECK(execute(harness, clone, Kind::kForce, "", true) == ErrorCode::kNotReady);
}

TEST_CASE("guards: a leave needs accept_loss if too few members remain for a quorum") {
  MembershipHarness harness(7);
  harness.create_node("n1");
  harness.nodes[0]->options.default_quorums.read = 2;
  harness.start(0);
  grow_to(harness, 3);
  // Each of these leaves would be harmless without the other.
  const uint64_t first = harness.submit_change(1, Kind::kLeave, "");
  const uint64_t second = harness.submit_change(2, Kind::kLeave, "");
  REQUIRE(harness.run_until(
      30'000, [&] { return harness.has_response(first) && harness.has_response(second); }));
  REQUIRE(harness.has_succeeded(first) != harness.has_succeeded(second));
  const size_t remaining = harness.has_succeeded(first) ? 2 : 1;
  CHECK(execute(harness, remaining, Kind::kLeave, "") == ErrorCode::kConflict);
  CHECK(execute(harness, remaining, Kind::kLeave, "", true) == std::nullopt);
}

TEST_CASE("guards: a leave does not begin while a member is dead") {
  MembershipHarness harness(8);
  grow_to(harness, 3);
  harness.crash(0);
  CHECK(execute(harness, 1, Kind::kLeave, "") == ErrorCode::kConflict);
  CHECK(execute(harness, 1, Kind::kLeave, "n1", true) == ErrorCode::kConflict);
  // n1 would become the only acceptor.
  CHECK(execute(harness, 1, Kind::kLeave, "", true) == ErrorCode::kConflict);
  harness.start(0);
  CHECK(execute(harness, 1, Kind::kLeave, "") == std::nullopt);
}

TEST_CASE("guards: two leaves cannot make a dead node the only member") {
  MembershipHarness harness(8);
  for (const size_t size : {2, 3}) grow_to(harness, size);  // n3 gets the highest member number
  for (const auto& node : harness.nodes) node->can_catch_up = false;
  harness.crash(2);
  harness.submit_change(0, Kind::kLeave, "", /*accept_loss=*/true);
  REQUIRE(harness.run_until(30'000, [&] {
    return harness.configuration_of(1).member(1)->status == MemberStatus::kLeaving;
  }));
  CHECK(execute(harness, 1, Kind::kLeave, "", true) == ErrorCode::kConflict);
}

TEST_CASE("guards: a node cannot join another cluster before its removal is stored (C9)") {
  MembershipHarness harness(8);
  grow_to(harness, 2);
  const size_t other = harness.add_node("other");
  const uint64_t leave = harness.submit_change(0, Kind::kLeave, "");
  REQUIRE(harness.run_until(30'000,
                            [&] { return harness.nodes[0]->status() == MemberStatus::kRemoved; }));
  cut_link(harness, 0, 1);
  harness.run_ms(500);
  REQUIRE_FALSE(harness.has_response(leave));
  CHECK(execute(harness, 0, Kind::kJoin, harness.address(other)) == ErrorCode::kConflict);
}

TEST_CASE("guards: of two concurrent forces, one succeeds") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    MembershipHarness harness(seed);
    grow_to(harness, 5);
    for (const size_t node : {2, 3, 4}) harness.crash(node);
    harness.run_ms(10'000);
    const uint64_t first = harness.submit_change(0, Kind::kForce, "", true, {"n1", "n2"});
    const uint64_t second = harness.submit_change(1, Kind::kForce, "", true, {"n1", "n2"});
    REQUIRE(harness.run_until(
        30'000, [&] { return harness.has_response(first) && harness.has_response(second); }));
    CHECK((harness.has_succeeded(first) || harness.has_succeeded(second)));
    CHECK(harness.configuration_of(0).cluster_id == harness.configuration_of(1).cluster_id);
  }
}

TEST_CASE("guards: the number of waiting commands is limited") {
  MembershipHarness harness(9);
  grow_to(harness, 3);
  for (int i = 0; i < 100; ++i) harness.submit_change(0, Kind::kRemove, "n2");
  CHECK(harness.responses.size() == 84);
  CHECK(harness.run_until(5'000, [&] { return harness.responses.size() == 100; }));
}

}  // namespace guards_test

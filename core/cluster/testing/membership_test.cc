// Multi-node membership tests: joins, leaves, removals and bucket changes with faulty links and
// disks.
#include "core/cluster/testing/membership_harness_test.h"

#include <doctest/doctest.h>

#include "core/env/knobs.h"

namespace membership_test {

using namespace vordb;
using namespace vordb::cluster;
using harness::count_owned;
using harness::MembershipHarness;
using Kind = ClusterChange::Kind;

TEST_CASE("membership: a single node changes its buckets with one commit each") {
  MembershipHarness harness(1);
  harness.add_node("n1");
  const uint64_t first = harness.create_bucket(0, "b");
  const uint64_t again = harness.create_bucket(0, "b");
  CHECK_FALSE(harness.has_response(first));  // not durable yet
  CHECK(harness.nodes[0]->pending_commits.size() == 1);
  harness.run_ms(100);
  CHECK(harness.has_succeeded(first));
  REQUIRE(harness.has_response(again));
  CHECK(harness.responses[again]->code == ErrorCode::kBucketExists);
  CHECK(harness.configuration_of(0).bucket("b")->id == kFirstEpoch + 1);
  harness.crash(0);
  harness.start(0);
  CHECK(harness.configuration_of(0).bucket("b"));
}

TEST_CASE("membership: several new nodes join through seeds concurrently over lossy links") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    harness.loss_percent = seed % 3 * 10;
    grow_to(harness, 5);
    const Configuration& c = harness.configuration_of(0);
    for (const Partition& p : c.partitions) CHECK(p.sites[0].owners.size() == 3);
    for (const Member& m : c.members) {
      CHECK(m.status == MemberStatus::kUp);
      CHECK(count_owned(c, m.node) >= 3);
    }
  }
}

TEST_CASE("membership: a running node joins on request and abandons its own cluster") {
  MembershipHarness harness(7);
  harness.add_node("n1");
  harness.add_node("n2");
  harness.run_ms(100);
  const uint64_t join = harness.submit_change(1, Kind::kJoin, "n1@h0:1");
  CHECK(harness.nodes[1]->is_paused);
  REQUIRE(harness.run_until(10'000, [&] { return harness.has_response(join); }));
  CHECK(harness.has_succeeded(join));
  CHECK_FALSE(harness.nodes[1]->is_paused);
  CHECK(harness.nodes[1]->status() == MemberStatus::kUp);
  CHECK(harness.configuration_of(1).cluster_id == harness.configuration_of(0).cluster_id);
  REQUIRE(harness.run_until(10'000, [&] { return harness.is_settled(); }));
  harness.crash(1);
  harness.start(1);
  CHECK(harness.nodes[1]->number == 2);
  // Joining again succeeds, because the node is already a member.
  const uint64_t again = harness.submit_change(1, Kind::kJoin, "h0:1");
  CHECK(harness.has_succeeded(again));
}

TEST_CASE("membership: a join with data or a bad seed fails and leaves the node unchanged") {
  MembershipHarness harness(3);
  harness.add_node("n1");
  harness.add_node("n2");
  harness.nodes[1]->has_data = true;
  harness.run_ms(100);
  const uint64_t full = harness.submit_change(1, Kind::kJoin, "h0:1");
  REQUIRE(harness.run_until(5'000, [&] { return harness.has_response(full); }));
  CHECK(harness.responses[full]->code == ErrorCode::kNotEmpty);
  CHECK_FALSE(harness.nodes[1]->is_paused);
  harness.nodes[1]->has_data = false;
  const uint64_t unreachable = harness.submit_change(1, Kind::kJoin, "h9:1");
  REQUIRE(harness.run_until(40'000, [&] { return harness.has_response(unreachable); }));
  CHECK(harness.responses[unreachable]->code == ErrorCode::kUnavailable);
  CHECK_FALSE(harness.nodes[1]->is_paused);
  const uint64_t wrong = harness.submit_change(1, Kind::kJoin, "n7@h0:1");
  REQUIRE(harness.run_until(5'000, [&] { return harness.has_response(wrong); }));
  CHECK(harness.responses[wrong]->code == ErrorCode::kConflict);
  CHECK(harness.configuration_of(1).members.size() == 1);
  CHECK(harness.has_succeeded(harness.create_bucket(1, "mine")) == false);
  harness.run_ms(100);
  const uint64_t buckets = harness.submit_change(1, Kind::kJoin, "h0:1");
  CHECK(harness.responses[buckets]->code == ErrorCode::kNotEmpty);
}

TEST_CASE("membership: a node that has left can join only after the clone check of its start") {
  MembershipHarness harness(1);
  grow_to(harness, 3);
  const uint64_t leave = harness.submit_change(2, Kind::kLeave, "");
  REQUIRE(harness.run_until(60'000, [&] { return harness.has_response(leave); }));
  harness.crash(2);
  harness.start(2);
  const uint64_t early = harness.submit_change(2, Kind::kJoin, "h0:1");
  REQUIRE(harness.has_response(early));
  CHECK(harness.responses[early]->code == ErrorCode::kNotReady);
  harness.run_ms(200);
  const uint64_t join = harness.submit_change(2, Kind::kJoin, "h0:1");
  REQUIRE(harness.run_until(10'000, [&] { return harness.has_response(join); }));
  CHECK(harness.has_succeeded(join));
}

TEST_CASE("membership: a leave completes once the handoff is done and a majority has stored it") {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    grow_to(harness, 4);
    harness.loss_percent = 15;
    const uint64_t leave = harness.submit_change(0, Kind::kLeave, "");
    REQUIRE(harness.run_until(60'000, [&] { return harness.has_response(leave); }));
    REQUIRE(harness.has_succeeded(leave));
    CHECK(harness.nodes[0]->status() == MemberStatus::kRemoved);
    // The other members can still reach consensus if n1 shuts down immediately.
    harness.crash(0);
    harness.loss_percent = 0;
    const uint64_t create = harness.create_bucket(1, "after");
    REQUIRE(harness.run_until(10'000, [&] { return harness.has_response(create); }));
    CHECK(harness.has_succeeded(create));
    CHECK_FALSE(harness.configuration_of(1).is_member(1));
    CHECK(count_owned(harness.configuration_of(1), 1) == 0);
  }
}

TEST_CASE("membership: the first of two members can leave, and the other then decides alone") {
  MembershipHarness harness(5);
  grow_to(harness, 2);
  const uint64_t leave = harness.submit_change(1, Kind::kLeave, "n1");
  REQUIRE(harness.run_until(60'000, [&] { return harness.has_response(leave); }));
  REQUIRE(harness.has_succeeded(leave));
  harness.crash(0);
  const uint64_t create = harness.create_bucket(1, "alone");
  REQUIRE(harness.run_until(5'000, [&] { return harness.has_response(create); }));
  CHECK(harness.has_succeeded(create));
}

TEST_CASE("membership: only the node whose clock is far ahead reports a clock error") {
  MembershipHarness harness(12);
  grow_to(harness, 3);
  const auto ahead = [&] {
    std::vector<bool> all;
    all.reserve(harness.nodes.size());
    for (const auto& node : harness.nodes) all.push_back(node->clock_ahead);
    return all;
  };
  const auto run_for = [&](uint64_t ms) { harness.run_until(ms, [] { return false; }); };
  const uint64_t limit_ms = harness.nodes[1]->options.max_clock_drift_ms;
  harness.nodes[1]->wall_ahead_ms = limit_ms - 1000;
  run_for(12'000);
  CHECK(ahead() == std::vector<bool>{false, false, false});
  harness.nodes[1]->wall_ahead_ms = limit_ms + 1000;
  run_for(3'000);
  CHECK(ahead() == std::vector<bool>{false, true, false});
  CHECK(harness.nodes[1]->warnings.back().contains("max_clock_drift_ms"));
  // If one clock differs from two others, the majority is right.
  harness.nodes[2]->wall_ahead_ms = limit_ms + 1000;
  run_for(3'000);
  CHECK(ahead() == std::vector<bool>{false, false, false});
  // An isolated node cannot detect that it is ahead.
  harness.nodes[2]->wall_ahead_ms = 0;
  run_for(3'000);
  CHECK(harness.nodes[1]->clock_ahead);
  harness.crash(0);
  harness.crash(2);
  run_for(12'000);
  CHECK_FALSE(harness.nodes[1]->clock_ahead);
}

TEST_CASE("membership: a minority cannot make changes and reports an unknown outcome") {
  MembershipHarness harness(11);
  grow_to(harness, 3);
  harness.crash(1);
  harness.crash(2);
  const uint64_t create = harness.create_bucket(0, "b");
  REQUIRE(harness.run_until(12'000, [&] { return harness.has_response(create); }));
  REQUIRE(harness.responses[create]);
  CHECK(harness.responses[create]->code == ErrorCode::kUnavailable);
  CHECK(harness.responses[create]->outcome == Outcome::kUnknown);
  CHECK(harness.nodes[0]->suspected_nodes == std::vector<NodeNumber>{2, 3});
  const uint64_t forced = harness.submit_change(0, Kind::kForce, "");
  REQUIRE(harness.run_until(5'000, [&] { return harness.has_response(forced); }));
  CHECK(harness.responses[forced]->code == ErrorCode::kConflict);
  const uint64_t other_node = harness.submit_change(0, Kind::kForce, "n2", true);
  CHECK(harness.responses[other_node]->code == ErrorCode::kBadRequest);
  const uint64_t epoch_before = harness.configuration_of(0).epoch;
  const uint64_t accepted = harness.submit_change(0, Kind::kForce, "", true);
  const uint64_t concurrent = harness.submit_change(0, Kind::kForce, "", true);
  REQUIRE(harness.run_until(5'000, [&] { return harness.has_response(accepted); }));
  CHECK(harness.responses[concurrent]->code == ErrorCode::kUnavailable);
  CHECK(harness.has_succeeded(accepted));
  CHECK(harness.configuration_of(0).epoch == epoch_before + (1 << 20));
  const uint64_t alone = harness.create_bucket(0, "c");
  harness.run_ms(200);
  CHECK(harness.has_succeeded(alone));
  // The other members keep the old cluster ID, so the two clusters stay separate.
  harness.start(1);
  harness.start(2);
  harness.run_ms(3'000);
  CHECK(harness.configuration_of(1).cluster_id != harness.configuration_of(0).cluster_id);
  CHECK_FALSE(harness.configuration_of(1).bucket("c"));
}

TEST_CASE("membership: a member marked down is suspected, and is up again after a restart") {
  MembershipHarness harness(10);
  grow_to(harness, 3);
  harness.crash(2);
  const uint64_t down = harness.submit_change(0, Kind::kDown, harness.nodes[2]->options.node_id);
  REQUIRE(harness.run_until(10'000, [&] { return harness.has_response(down); }));
  CHECK(harness.has_succeeded(down));
  harness.run_ms(1'000);
  CHECK(harness.nodes[1]->suspected_nodes == std::vector<NodeNumber>{harness.nodes[2]->number});
  harness.start(2);
  REQUIRE(harness.run_until(10'000, [&] {
    return harness.is_settled() && harness.nodes[2]->status() == MemberStatus::kUp;
  }));
}

TEST_CASE("membership: concurrent bucket and member changes are separate entries (C1)") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    harness.loss_percent = seed % 2 * 20;
    grow_to(harness, 3);
    const uint64_t x = harness.create_bucket(0, "same", BucketType::kLww);
    const uint64_t y = harness.create_bucket(1, "same", BucketType::kOrswot);
    const uint64_t z = harness.create_bucket(2, "other");
    harness.add_node("n4", {1});
    REQUIRE(harness.run_until(60'000, [&] {
      return harness.has_response(x) && harness.has_response(y) && harness.has_response(z) &&
             harness.is_settled() && harness.nodes[3]->status() == MemberStatus::kUp;
    }));
    CHECK(harness.has_succeeded(x) + harness.has_succeeded(y) == 1);
    for (size_t i = 0; i < 4; ++i) {
      REQUIRE(harness.configuration_of(i).bucket("same"));
      CHECK((harness.configuration_of(i).bucket("same")->config.type == BucketType::kLww) ==
            harness.has_succeeded(x));
      if (harness.has_succeeded(z)) CHECK(harness.configuration_of(i).bucket("other"));
    }
  }
}

TEST_CASE("membership: consecutive changes complete without Paxos resends") {
  MembershipHarness harness(9);
  grow_to(harness, 3);
  Knobs no_resends;
  no_resends.paxos_resend_us = no_resends.paxos_timeout_us = 60'000'000;
  harness.knobs = &no_resends;
  harness.delay_us = 1;
  for (int i = 0; i < 60; ++i) {
    CAPTURE(i);
    const uint64_t create = harness.create_bucket(size_t(i / 20), "b" + std::to_string(i));
    REQUIRE(harness.run_until(500, [&] { return harness.has_response(create); }));
    CHECK(harness.has_succeeded(create));
  }
}

// All members propose the same configuration, except for the operation ID.
TEST_CASE("membership: exactly one of several identical bucket changes succeeds") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    harness.loss_percent = seed % 2 * 20;
    grow_to(harness, 3);
    for (const bool create : {true, false}) {
      CAPTURE(create);
      std::vector<uint64_t> requests;
      requests.reserve(3);
      for (size_t i = 0; i < 3; ++i) {
        requests.push_back(create ? harness.create_bucket(i, "same")
                                  : harness.drop_bucket(i, "same"));
      }
      const auto has_response = [&](uint64_t request) { return harness.has_response(request); };
      REQUIRE(harness.run_until(60'000, [&] {
        return std::all_of(requests.begin(), requests.end(), has_response) && harness.is_settled();
      }));
      int done = 0;
      for (const uint64_t request : requests) done += harness.has_succeeded(request);
      CHECK(done == 1);
      for (size_t i = 0; i < 3; ++i)
        CHECK(bool(harness.configuration_of(i).bucket("same")) == create);
    }
  }
}

TEST_CASE("membership: churn with random crashes never forks and always settles") {
  for (uint64_t seed = 1; seed <= 25; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    grow_to(harness, 3);
    harness.loss_percent = 10;
    for (int i = 0; i < 40; ++i) {
      const size_t at = harness.random_below(harness.nodes.size());
      switch (harness.random_below(6)) {
        case 0:
          if (harness.nodes[at]->is_up()) harness.crash(at);
          break;
        case 1:
          if (!harness.nodes[at]->is_up()) harness.start(at);
          break;
        case 2:
          harness.create_bucket(at, "b" + std::to_string(harness.random_below(5)));
          break;
        case 3:
          if (harness.nodes.size() < 7) {
            harness.add_node("n" + std::to_string(harness.nodes.size() + 1), {at, 0});
          }
          break;
        case 4:
          if (at >= 3 && harness.nodes[at]->is_up()) harness.submit_change(at, Kind::kLeave, "");
          break;
        default:
          harness.isolate(at, harness.random_below(2) == 0);
      }
      harness.run_ms(harness.random_below(1500));
    }
    harness.blocked_links.clear();
    harness.loss_percent = 0;
    for (size_t i = 0; i < harness.nodes.size(); ++i) {
      if (!harness.nodes[i]->is_up()) harness.start(i);
    }
    CHECK(harness.run_until(60'000, [&] {
      for (const auto& node : harness.nodes) {
        if (node->configuration->epoch == 0) return false;
      }
      return harness.is_settled();
    }));
  }
}

TEST_CASE("membership: a leave waits for a long handoff, and fails if the node is removed first") {
  MembershipHarness harness(1);
  grow_to(harness, 4);
  for (const auto& node : harness.nodes) node->can_catch_up = false;
  const uint64_t leave = harness.submit_change(0, ClusterChange::Kind::kLeave, "n4");
  harness.run_ms(70'000);
  REQUIRE_FALSE(harness.has_response(leave));
  harness.crash(3);
  harness.submit_change(1, ClusterChange::Kind::kRemove, "n4", true);
  REQUIRE(harness.run_until(10'000, [&] { return harness.has_response(leave); }));
  REQUIRE(harness.responses[leave]);
  CHECK(harness.responses[leave]->message.starts_with("n4 was removed before"));
}

TEST_CASE("membership: a node that joins after a failure can replace one of two members") {
  MembershipHarness harness(1);
  grow_to(harness, 2);
  harness.crash(1);
  harness.add_node("n3", {0});
  REQUIRE(
      harness.run_until(10'000, [&] { return harness.nodes[2]->status() == MemberStatus::kUp; }));
  const uint64_t replace = harness.submit_change(0, ClusterChange::Kind::kReplace, "n2", true);
  CHECK(harness.run_until(10'000, [&] { return harness.has_succeeded(replace); }));
}

}  // namespace membership_test

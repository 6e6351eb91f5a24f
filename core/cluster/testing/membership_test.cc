// Multi-node membership tests: joins, leaves, removals and bucket changes with faulty links and
// disks.
#include "core/cluster/testing/membership_lab_test.h"

#include <doctest/doctest.h>

#include "core/env/knobs.h"

namespace membership_test {

using namespace vordb;
using namespace vordb::cluster;
using lab::Lab;
using lab::owned;
using Kind = ClusterChange::Kind;

TEST_CASE("membership: a single node changes its buckets with one commit each") {
  Lab lab(1);
  lab.add("n1");
  const uint64_t first = lab.create(0, "b");
  const uint64_t again = lab.create(0, "b");
  CHECK_FALSE(lab.answered(first));  // not durable yet
  CHECK(lab.nodes[0]->pending.size() == 1);
  lab.run_ms(100);
  CHECK(lab.ok(first));
  REQUIRE(lab.answered(again));
  CHECK(lab.answers[again]->code == ErrorCode::kBucketExists);
  CHECK(lab.used(0).bucket("b")->id == kFirstEpoch + 1);
  lab.crash(0);
  lab.start(0);
  CHECK(lab.used(0).bucket("b"));
}

TEST_CASE("membership: several new nodes join through seeds concurrently over lossy links") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    lab.loss_percent = seed % 3 * 10;
    grow_to(lab, 5);
    const Configuration& c = lab.used(0);
    for (const Partition& p : c.partitions) CHECK(p.owners.size() == 3);
    for (const Member& m : c.members) {
      CHECK(m.status == MemberStatus::kUp);
      CHECK(owned(c, m.node) >= 3);
    }
  }
}

TEST_CASE("membership: a running node joins on request and abandons its own cluster") {
  Lab lab(7);
  lab.add("n1");
  lab.add("n2");
  lab.run_ms(100);
  const uint64_t join = lab.change(1, Kind::kJoin, "n1@h0:1");
  CHECK(lab.nodes[1]->paused);
  REQUIRE(lab.run_until(10'000, [&] { return lab.answered(join); }));
  CHECK(lab.ok(join));
  CHECK_FALSE(lab.nodes[1]->paused);
  CHECK(lab.nodes[1]->status() == MemberStatus::kUp);
  CHECK(lab.used(1).cluster_id == lab.used(0).cluster_id);
  REQUIRE(lab.run_until(10'000, [&] { return lab.settled(); }));
  lab.crash(1);
  lab.start(1);
  CHECK(lab.nodes[1]->number == 2);
  // Joining again succeeds, because the node is already a member.
  const uint64_t again = lab.change(1, Kind::kJoin, "h0:1");
  CHECK(lab.ok(again));
}

TEST_CASE("membership: a join with data or a bad seed fails and leaves the node unchanged") {
  Lab lab(3);
  lab.add("n1");
  lab.add("n2");
  lab.nodes[1]->has_data = true;
  lab.run_ms(100);
  const uint64_t full = lab.change(1, Kind::kJoin, "h0:1");
  REQUIRE(lab.run_until(5'000, [&] { return lab.answered(full); }));
  CHECK(lab.answers[full]->code == ErrorCode::kNotEmpty);
  CHECK_FALSE(lab.nodes[1]->paused);
  lab.nodes[1]->has_data = false;
  const uint64_t nobody = lab.change(1, Kind::kJoin, "h9:1");
  REQUIRE(lab.run_until(40'000, [&] { return lab.answered(nobody); }));
  CHECK(lab.answers[nobody]->code == ErrorCode::kUnavailable);
  CHECK_FALSE(lab.nodes[1]->paused);
  const uint64_t wrong = lab.change(1, Kind::kJoin, "n7@h0:1");
  REQUIRE(lab.run_until(5'000, [&] { return lab.answered(wrong); }));
  CHECK(lab.answers[wrong]->code == ErrorCode::kConflict);
  CHECK(lab.used(1).members.size() == 1);
  CHECK(lab.ok(lab.create(1, "mine")) == false);
  lab.run_ms(100);
  const uint64_t buckets = lab.change(1, Kind::kJoin, "h0:1");
  CHECK(lab.answers[buckets]->code == ErrorCode::kNotEmpty);
}

TEST_CASE("membership: a leave completes once the handoff is done and a majority has stored it") {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    grow_to(lab, 4);
    lab.loss_percent = 15;
    const uint64_t leave = lab.change(0, Kind::kLeave, "");
    REQUIRE(lab.run_until(60'000, [&] { return lab.answered(leave); }));
    REQUIRE(lab.ok(leave));
    CHECK(lab.nodes[0]->status() == MemberStatus::kRemoved);
    // The other members can still reach consensus if n1 shuts down immediately.
    lab.crash(0);
    lab.loss_percent = 0;
    const uint64_t create = lab.create(1, "after");
    REQUIRE(lab.run_until(10'000, [&] { return lab.answered(create); }));
    CHECK(lab.ok(create));
    CHECK_FALSE(lab.used(1).is_member(1));
    CHECK(owned(lab.used(1), 1) == 0);
  }
}

TEST_CASE("membership: the first of two members can leave, and the other then decides alone") {
  Lab lab(5);
  grow_to(lab, 2);
  const uint64_t leave = lab.change(1, Kind::kLeave, "n1");
  REQUIRE(lab.run_until(60'000, [&] { return lab.answered(leave); }));
  REQUIRE(lab.ok(leave));
  lab.crash(0);
  const uint64_t create = lab.create(1, "alone");
  REQUIRE(lab.run_until(5'000, [&] { return lab.answered(create); }));
  CHECK(lab.ok(create));
}

TEST_CASE("membership: only the node whose clock is far ahead reports a clock error") {
  Lab lab(12);
  grow_to(lab, 3);
  const auto ahead = [&] {
    std::vector<bool> all;
    for (const auto& node : lab.nodes) all.push_back(node->clock_ahead);
    return all;
  };
  const auto pass = [&](uint64_t ms) { lab.run_until(ms, [] { return false; }); };
  const uint64_t limit_ms = lab.nodes[1]->options.max_clock_drift_ms;
  lab.nodes[1]->wall_ahead_ms = limit_ms - 1000;
  pass(12'000);
  CHECK(ahead() == std::vector<bool>{false, false, false});
  lab.nodes[1]->wall_ahead_ms = limit_ms + 1000;
  pass(3'000);
  CHECK(ahead() == std::vector<bool>{false, true, false});
  CHECK(lab.nodes[1]->warnings.back().find("max_clock_drift_ms") != std::string::npos);
  // If one clock differs from two others, the majority is right.
  lab.nodes[2]->wall_ahead_ms = limit_ms + 1000;
  pass(3'000);
  CHECK(ahead() == std::vector<bool>{false, false, false});
  // An isolated node cannot detect that it is ahead.
  lab.nodes[2]->wall_ahead_ms = 0;
  pass(3'000);
  CHECK(lab.nodes[1]->clock_ahead);
  lab.crash(0);
  lab.crash(2);
  pass(12'000);
  CHECK_FALSE(lab.nodes[1]->clock_ahead);
}

TEST_CASE("membership: a minority cannot make changes and reports an unknown outcome") {
  Lab lab(11);
  grow_to(lab, 3);
  lab.crash(1);
  lab.crash(2);
  const uint64_t create = lab.create(0, "b");
  REQUIRE(lab.run_until(12'000, [&] { return lab.answered(create); }));
  REQUIRE(lab.answers[create]);
  CHECK(lab.answers[create]->code == ErrorCode::kUnavailable);
  CHECK(lab.answers[create]->outcome == Outcome::kUnknown);
  CHECK(lab.nodes[0]->suspected == std::vector<NodeNumber>{2, 3});
  const uint64_t forced = lab.change(0, Kind::kForce, "");
  CHECK(lab.answers[forced]->code == ErrorCode::kConflict);
  const uint64_t of_another = lab.change(0, Kind::kForce, "n2", true);
  CHECK(lab.answers[of_another]->code == ErrorCode::kBadRequest);
  const uint64_t epoch_before = lab.used(0).epoch;
  const uint64_t accepted = lab.change(0, Kind::kForce, "", true);
  REQUIRE(lab.run_until(5'000, [&] { return lab.answered(accepted); }));
  CHECK(lab.ok(accepted));
  CHECK(lab.used(0).epoch == epoch_before + (1 << 20));
  const uint64_t alone = lab.create(0, "c");
  lab.run_ms(200);
  CHECK(lab.ok(alone));
  // The other members keep the old cluster ID, so the two clusters stay separate.
  lab.start(1);
  lab.start(2);
  lab.run_ms(3'000);
  CHECK(lab.used(1).cluster_id != lab.used(0).cluster_id);
  CHECK_FALSE(lab.used(1).bucket("c"));
}

TEST_CASE("membership: a member marked down is suspected, and is up again after a restart") {
  Lab lab(10);
  grow_to(lab, 3);
  lab.crash(2);
  const uint64_t down = lab.change(0, Kind::kDown, lab.nodes[2]->options.node_id);
  REQUIRE(lab.run_until(10'000, [&] { return lab.answered(down); }));
  CHECK(lab.ok(down));
  lab.run_ms(1'000);
  CHECK(lab.nodes[1]->suspected == std::vector<NodeNumber>{lab.nodes[2]->number});
  lab.start(2);
  REQUIRE(lab.run_until(
      10'000, [&] { return lab.settled() && lab.nodes[2]->status() == MemberStatus::kUp; }));
}

TEST_CASE("membership: concurrent bucket and member changes are separate entries (C1)") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    lab.loss_percent = seed % 2 * 20;
    grow_to(lab, 3);
    const uint64_t x = lab.create(0, "same", BucketType::kLww);
    const uint64_t y = lab.create(1, "same", BucketType::kOrswot);
    const uint64_t z = lab.create(2, "other");
    lab.add("n4", {1});
    REQUIRE(lab.run_until(60'000, [&] {
      return lab.answered(x) && lab.answered(y) && lab.answered(z) && lab.settled() &&
             lab.nodes[3]->status() == MemberStatus::kUp;
    }));
    CHECK(lab.ok(x) + lab.ok(y) == 1);
    for (size_t i = 0; i < 4; ++i) {
      REQUIRE(lab.used(i).bucket("same"));
      CHECK((lab.used(i).bucket("same")->config.type == BucketType::kLww) == lab.ok(x));
      if (lab.ok(z)) CHECK(lab.used(i).bucket("other"));
    }
  }
}

TEST_CASE("membership: consecutive changes complete without Paxos resends") {
  Lab lab(9);
  grow_to(lab, 3);
  Knobs patient;
  patient.chain_resend_us = patient.chain_patience_us = 60'000'000;
  lab.knobs = &patient;
  lab.delay_us = 1;
  for (int i = 0; i < 60; ++i) {
    CAPTURE(i);
    const uint64_t create = lab.create(size_t(i / 20), "b" + std::to_string(i));
    REQUIRE(lab.run_until(500, [&] { return lab.answered(create); }));
    CHECK(lab.ok(create));
  }
}

// All members propose the same configuration, except for the operation ID.
TEST_CASE("membership: exactly one of several identical bucket changes succeeds") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    lab.loss_percent = seed % 2 * 20;
    grow_to(lab, 3);
    for (const bool create : {true, false}) {
      CAPTURE(create);
      std::vector<uint64_t> asked;
      for (size_t i = 0; i < 3; ++i) {
        asked.push_back(create ? lab.create(i, "same") : lab.drop(i, "same"));
      }
      const auto answered = [&](uint64_t request) { return lab.answered(request); };
      REQUIRE(lab.run_until(60'000, [&] {
        return std::all_of(asked.begin(), asked.end(), answered) && lab.settled();
      }));
      int done = 0;
      for (const uint64_t request : asked) done += lab.ok(request);
      CHECK(done == 1);
      for (size_t i = 0; i < 3; ++i) CHECK(bool(lab.used(i).bucket("same")) == create);
    }
  }
}

TEST_CASE("membership: churn with random crashes never forks and always settles") {
  for (uint64_t seed = 1; seed <= 25; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    grow_to(lab, 3);
    lab.loss_percent = 10;
    for (int i = 0; i < 40; ++i) {
      const size_t at = lab.below(lab.nodes.size());
      switch (lab.below(6)) {
        case 0:
          if (lab.nodes[at]->up()) lab.crash(at);
          break;
        case 1:
          if (!lab.nodes[at]->up()) lab.start(at);
          break;
        case 2:
          lab.create(at, "b" + std::to_string(lab.below(5)));
          break;
        case 3:
          if (lab.nodes.size() < 7) {
            lab.add("n" + std::to_string(lab.nodes.size() + 1), {at, 0});
          }
          break;
        case 4:
          if (at >= 3 && lab.nodes[at]->up()) lab.change(at, Kind::kLeave, "");
          break;
        default:
          lab.isolate(at, lab.below(2) == 0);
      }
      lab.run_ms(lab.below(1500));
    }
    lab.cut.clear();
    lab.loss_percent = 0;
    for (size_t i = 0; i < lab.nodes.size(); ++i) {
      if (!lab.nodes[i]->up()) lab.start(i);
    }
    CHECK(lab.run_until(60'000, [&] {
      for (const auto& node : lab.nodes) {
        if (node->used->epoch == 0) return false;
      }
      return lab.settled();
    }));
  }
}

}  // namespace membership_test

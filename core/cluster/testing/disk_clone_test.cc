// Tests of clones of a member's disk that start beside the original, after it, or in its place.
#include <algorithm>
#include <string>

#include "core/cluster/testing/membership_harness_test.h"

namespace disk_clone_test {

using namespace vordb;
using namespace vordb::cluster;
using harness::MembershipHarness;

constexpr size_t kOriginal = 2;

// Returns a cluster of three members that have accepted each other's starts.
std::unique_ptr<MembershipHarness> cluster_of_three(uint64_t seed) {
  auto harness = std::make_unique<MembershipHarness>(seed);
  grow_to(*harness, 3);
  harness->run_ms(1'000);
  return harness;
}

// Starts a clone of the disk on a new machine with its own address, and returns its index.
size_t start_clone(MembershipHarness& harness, const harness::DiskImage& disk) {
  const size_t clone = harness.create_node(harness.nodes[kOriginal]->options.node_id);
  harness.nodes[clone]->disk = disk;
  harness.start(clone);
  return clone;
}

bool has_warning(const MembershipHarness& harness, size_t node, const std::string& text) {
  const auto& warnings = harness.nodes[node]->warnings;
  return std::any_of(warnings.begin(), warnings.end(),
                     [&](const std::string& warning) { return warning.contains(text); });
}

void check_original_serves(const MembershipHarness& harness) {
  CHECK_FALSE(harness.nodes[kOriginal]->is_paused);
  CHECK(harness.nodes[kOriginal]->status() == MemberStatus::kUp);
  CHECK_FALSE(has_warning(harness, kOriginal, "stale"));
  CHECK(harness.configuration_of(0).last_node == 3);
}

TEST_CASE("clones: a clone started beside the original serves nothing and erases nothing") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto harness = cluster_of_three(seed);
    harness->loss_percent = 5;
    const harness::DiskImage backup = harness->nodes[kOriginal]->disk;
    if (seed % 2 == 0) {  // an older clone
      harness->create_bucket(0, "since");
      harness->run_ms(1'000);
    }
    const size_t clone = start_clone(*harness, backup);
    for (int i = 0; i < 1'000; ++i) {
      harness->run_ms(10);
      REQUIRE(harness->nodes[clone]->is_paused);
    }
    check_original_serves(*harness);
    CHECK(has_warning(*harness, clone, "this disk is a stale clone: member n3 has served at h2:1"));
    CHECK(harness->nodes[clone]->disk.records.size() >= backup.records.size());
  }
}

TEST_CASE("clones: a clone of a removed member cannot join and erases nothing") {
  const auto harness = cluster_of_three(1);
  const size_t clone = start_clone(*harness, harness->nodes[kOriginal]->disk);
  const auto logged_clone = [&] {
    return has_warning(*harness, clone, "this disk is a stale clone");
  };
  REQUIRE(harness->run_until(10'000, logged_clone));
  harness->crash(kOriginal);
  const uint64_t removal = harness->submit_change(0, ClusterChange::Kind::kRemove, "n3");
  REQUIRE(harness->run_until(20'000, [&] { return harness->has_response(removal); }));
  REQUIRE(harness->run_until(
      20'000, [&] { return harness->nodes[clone]->status() == MemberStatus::kRemoved; }));
  const size_t records = harness->nodes[clone]->disk.records.size();
  const uint64_t join =
      harness->submit_change(clone, ClusterChange::Kind::kJoin, harness->address(0));
  REQUIRE(harness->run_until(40'000, [&] { return harness->has_response(join); }));
  REQUIRE(harness->responses[join]);
  CHECK(harness->responses[join]->code == ErrorCode::kNotEmpty);
  CHECK(harness->nodes[clone]->is_paused);
  CHECK(harness->nodes[clone]->disk.records.size() >= records);
}

TEST_CASE(
    "clones: briefly starting a clone while the original is down does not affect the original") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto harness = cluster_of_three(seed);
    const harness::DiskImage backup = harness->nodes[kOriginal]->disk;
    harness->crash(kOriginal);
    const size_t clone = start_clone(*harness, backup);
    harness->run_ms(
        harness->random_below(900));  // the clone may be accepted by then, but is not serving
    if (harness->nodes[clone]->is_paused) {
      harness->crash(clone);
      harness->start(kOriginal);
      harness->run_ms(10'000);
      check_original_serves(*harness);
    }
  }
}

// To the other members this is indistinguishable from moving the disk.
TEST_CASE("clones: an up-to-date clone takes over, and the original stops but keeps its data") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto harness = cluster_of_three(seed);
    harness->crash(kOriginal);
    const size_t clone = start_clone(*harness, harness->nodes[kOriginal]->disk);
    REQUIRE(harness->run_until(10'000, [&] { return !harness->nodes[clone]->is_paused; }));
    REQUIRE(harness->run_until(10'000, [&] {
      return harness->configuration_of(0).member(harness->nodes[clone]->number)->address ==
             harness->address(clone);
    }));
    const size_t records = harness->nodes[kOriginal]->disk.records.size();
    harness->start(kOriginal);
    harness->run_ms(10'000);
    CHECK(harness->nodes[kOriginal]->is_paused);
    CHECK(harness->nodes[kOriginal]->disk.records.size() >= records);
    CHECK(has_warning(*harness, kOriginal,
                      "this disk is a stale clone: member n3 has served at h3:1"));
    CHECK_FALSE(harness->nodes[clone]->is_paused);
    CHECK(harness->configuration_of(0).last_node == 3);
  }
}

// By the time the partition heals, all other members have accepted the clone.
TEST_CASE("clones: a member that was isolated while its clone took over stops serving") {
  const auto harness = cluster_of_three(1);
  const harness::DiskImage backup = harness->nodes[kOriginal]->disk;
  harness->isolate(kOriginal, true);
  harness->run_ms(2'000);
  const size_t clone = start_clone(*harness, backup);
  harness->isolate(kOriginal, true);
  REQUIRE(harness->run_until(10'000, [&] { return !harness->nodes[clone]->is_paused; }));
  harness->isolate(kOriginal, false);
  REQUIRE(harness->run_until(10'000, [&] { return harness->nodes[kOriginal]->is_paused; }));
  CHECK(has_warning(*harness, kOriginal, "this disk is a stale clone"));
  CHECK(harness->nodes[kOriginal]->disk.records.size() >= backup.records.size());
}

TEST_CASE("clones: repeated restarts before serving do not mark a disk as a clone") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto harness = cluster_of_three(seed);
    for (int i = 0; i < 10; ++i) {
      harness->crash(kOriginal);
      harness->start(kOriginal);
      harness->run_ms(harness->random_below(60));
    }
    harness->run_ms(10'000);
    check_original_serves(*harness);
  }
}

TEST_CASE("clones: a join request does not replace a running member") {
  for (const bool rejoins : {false, true}) {
    CAPTURE(rejoins);
    const auto harness = cluster_of_three(1);
    pb::PeerMessage message;
    pb::JoinRequest* request = message.mutable_cluster_message()->mutable_join();
    request->set_node_id("n3");
    request->set_address(harness->address(kOriginal));
    request->set_reply_address(harness->address(kOriginal));
    request->set_ring_size(MembershipHarness::kRingSize);
    request->set_nonce(5);
    // Without this field the request is from a first start, and may predate this member's
    // admission.
    if (rejoins) request->set_rejoin_cluster(harness->configuration_of(0).cluster_hash());
    const Features features = supported_features();
    request->mutable_features()->Assign(features.begin(), features.end());
    harness->with_membership(0, [&](Membership& m, Turn& turn) { m.step({{}, message}, turn); });
    // A rejoining disk is rejected temporarily; a new one gets a join challenge.
    CHECK(harness->last_message_to_address.cluster_message().join_reply().failed() == rejoins);
    harness->run_ms(5'000);
    check_original_serves(*harness);
  }
}

// n1 and n2 are restored from backups, and serve for a while before they reach n3.
TEST_CASE("clones: a restored majority stops serving when it reaches a current member") {
  const auto harness = cluster_of_three(1);
  const harness::DiskImage backups[] = {harness->nodes[0]->disk, harness->nodes[1]->disk};
  int restarts = 1;
  SUBCASE("the backups are snapshots of the last processes") { restarts = 0; }
  SUBCASE("the originals have restarted since") {}
  const auto restart_both = [&](int times, uint64_t wait_ms) {
    for (int i = 0; i < times; ++i) {
      for (const size_t node : {0, 1}) harness->crash(node);
      for (const size_t node : {0, 1}) harness->start(node);
      harness->run_ms(wait_ms);
    }
  };
  restart_both(restarts, 1'000);
  harness->create_bucket(0, "since");
  harness->run_ms(1'000);
  harness->isolate(2, true);
  harness->forget_chosen();
  for (const size_t node : {0, 1}) harness->nodes[node]->disk = backups[node];
  restart_both(3, 3'000);
  for (const char* name : {"a", "b", "c"}) harness->create_bucket(0, name);
  harness->run_ms(1'000);
  REQUIRE(harness->configuration_of(0).epoch > harness->configuration_of(2).epoch + 1);

  harness->isolate(2, false);
  harness->run_ms(10'000);
  CHECK(harness->configuration_of(2).bucket("since"));
  CHECK_FALSE(harness->nodes[2]->is_paused);
  for (const size_t node : {0, 1}) {
    CHECK(harness->nodes[node]->is_paused);
    CHECK(has_warning(*harness, node, "this disk is a stale clone"));
    CHECK_FALSE(has_warning(*harness, node, "discarding its data"));
  }
  const uint64_t force = harness->submit_change(2, ClusterChange::Kind::kForce, "", true);
  CHECK(harness->run_until(10'000, [&] { return harness->has_succeeded(force); }));
}

TEST_CASE("clones: a node that a restored majority has admitted stops serving with it") {
  const auto harness = cluster_of_three(1);
  const harness::DiskImage backups[] = {harness->nodes[0]->disk, harness->nodes[1]->disk};
  harness->create_bucket(0, "since");
  harness->run_ms(1'000);
  harness->isolate(2, true);
  harness->forget_chosen();
  for (const size_t node : {0, 1}) {
    harness->crash(node);
    harness->nodes[node]->disk = backups[node];
    harness->start(node);
  }
  harness->run_ms(3'000);
  harness->add_node("n4", {0});
  harness->isolate(2, true);
  harness->run_ms(5'000);
  REQUIRE(harness->nodes[3]->status() == MemberStatus::kUp);
  harness->isolate(2, false);
  harness->run_ms(10'000);
  CHECK(has_warning(*harness, 3, "does not know this node"));
  CHECK_FALSE(harness->nodes[2]->is_paused);
}

TEST_CASE("clones: a member that a restored majority has removed stops, and stops no other") {
  const auto harness = cluster_of_three(1);
  const harness::DiskImage backups[] = {harness->nodes[0]->disk, harness->nodes[1]->disk};
  harness->create_bucket(0, "since");
  harness->run_ms(1'000);
  harness->isolate(2, true);
  harness->forget_chosen();
  for (const size_t node : {0, 1}) {
    harness->crash(node);
    harness->nodes[node]->disk = backups[node];
    harness->start(node);
  }
  harness->run_ms(3'000);
  const uint64_t removal = harness->submit_change(0, ClusterChange::Kind::kRemove, "n3", true);
  REQUIRE(harness->run_until(10'000, [&] { return harness->has_succeeded(removal); }));
  harness->create_bucket(0, "later");
  harness->run_ms(3'000);
  harness->isolate(2, false);
  harness->run_ms(5'000);
  CHECK(harness->nodes[2]->status() == MemberStatus::kRemoved);
  for (const size_t node : {0, 1}) CHECK_FALSE(harness->nodes[node]->is_paused);
}

// Such a node can serve data, but may not vote.
TEST_CASE(
    "clones: a node that starts alone serves after a timeout, but only at its known address") {
  for (const bool moved : {false, true}) {
    CAPTURE(moved);
    const auto harness = cluster_of_three(1);
    for (const size_t node : {0, 1, 2}) harness->crash(node);
    if (moved) harness->nodes[0]->options.address = "elsewhere:1";
    harness->start(0);
    harness->run_ms(1'000);
    CHECK(harness->nodes[0]->is_paused);
    harness->run_ms(5'000);
    CHECK(harness->nodes[0]->is_paused == moved);
    const uint64_t epoch = harness->configuration_of(0).epoch;
    harness->start(1);
    harness->start(2);
    REQUIRE(harness->run_until(10'000, [&] {
      return !harness->nodes[0]->is_paused && !harness->nodes[1]->is_paused &&
             !harness->nodes[2]->is_paused;
    }));
    harness->create_bucket(0, "since");
    REQUIRE(harness->run_until(10'000, [&] { return harness->configuration_of(2).epoch > epoch; }));
  }
}

}  // namespace disk_clone_test

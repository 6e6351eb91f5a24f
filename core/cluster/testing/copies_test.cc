// Tests of clones of a member's disk that start beside the original, after it, or in its place.
#include <algorithm>
#include <string>

#include "core/cluster/testing/membership_lab_test.h"

namespace copies_test {

using namespace vordb;
using namespace vordb::cluster;
using lab::Lab;

constexpr size_t kOriginal = 2;

// Returns a cluster of three members that have accepted each other's starts.
std::unique_ptr<Lab> cluster_of_three(uint64_t seed) {
  auto lab = std::make_unique<Lab>(seed);
  grow_to(*lab, 3);
  lab->run_ms(1'000);
  return lab;
}

// Starts a clone of the disk on a new machine with its own address, and returns its index.
size_t start_copy(Lab& lab, const lab::DiskImage& disk) {
  const size_t copy = lab.place(lab.nodes[kOriginal]->options.node_id);
  lab.nodes[copy]->disk = disk;
  lab.start(copy);
  return copy;
}

bool says(const Lab& lab, size_t node, const std::string& text) {
  const auto& warnings = lab.nodes[node]->warnings;
  return std::any_of(warnings.begin(), warnings.end(), [&](const std::string& warning) {
    return warning.find(text) != std::string::npos;
  });
}

void check_original_serves(const Lab& lab) {
  CHECK_FALSE(lab.nodes[kOriginal]->paused);
  CHECK(lab.nodes[kOriginal]->status() == MemberStatus::kUp);
  CHECK_FALSE(says(lab, kOriginal, "stale"));
  CHECK(lab.used(0).last_node == 3);
}

TEST_CASE("clones: a clone started beside the original serves nothing and erases nothing") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    lab->loss_percent = 5;
    const lab::DiskImage backup = lab->nodes[kOriginal]->disk;
    if (seed % 2 == 0) {  // an older clone
      lab->create(0, "since");
      lab->run_ms(1'000);
    }
    const size_t copy = start_copy(*lab, backup);
    for (int i = 0; i < 1'000; ++i) {
      lab->run_ms(10);
      REQUIRE(lab->nodes[copy]->paused);
    }
    check_original_serves(*lab);
    CHECK(says(*lab, copy, "this disk is a stale clone: member n3 has served at h2:1"));
    CHECK(lab->nodes[copy]->disk.records.size() >= backup.records.size());
  }
}

TEST_CASE("clones: a clone of a removed member cannot join and erases nothing") {
  const auto lab = cluster_of_three(1);
  const size_t copy = start_copy(*lab, lab->nodes[kOriginal]->disk);
  const auto says_copy = [&] { return says(*lab, copy, "this disk is a stale clone"); };
  REQUIRE(lab->run_until(10'000, says_copy));
  lab->crash(kOriginal);
  const uint64_t removal = lab->change(0, ClusterChange::Kind::kRemove, "n3");
  REQUIRE(lab->run_until(20'000, [&] { return lab->answered(removal); }));
  REQUIRE(
      lab->run_until(20'000, [&] { return lab->nodes[copy]->status() == MemberStatus::kRemoved; }));
  const size_t records = lab->nodes[copy]->disk.records.size();
  const uint64_t join = lab->change(copy, ClusterChange::Kind::kJoin, lab->address(0));
  REQUIRE(lab->run_until(40'000, [&] { return lab->answered(join); }));
  REQUIRE(lab->answers[join]);
  CHECK(lab->answers[join]->code == ErrorCode::kNotEmpty);
  CHECK(lab->nodes[copy]->paused);
  CHECK(lab->nodes[copy]->disk.records.size() >= records);
}

TEST_CASE(
    "clones: briefly starting a clone while the original is down does not affect the original") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    const lab::DiskImage backup = lab->nodes[kOriginal]->disk;
    lab->crash(kOriginal);
    const size_t copy = start_copy(*lab, backup);
    lab->run_ms(lab->below(900));  // the clone may be accepted by then, but is not serving
    if (lab->nodes[copy]->paused) {
      lab->crash(copy);
      lab->start(kOriginal);
      lab->run_ms(10'000);
      check_original_serves(*lab);
    }
  }
}

// To the other members this is indistinguishable from moving the disk.
TEST_CASE("clones: an up-to-date clone takes over, and the original stops but keeps its data") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    lab->crash(kOriginal);
    const size_t copy = start_copy(*lab, lab->nodes[kOriginal]->disk);
    REQUIRE(lab->run_until(10'000, [&] { return !lab->nodes[copy]->paused; }));
    REQUIRE(lab->run_until(10'000, [&] {
      return lab->used(0).member(lab->nodes[copy]->number)->address == lab->address(copy);
    }));
    const size_t records = lab->nodes[kOriginal]->disk.records.size();
    lab->start(kOriginal);
    lab->run_ms(10'000);
    CHECK(lab->nodes[kOriginal]->paused);
    CHECK(lab->nodes[kOriginal]->disk.records.size() >= records);
    CHECK(says(*lab, kOriginal, "this disk is a stale clone: member n3 has served at h3:1"));
    CHECK_FALSE(lab->nodes[copy]->paused);
    CHECK(lab->used(0).last_node == 3);
  }
}

// By the time the partition heals, all other members have accepted the clone.
TEST_CASE("clones: a member that was isolated while its clone took over stops serving") {
  const auto lab = cluster_of_three(1);
  const lab::DiskImage backup = lab->nodes[kOriginal]->disk;
  lab->isolate(kOriginal, true);
  lab->run_ms(2'000);
  const size_t copy = start_copy(*lab, backup);
  lab->isolate(kOriginal, true);
  REQUIRE(lab->run_until(10'000, [&] { return !lab->nodes[copy]->paused; }));
  lab->isolate(kOriginal, false);
  REQUIRE(lab->run_until(10'000, [&] { return lab->nodes[kOriginal]->paused; }));
  CHECK(says(*lab, kOriginal, "this disk is a stale clone"));
  CHECK(lab->nodes[kOriginal]->disk.records.size() >= backup.records.size());
}

TEST_CASE("clones: repeated restarts before serving do not mark a disk as a clone") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    for (int i = 0; i < 10; ++i) {
      lab->crash(kOriginal);
      lab->start(kOriginal);
      lab->run_ms(lab->below(60));
    }
    lab->run_ms(10'000);
    check_original_serves(*lab);
  }
}

TEST_CASE("clones: a join request does not replace a running member") {
  for (const bool returns : {false, true}) {
    CAPTURE(returns);
    const auto lab = cluster_of_three(1);
    pb::PeerMessage message;
    pb::JoinRequest* request = message.mutable_cluster_message()->mutable_join();
    request->set_node_id("n3");
    request->set_address(lab->address(kOriginal));
    request->set_reply_address(lab->address(kOriginal));
    request->set_ring_size(Lab::kRing);
    request->set_nonce(5);
    // Without this field the request is from a first start, and may predate this member's
    // admission.
    if (returns) request->set_returns_to(lab->used(0).cluster_hash());
    const Features features = program_features();
    request->mutable_features()->Assign(features.begin(), features.end());
    lab->with(0, [&](Membership& m, Turn& turn) { m.step({{}, message}, turn); });
    // A rejoining disk is rejected temporarily; a new one gets a join challenge.
    CHECK(lab->last_to_address.cluster_message().join_reply().failed() == returns);
    lab->run_ms(5'000);
    check_original_serves(*lab);
  }
}

// Such a node can serve data, but may not vote.
TEST_CASE(
    "clones: a node that starts alone serves after a timeout, but only at its known address") {
  for (const bool moved : {false, true}) {
    CAPTURE(moved);
    const auto lab = cluster_of_three(1);
    for (const size_t node : {0, 1, 2}) lab->crash(node);
    if (moved) lab->nodes[0]->options.address = "elsewhere:1";
    lab->start(0);
    lab->run_ms(1'000);
    CHECK(lab->nodes[0]->paused);
    lab->run_ms(5'000);
    CHECK(lab->nodes[0]->paused == moved);
    const uint64_t epoch = lab->used(0).epoch;
    lab->start(1);
    lab->start(2);
    REQUIRE(lab->run_until(10'000, [&] {
      return !lab->nodes[0]->paused && !lab->nodes[1]->paused && !lab->nodes[2]->paused;
    }));
    lab->create(0, "since");
    REQUIRE(lab->run_until(10'000, [&] { return lab->used(2).epoch > epoch; }));
  }
}

}  // namespace copies_test

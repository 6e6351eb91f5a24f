// Tests for expiry (D12) and snapshots (D16), rules of docs/internals/replication.md. Each test
// fails if its rule is removed.
//
// A *deadline* is a set's expiration time, and a *renewal* is a write that extends it. A *sweep*
// (garbage collection) removes an expired set with a replicated *purge*. It removes the deadline
// last, once the *stable time*, up to which all writes are merged, has passed it. Owners *announce*
// their clocks (sets of merged dots), and *gossip* resends missed dots from a log. An owner that
// lacks dots which were trimmed from the logs *pulls* a *snapshot*, a full copy, in *parts*. It is
// *incomplete* until then. A dot is *settled* when it enters the clock.
//
// VnodeHarness runs one vnode per node. Its run_until_idle() commits a node's work, quiesce() runs
// rounds of replication, and wipe() replaces a node's disk with an empty one. A wiped node is a new
// *incarnation* and *generation*. members() hides an expired set, and live_elements() does not.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "core/env/knobs.h"
#include "core/vnode/testing/vnode_packets_test.h"
#include "proto/peer.pb.h"

namespace vnode_garbage_test {

using namespace vordb;
using namespace vordb::sim;

namespace {

constexpr BucketId kSet = VnodeHarness::kTtlSet;
constexpr uint64_t kPastTtlMs = VnodeHarness::kTtlMs + 1000;
constexpr uint64_t kPurgeStaggerMs = 200'000;  // long enough for any owner to purge

void sweep(VnodeHarness& harness, uint32_t node) {
  harness.sweep(node);
  harness.run_until_idle(node);
}

// Creates a set bucket with a TTL and W = 3, in which an owner purges without waiting for others.
BucketId create_eagerly_purged_set(VnodeHarness& harness) {
  const BucketId set =
      harness.create_bucket(BucketType::kOrswot, VnodeHarness::kTtlMs / 1000, /*quorum=*/3);
  for (const uint32_t node : kNodes) harness.apply_configuration(node);
  return set;
}

// Lets the set expire, and checks that garbage collection leaves no entry on any owner.
void check_ends_empty(VnodeHarness& harness, BucketId set = kSet) {
  harness.advance_time(VnodeHarness::kTtlMs + kPurgeStaggerMs);
  for (int i = 0; i < 4; ++i) {
    harness.quiesce(4);
    harness.sweep_all();
  }
  harness.quiesce(4);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) {
    CHECK(harness.members(node, "s", set).empty());
    CHECK(harness.entry_count(node) == 0);
  }
}

}  // namespace

// An owner that lacks one element has purged the others. Every owner has that purge, so only the
// missing element's dot holds back the stable time.
TEST_CASE("D12: a deadline is kept for an older element even if every owner has every removal") {
  VnodeHarness harness(3);
  const BucketId set = create_eagerly_purged_set(harness);
  harness.quiesce();
  harness.add(2, "s", {"unseen"}, set);
  harness.run_until_idle(2);
  harness.deliver_filtered([](const auto& p, const auto&) { return p.to == 1; });
  harness.add(1, "s", {"seen"}, set);
  harness.run_until_idle(1);
  const PacketFilter announcements = [](const VnodeHarness::Packet& p, const pb::PeerMessage& m) {
    return p.to != 3 || m.has_announcement() || m.has_delta();
  };
  harness.deliver_filtered(announcements);
  REQUIRE(harness.live_elements(3, "s", set) == Members{"seen"});
  harness.advance_time(kPastTtlMs + kPurgeStaggerMs);
  for (int i = 0; i < 3; ++i) {
    sweep(harness, 3);
    harness.deliver_filtered(announcements);
    harness.run_rounds(3, announcements);
  }
  CHECK(harness.live_elements(1, "s", set) == Members{"unseen"});
  CHECK(harness.members(1, "s", set).empty());
  check_ends_empty(harness, set);
}

// The purge of the expired data reaches no other owner, and later all owners announce a timestamp
// after the deadline. Then the purging owner loses its disk.
TEST_CASE("D12: a deadline is kept while another owner lacks a removal") {
  VnodeHarness harness(3);
  const BucketId set = create_eagerly_purged_set(harness);
  harness.quiesce();
  harness.add(1, "s", {"x"}, set);
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.quiesce(8);
  REQUIRE(harness.logged_dot_count(1) == 0);
  harness.advance_time(kPastTtlMs);
  sweep(harness, 1);
  harness.drop_packets();
  REQUIRE(harness.live_elements(1, "s", set).empty());
  harness.run_rounds(4, [](const auto&, const auto& m) { return m.has_announcement(); });
  sweep(harness, 1);
  harness.deliver_filtered([](const auto&, const auto& m) { return m.has_delta(); });
  harness.wipe(1);
  harness.run_until_idle(1);
  harness.quiesce(8);
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s", set).empty());
  check_ends_empty(harness, set);
}

// Node 1 is isolated while node 2 renews the deadline and node 3 receives the renewal.
TEST_CASE("D12: a purge waits for the owners that may have a renewal") {
  for (const uint8_t quorum : {1, 2}) {
    CAPTURE(int(quorum));
    VnodeHarness harness(3);
    const vordb::BucketId set =
        harness.create_bucket(vordb::BucketType::kOrswot, VnodeHarness::kTtlMs / 1000, quorum);
    for (const uint32_t node : kNodes) harness.apply_configuration(node);
    harness.quiesce();
    harness.add(1, "s", {"x"}, set);
    harness.run_until_idle(1);
    harness.quiesce(8);
    harness.advance_time(VnodeHarness::kTtlMs / 2);
    harness.add(2, "s", {"y"}, set);
    harness.run_until_idle(2);
    harness.deliver_filtered([](const auto& p, const auto&) { return p.to == 3; });
    harness.advance_time(VnodeHarness::kTtlMs / 2 + 1000);
    sweep(harness, 1);
    harness.drop_packets();
    CHECK(harness.live_elements(1, "s", set) == Members{"x"});
    harness.quiesce(8);
    sweep(harness, 1);
    harness.quiesce(8);
    for (const uint32_t node : kNodes) CHECK(harness.members(node, "s", set) == Members{"x", "y"});

    harness.advance_time(VnodeHarness::kTtlMs + kPurgeStaggerMs);
    for (int i = 0; i < 4; ++i) {
      harness.quiesce(4);
      harness.sweep_all();
    }
    CHECK(harness.divergence() == "");
    for (const uint32_t node : kNodes) CHECK(harness.entry_count(node) == 0);
  }
}

TEST_CASE("D12: a removal from an expired set is preserved if a renewal was in flight") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.add(1, "s", {"removed", "kept"}, VnodeHarness::kTtlSet);
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.advance_time(VnodeHarness::kTtlMs - 1000);
  harness.add(1, "s", {"renewal"}, VnodeHarness::kTtlSet);
  harness.advance_time(2000);
  harness.remove(2, "s", {"removed"}, VnodeHarness::kTtlSet);
  harness.run_until_idle(2);
  CHECK(harness.is_expired(2, "s", VnodeHarness::kTtlSet));
  harness.run_until_idle(1);
  harness.quiesce();
  CHECK(harness.members(2, "s", VnodeHarness::kTtlSet) ==
        std::vector<std::string>{"kept", "renewal"});
  CHECK(harness.divergence() == "");
}

// Node 2 has purged the set without the other owners' knowledge. Then node 2, or node 3 after
// receiving the purge, renews the deadline, and only the renewal reaches node 1.
TEST_CASE("D12: a renewal of the deadline carries the preceding purge") {
  for (const uint32_t renewer : {2, 3}) {
    CAPTURE(renewer);
    VnodeHarness harness(3);
    const BucketId set = create_eagerly_purged_set(harness);
    harness.quiesce();
    harness.add(1, "s", {"x"}, set);
    harness.run_until_idle(1);
    harness.quiesce(8);
    REQUIRE(harness.logged_dot_count(3) == 0);
    harness.advance_time(VnodeHarness::kTtlMs + kPurgeStaggerMs);
    sweep(harness, 2);
    REQUIRE(harness.live_elements(2, "s", set).empty());
    harness.deliver_filtered([&](const auto& p, const auto&) { return p.to == 3 && renewer == 3; });
    harness.add(renewer, "s", {"y"}, set);
    harness.run_until_idle(renewer);
    harness.deliver_filtered(
        [](const auto& p, const auto& m) { return p.to == 1 && m.has_delta(); });
    CHECK(harness.members(1, "s", set) == Members{"y"});
    CHECK(harness.live_elements(1, "s", set) == Members{"y"});
    check_ends_empty(harness, set);
  }
}

// The other owners are unreachable, so the removals of earlier attempts stay in the log.
TEST_CASE("D12: each rejected addition to a large expired set advances its purge") {
  Knobs knobs;
  knobs.max_step_entries = 2;
  knobs.max_purge_steps = 2;
  VnodeHarness harness(3, VnodeHarness::kCacheBytes, knobs);
  harness.quiesce();
  harness.add(2, "s", {"a", "b", "c", "d", "e", "f", "g", "h", "i"}, kSet);
  harness.run_until_idle(2);
  harness.quiesce(8);
  harness.advance_time(kPastTtlMs);
  // An attempt visits four entries, including the deadline.
  for (const size_t remaining : {6u, 3u}) {
    harness.add(1, "s", {"rejected"}, kSet);
    harness.run_until_idle(1);
    REQUIRE(harness.last_mutation_reply.error);
    CHECK(harness.last_mutation_reply.error->code == ErrorCode::kPurging);
    CHECK(harness.last_mutation_reply.error->outcome == Outcome::kRejected);
    CHECK(harness.live_elements(1, "s", kSet).size() == remaining);
    CHECK(harness.members(1, "s", kSet).empty());
  }
  const OpId retry = harness.add(1, "s", {"new"}, kSet);
  harness.run_until_idle(1);
  CHECK(harness.ack_timestamp(retry) != 0);
  harness.drop_packets();
  harness.quiesce(8);
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s", kSet) == Members{"new"});
  check_ends_empty(harness);
}

namespace {

// Sets up owners that hold `old` with its dot trimmed from all logs. Then wipes the nodes in
// `wiped` and activates them with the fence (each node's latest replica ID), but sends no data.
void trim_logs_and_wipe(VnodeHarness& harness, const std::vector<uint32_t>& wiped) {
  harness.quiesce();
  harness.add(1, "s", {"old"});
  harness.run_until_idle(1);
  harness.quiesce(8);
  REQUIRE(harness.logged_dot_count(1) == 0);
  for (const uint32_t node : wiped) {
    harness.wipe(node);
    harness.run_until_idle(node);
  }
  const PacketFilter fences = [&](const VnodeHarness::Packet&, const pb::PeerMessage& m) {
    return m.has_announcement();
  };
  harness.run_rounds(3, fences);
  for (const uint32_t node : wiped) REQUIRE(harness.vnode(node).is_activated());
}

bool is_pull(const VnodeHarness::Packet&, const pb::PeerMessage& m) {
  return m.has_snapshot_pull();
}
bool is_part(const VnodeHarness::Packet&, const pb::PeerMessage& m) {
  return m.has_snapshot_part();
}

void deliver(VnodeHarness& harness, const VnodeHarness::Packet& packet) {
  harness.packets.insert(harness.packets.begin(), packet);
  harness.deliver(0);
  harness.run_until_idle(packet.to);
}

}  // namespace

// An entry arrives as a delta after the snapshot was requested, and the only trace of its removal
// is in the snapshot's clock.
TEST_CASE("D16: a local entry that the snapshot covers but lacks is removed") {
  VnodeHarness harness(3);
  trim_logs_and_wipe(harness, {3});
  const VnodeHarness::Packet pull = first_pull(harness, 3, 1);
  harness.add(1, "s", {"removed"});
  harness.run_until_idle(1);
  harness.deliver_filtered([](const auto&, const auto& m) { return m.has_delta(); });
  REQUIRE(harness.members(3, "s") == Members{"removed"});
  harness.remove(1, "s", {"removed"});
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.packets = {pull};
  harness.deliver_filtered(
      [](const auto& p, const auto& m) { return is_part(p, m) || is_pull(p, m); });
  CHECK(harness.snapshots_received(3) == 1);
  CHECK(harness.members(3, "s") == Members{"old"});
  harness.quiesce(10);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"old"});
}

TEST_CASE("D16: parts sent to an earlier incarnation do not complete a snapshot") {
  VnodeHarness harness(3);
  trim_logs_and_wipe(harness, {3});
  std::vector<VnodeHarness::Packet> late;
  for (harness.packets = {first_pull(harness, 3, 1)}; !harness.packets.empty();) {
    const VnodeHarness::Packet packet = harness.packets[0];
    if (is_part(packet, parse_packet(packet))) late.push_back(packet);
    harness.deliver(0);
    harness.run_until_idle(packet.to);
  }
  REQUIRE(late.size() >= 2);
  harness.quiesce();
  harness.add(2, "s", {"since"});
  harness.run_until_idle(2);
  harness.quiesce(8);
  harness.wipe(3);
  harness.run_until_idle(3);
  harness.run_rounds(3, [](const auto&, const auto& m) { return m.has_announcement(); });
  first_pull(harness, 3, 1);
  for (const VnodeHarness::Packet& part : late) deliver(harness, part);
  CHECK(harness.snapshots_received(3) == 0);
  harness.quiesce(12);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"old", "since"});
}

TEST_CASE("D16: a snapshot is abandoned if it contains a bucket unknown to the receiver") {
  VnodeHarness harness(3);
  trim_logs_and_wipe(harness, {3});
  const VnodeHarness::Packet pull = first_pull(harness, 3, 1);
  const BucketId bucket = harness.create_bucket(BucketType::kOrswot, /*ttl_seconds=*/0);
  harness.apply_configuration(1);
  harness.add(1, "b", {"e"}, bucket);
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.packets = {pull};
  harness.deliver_filtered(
      [](const auto& p, const auto& m) { return is_part(p, m) || is_pull(p, m); });
  CHECK(harness.snapshots_received(3) == 0);
  for (const uint32_t node : kNodes) harness.apply_configuration(node);
  harness.quiesce(12);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "b", bucket) == Members{"e"});
}

TEST_CASE("D16: the dots in a part are settled even if the sender then loses its disk") {
  VnodeHarness harness(3);
  trim_logs_and_wipe(harness, {3});
  const VnodeHarness::Packet pull = first_pull(harness, 3, 1);
  harness.add(1, "s", {"new", "removed"});
  harness.remove(1, "s", {"removed"});
  harness.run_until_idle(1);
  harness.packets = {pull};
  harness.deliver(0);
  harness.run_until_idle(1);
  const std::vector<VnodeHarness::Packet> first_part = take_matching(harness, is_part);
  REQUIRE(first_part.size() == 1);
  deliver(harness, first_part[0]);
  REQUIRE(harness.snapshots_received(3) == 0);
  REQUIRE(harness.members(3, "s") == Members{"new", "old"});
  CHECK(harness.logged_dot_count(3) == 2);  // the addition and the removal
  harness.drop_packets();
  harness.wipe(1);
  harness.run_until_idle(1);
  harness.quiesce(12);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"new", "old"});
}

// The log contains a removal that left no entry, and a dot of a dropped bucket.
TEST_CASE(
    "D16: dots that only a snapshot's clock adds are logged, but not before the snapshot ends") {
  VnodeHarness harness(3);
  const BucketId dropped = harness.create_bucket(BucketType::kOrswot, /*ttl_seconds=*/0);
  for (const uint32_t node : kNodes) harness.apply_configuration(node);
  trim_logs_and_wipe(harness, {3});
  const VnodeHarness::Packet pull = first_pull(harness, 3, 1);
  harness.add(1, "s", {"removed"});
  harness.remove(1, "s", {"removed"});
  harness.add(1, "d", {"e"}, dropped);
  harness.run_until_idle(1);
  harness.drop_bucket(dropped);
  for (const uint32_t node : kNodes) harness.apply_configuration(node);
  harness.run_until_idle(1);
  REQUIRE(harness.logged_dot_count(1) == 3);
  harness.packets = {pull};
  size_t logged = 0;
  while (!harness.packets.empty()) {
    const VnodeHarness::Packet packet = harness.packets[0];
    const pb::SnapshotPart part = parse_packet(packet).snapshot_part();
    logged += size_t(part.log_size()) + size_t(part.voids_size());
    harness.packets.erase(harness.packets.begin());
    if (!is_pull(packet, parse_packet(packet)) && !is_part(packet, parse_packet(packet))) continue;
    deliver(harness, packet);
    if (harness.snapshots_received(3) == 0) CHECK(harness.logged_dot_count(3) == 0);
  }
  REQUIRE(harness.snapshots_received(3) == 1);
  CHECK(logged == 3);
  CHECK(harness.logged_dot_count(3) == 3);
  harness.wipe(1);
  harness.run_until_idle(1);
  harness.quiesce(12);
  CHECK(harness.divergence() == "");
  CHECK(harness.snapshots_received(2) == 0);
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"old"});
}

// Each dot touched entries in every part. All of these entries are sent with the first part.
TEST_CASE("D16: a key that spans several parts is sent once, with all its logged dots") {
  for (const BucketId bucket : {kDefaultSet, kSet}) {
    CAPTURE(bucket);
    VnodeHarness harness(3);
    trim_logs_and_wipe(harness, {3});
    const VnodeHarness::Packet pull = first_pull(harness, 3, 1);
    constexpr int kElements = 2500;
    constexpr int kDots = 5;
    for (int first = 0; first < kDots; ++first) {
      std::vector<std::string> elements;
      for (int i = first; i < kElements; i += kDots) elements.push_back("e" + std::to_string(i));
      harness.add(1, "large", elements, bucket);
      harness.run_until_idle(1);
    }
    harness.packets = {pull};
    int sent = 0;
    harness.deliver_filtered([&](const auto& p, const auto& m) {
      const bool part = is_part(p, m);
      for (const pb::KeyUpdate& key : m.snapshot_part().updates().keys()) {
        if (part && key.key() == "large") sent += key.entries_size();
      }
      if (part && m.snapshot_part().log_size() > 0) CHECK(harness.logged_dot_count(3) == kDots);
      return part || is_pull(p, m);
    });
    CHECK(harness.snapshots_received(3) == 1);
    CHECK(harness.logged_dot_count(3) == kDots);
    CHECK(sent == kElements + (bucket == kSet ? 1 : 0));  // plus the deadline
    harness.wipe(1);
    harness.run_until_idle(1);
    harness.quiesce(12);
    CHECK(harness.divergence() == "");
    for (const uint32_t node : kNodes) {
      CHECK(harness.live_elements(node, "large", bucket).size() == kElements);
    }
  }
}

TEST_CASE("D16: an incomplete owner sends neither snapshots nor gossip") {
  VnodeHarness harness(3);
  trim_logs_and_wipe(harness, {2, 3});
  VnodeHarness::Packet pull = first_pull(harness, 3, 1);
  harness.drop_packets();
  harness.add(1, "s", {"new"});
  harness.run_until_idle(1);
  harness.deliver_filtered([](const auto& p, const auto&) { return p.to == 2; });
  REQUIRE(harness.members(2, "s") == Members{"new"});
  harness.tick(3);
  harness.run_until_idle(3);
  pull.to = 2;
  harness.packets.push_back(pull);
  harness.deliver_filtered([](const auto& p, const auto& m) {
    CHECK(!(p.from == 2 && (m.has_snapshot_part() || m.has_gossip())));
    return p.to == 2;
  });
  harness.quiesce(12);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"new", "old"});
}

// The empty clock of the wiped node 3 covers the old announcement of node 1.
TEST_CASE(
    "D16: an announcement from before an owner's current generation does not make it complete") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.tick(1);
  const auto early = take_matching(harness, [](const auto& p, const auto&) { return p.to == 3; });
  REQUIRE(early.size() == 1);
  harness.add(1, "s", {"old"});
  harness.run_until_idle(1);
  harness.quiesce(8);
  harness.wipe(3);
  harness.run_until_idle(3);
  harness.run_rounds(3, [](const auto& p, const auto& m) {
    return m.has_announcement() && (p.from != 1 || p.to != 3);
  });
  REQUIRE(harness.vnode(3).is_activated());
  deliver(harness, early[0]);
  harness.drop_packets();
  harness.tick(3);
  harness.run_until_idle(3);
  size_t announcements = 0;
  for (const VnodeHarness::Packet& packet : harness.packets) {
    const pb::PeerMessage message = parse_packet(packet);
    if (!message.has_announcement()) continue;
    ++announcements;
    CHECK(!message.announcement().complete());
  }
  CHECK(announcements > 0);
  harness.quiesce(10);
  CHECK(harness.divergence() == "");
}

}  // namespace vnode_garbage_test

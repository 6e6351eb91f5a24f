// Tests for the rules on timestamps, settling, retired generations, seals and unstripped entries.
// Each test fails if its rule is removed.
//
// Each owner *announces* its *clock* (the set of dots that it has merged, or *settled*), a
// timestamp from its hybrid logical clock (HLC), and its *fence*, the latest *generation* of each
// node. A vnode takes a new generation at each start, which *retires* the earlier ones. Owners
// *seal* a retired generation by treating its lost dots as merged. An entry is *unstripped* while
// it stores a *context*: dots that it has seen beyond the gap-free prefix (*base*) of the clock.
//
// VnodeHarness runs one vnode per node. Its run_until_idle() commits a node's work, quiesce() runs
// rounds of replication, and wipe() replaces a node's disk with an empty one.
// Rules such as D4 are in docs/internals/replication.md, and those such as C12 in membership.md.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "core/vnode/testing/vnode_packets_test.h"
#include "proto/peer.pb.h"

namespace vnode_rules_test {

using namespace vordb;
using namespace vordb::sim;

namespace {

constexpr int64_t kHourMs = 3'600'000;

bool is_announcement(const VnodeHarness::Packet&, const pb::PeerMessage& message) {
  return message.has_announcement();
}

void check_converges(VnodeHarness& harness) {
  harness.quiesce(10);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) CHECK(harness.vnode(node).unstripped_entries() == 0);
}

}  // namespace

// Node 1's clock is an hour ahead and node 3's an hour behind. The timestamp of the first write
// reaches node 2 only through another key, and node 3 only through node 2.
TEST_CASE("D4: a write after a merge is ordered after all earlier writes of the sender") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.skew_wall_clock(1, kHourMs);
  harness.skew_wall_clock(3, -kHourMs);
  harness.put(1, "k", "first");
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.add(1, "s", {"e"});
  harness.run_until_idle(1);
  harness.packets = take_packets(harness, 2);
  harness.deliver_all();
  harness.put(2, "k", "second");
  harness.run_until_idle(2);
  harness.drop_packets();
  harness.add(2, "s", {"f"});
  harness.run_until_idle(2);
  harness.packets = take_packets(harness, 3);
  harness.deliver_all();
  harness.put(3, "k", "third");
  harness.run_until_idle(3);
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.value(node, "k") == "third");
}

TEST_CASE("D5: a dot that arrives without one of its entries is requested again") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(1, "s", {"a", "b"});
  harness.run_until_idle(1);
  harness.packets = take_packets(harness, 2);
  REQUIRE(harness.packets.size() == 1);
  pb::PeerMessage message = parse_packet(harness.packets[0]);
  REQUIRE(message.delta().keys(0).entries_size() == 2);
  message.mutable_delta()->mutable_keys(0)->mutable_entries()->RemoveLast();
  harness.packets[0].bytes = message.SerializeAsString();
  harness.deliver_all();
  CHECK(harness.vnode(2).durable_clock().empty());
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"a", "b"});
}

// Node 1 announces that the sender's generation is retired while the merge of the late addition
// still waits for a read.
TEST_CASE("D8: a merge that waits for the disk is discarded if its sender is retired meanwhile") {
  VnodeHarness harness(3, /*cache_bytes=*/0);
  harness.quiesce();
  harness.add(3, "s", {"first"});
  harness.run_until_idle(3);
  const std::vector<VnodeHarness::Packet> late = take_packets(harness, 1);
  harness.add(3, "s", {"second"});
  harness.run_until_idle(3);
  harness.packets = take_packets(harness, 2);
  harness.deliver_all();
  harness.drop_packets();
  harness.disk(1).async_reads = true;
  harness.packets = late;
  harness.deliver(0);
  harness.wipe(3);
  harness.run_until_idle(3);
  // Node 1 commits, but its read stays pending.
  const auto commit = [&](uint32_t node) {
    if (node != 1) return harness.run_until_idle(node);
    harness.flush(1);
    while (harness.disk(1).pending_batches() > 0) harness.make_one_durable(1);
  };
  for (int round = 0; round < 4; ++round) {
    harness.advance_time(1000);
    for (const uint32_t node : kNodes) {
      harness.tick(node);
      commit(node);
    }
    while (!harness.packets.empty()) {
      const VnodeHarness::Packet packet = harness.packets[0];
      if (packet.to == 1 && !parse_packet(packet).has_announcement()) {
        harness.packets.erase(harness.packets.begin());
        continue;
      }
      harness.deliver(0);
      commit(packet.to);
    }
  }
  harness.disk(1).async_reads = false;
  harness.complete_reads(1);
  harness.run_until_idle(1);
  CHECK(harness.members(1, "s").empty());
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"second"});
}

TEST_CASE("D8: messages from a retired generation get no response") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.tick(3);
  const std::vector<VnodeHarness::Packet> late = take_packets(harness, 1);
  REQUIRE(!late.empty());
  harness.wipe(3);
  harness.run_until_idle(3);
  harness.quiesce();
  harness.packets = late;
  for (size_t i = 0; i < late.size(); ++i) harness.deliver(0);
  CHECK(harness.packets.empty());
}

TEST_CASE("D8: writes on a new disk are ordered after every timestamp that the others announced") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.skew_wall_clock(3, -kHourMs);
  harness.wipe(3);
  harness.run_until_idle(3);
  harness.put(1, "k", "old");
  harness.erase(1, "k", kDefaultLww);
  harness.run_until_idle(1);
  harness.packets = take_packets(harness, 2);
  harness.deliver_all();
  harness.run_rounds(3, is_announcement);
  REQUIRE(harness.vnode(3).is_activated());
  harness.put(3, "k", "new");
  harness.run_until_idle(3);
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.value(node, "k") == "new");
}

// The wiped node 2 receives node 3's new generation only from node 1.
TEST_CASE("D8: an owner retires a generation based on another owner's fence") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(3, "s", {"ghost"});
  harness.run_until_idle(3);
  const std::vector<VnodeHarness::Packet> ghost = take_packets(harness, 2);
  harness.wipe(3);
  harness.run_until_idle(3);
  harness.quiesce(4);
  harness.wipe(2);
  harness.run_until_idle(2);
  harness.drop_packets();
  harness.run_rounds(3, [](const auto& p, const auto& m) {
    return m.has_announcement() && (p.to != 2 || p.from == 1);
  });
  REQUIRE(harness.vnode(2).is_activated());
  harness.packets = ghost;
  harness.deliver_all();
  CHECK(harness.members(2, "s").empty());
  check_converges(harness);
}

namespace {

// Node 1 receives only one of two keys from a batch of node 3, with a base that covers both. Then
// node 3 loses its disk, so the other key's dot is in no clock and no log.
void make_context_with_lost_dot(VnodeHarness& harness, BucketId bucket) {
  harness.quiesce();
  harness.add(3, "s", {"kept"}, bucket);
  harness.add(3, "t", {"gone"}, bucket);
  harness.run_until_idle(3);
  harness.packets = take_packets(harness, 1);
  REQUIRE(harness.packets.size() == 1);
  pb::PeerMessage message = parse_packet(harness.packets[0]);
  REQUIRE(message.delta().keys(1).key() == "t");
  message.mutable_delta()->mutable_keys()->RemoveLast();
  harness.packets[0].bytes = message.SerializeAsString();
  harness.deliver_all();
  harness.drop_packets();
  REQUIRE(harness.vnode(1).unstripped_entries() == 1);
  harness.wipe(3);
  harness.run_until_idle(3);
}

}  // namespace

TEST_CASE("D9: a seal covers dots that only unstripped contexts reference") {
  VnodeHarness harness(3);
  make_context_with_lost_dot(harness, kDefaultSet);
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"kept"});
}

// The bucket of the unstripped entry is dropped, so the seals are the only trace of the lost dot.
TEST_CASE("D9: a lagging owner seals up to the same counter as the owners that have stripped") {
  VnodeHarness harness(3);
  const BucketId bucket = harness.create_bucket(BucketType::kOrswot, /*ttl_seconds=*/0);
  for (const uint32_t node : kNodes) harness.apply_configuration(node);
  make_context_with_lost_dot(harness, bucket);
  harness.run_rounds(8, [](const auto& p, const auto& m) {
    return p.to != 2 || (p.from == 3 && m.has_announcement());
  });
  REQUIRE(harness.vnode(1).unstripped_entries() == 0);
  harness.drop_bucket(bucket);
  for (const uint32_t node : kNodes) {
    harness.apply_configuration(node);
    harness.run_until_idle(node);
  }
  harness.drop_packets();
  check_converges(harness);
}

// Node 3 has announced a write but not sent its data, so neither a seal nor a merge can trigger the
// retry.
TEST_CASE("D6: a strip whose read failed is retried without further writes") {
  VnodeHarness harness(3, /*cache_bytes=*/0);
  harness.quiesce();
  harness.put(3, "k", "v");
  harness.run_until_idle(3);
  harness.drop_packets();
  harness.tick(3);
  harness.run_until_idle(3);
  harness.deliver_filtered(
      [](const auto& p, const auto& m) { return m.has_announcement() && p.from == 3; });
  const std::vector<VnodeHarness::Packet> first = make_unstripped_entry(harness);
  harness.drop_packets();
  // The read of the merge succeeds, and the read of the strip fails.
  harness.disk(2).async_reads = true;
  harness.packets = first;
  harness.deliver(0);
  harness.disk(2).async_reads = false;
  harness.disk(2).reads_to_fail = 0;
  for (DiskEvent& event : harness.disk(2).take_reads()) {
    harness.disk(2).reads_to_fail = 1;
    harness.deliver_disk_event(2, std::move(event));
  }
  harness.run_until_idle(2);
  REQUIRE(harness.vnode(2).unstripped_entries() == 1);
  harness.drop_packets();
  harness.poll(2);
  harness.run_until_idle(2);
  CHECK(harness.vnode(2).unstripped_entries() == 0);
}

// Node 1 has announced a timestamp later than a tombstone that it has not seen. Its next write must
// win over that tombstone on any owner that still has it.
TEST_CASE(
    "D2: the HLC restarts above every announced timestamp even if the wall clock steps back") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.erase(2, "k", kDefaultLww);
  harness.run_until_idle(2);
  harness.run_rounds(
      3, [](const auto& p, const auto& m) { return p.to != 1 || m.has_announcement(); });
  harness.sweep(2);
  harness.run_until_idle(2);
  REQUIRE(harness.entry_count(1) == 0);
  REQUIRE(harness.entry_count(2) == 0);
  REQUIRE(harness.entry_count(3) == 1);
  harness.skew_wall_clock(1, -kHourMs);
  harness.restart(1);
  harness.run_until_idle(1);
  harness.put(1, "k", "after");
  harness.run_until_idle(1);
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.value(node, "k") == "after");
}

TEST_CASE("D2: a log record is not trimmed before its dot is durable on the other owner") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.add(1, "s", {"e"});
  harness.run_until_idle(1);
  harness.deliver(0);
  harness.tick(2);
  harness.flush(2);
  REQUIRE(harness.disk(2).pending_batches() == 1);
  while (!harness.packets.empty() && harness.packets[0].to == 1) harness.deliver(0);
  for (int i = 0; i < 3; ++i) {
    harness.tick(1);
    harness.run_until_idle(1);
  }
  CHECK(harness.logged_dot_count(1) == 1);
}

TEST_CASE("D2: an idle owner writes nothing, except once when a peer waits for its timestamp") {
  VnodeHarness harness(3);
  harness.quiesce(8);
  // Returns the number of batches that node 1 commits in 5 s.
  const auto writes = [&] {
    int writes = 0;
    for (int i = 0; i < 50; ++i) {
      harness.advance_time(100);
      harness.tick(1);
      harness.flush(1);
      writes += harness.disk(1).pending_batches() > 0;
      harness.run_until_idle(1);
    }
    return writes;
  };
  CHECK(writes() == 0);
  // To collect this tombstone, node 2 needs a later timestamp from node 1, which must first raise
  // the bound on its timestamps on disk.
  harness.erase(2, "k", kDefaultLww);
  harness.run_until_idle(2);
  harness.drop_packets();
  harness.tick(2);
  harness.deliver_filtered(
      [](const auto& p, const auto& m) { return p.to == 1 && m.has_announcement(); });
  CHECK(writes() == 1);
  CHECK(writes() == 0);
}

TEST_CASE("D1: readers and coordinators see a write only once it is durable") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.put(1, "k", "one");
  harness.run_until_idle(1);
  harness.deliver_all();
  const OpId two = harness.put(1, "k", "two");
  harness.flush(1);
  CHECK(harness.value(1, "k") == "one");
  harness.run_until_idle(1);
  CHECK(harness.value(1, "k") == "two");
  harness.packets = take_packets(harness, 2);
  harness.deliver(0);
  CHECK(!harness.is_acked_by(two, 2));
  harness.flush(2);
  CHECK(!harness.is_acked_by(two, 2));
  harness.make_one_durable(2);
  CHECK(harness.is_acked_by(two, 2));
  CHECK(!harness.is_acked_by(two, 3));
}

// The partition version changes with the owners, here when node 3 leaves them.
TEST_CASE("C12: a write that becomes durable after a version change is not acknowledged") {
  for (const bool version_changes : {false, true}) {
    CAPTURE(version_changes);
    VnodeHarness harness(3);
    harness.quiesce();
    const OpId put = harness.put(1, "k", "one");
    harness.run_until_idle(1);
    harness.packets = take_packets(harness, 2);
    harness.deliver(0);
    harness.flush(2);
    if (version_changes) {
      harness.start_draining(3);
      harness.apply_configuration(2);
    }
    harness.run_until_idle(2);
    CHECK(harness.value(2, "k") == "one");
    CHECK(harness.is_acked_by(put, 2) == !version_changes);
  }
}

TEST_CASE("D15: entries of a bucket that the receiver does not have yet are sent again") {
  VnodeHarness harness(3);
  harness.quiesce();
  const BucketId bucket = harness.create_bucket(BucketType::kOrswot, /*ttl_seconds=*/0);
  for (const uint32_t node : {1, 3}) harness.apply_configuration(node);
  harness.add(1, "s", {"e"}, bucket);
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.apply_configuration(2);
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s", bucket) == Members{"e"});
}

}  // namespace vnode_rules_test

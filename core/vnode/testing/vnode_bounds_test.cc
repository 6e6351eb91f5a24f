// Tests that replication messages have a bounded size and never split data that must arrive
// together. Besides deltas, owners send *pushes* (read repairs of one key) and *gossip* (mutations
// that a peer has missed). I8, bounded cost, is an invariant in docs/internals/replication.md.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace vnode_bounds_test {

using vordb::kDefaultCounter;
using vordb::OpId;
using vordb::sim::VnodeHarness;

namespace {

// A message ends with the key that takes it past 1 MiB. This allows for one more value of 100 kB
// and for metadata. The 40 values of these tests therefore need four messages.
constexpr size_t kMaxMessageBytes = 1'300'000;

std::vector<vordb::pb::PeerMessage> messages_to(const VnodeHarness& harness, uint32_t node) {
  std::vector<vordb::pb::PeerMessage> messages;
  for (const VnodeHarness::Packet& packet : harness.packets) {
    if (packet.to != node) continue;
    messages.push_back(parse_packet(packet));
  }
  return messages;
}

}  // namespace

TEST_CASE("mutations of one key in one batch are sent as one update with one entry") {
  VnodeHarness harness(3);
  harness.quiesce();
  for (int i = 0; i < 100; ++i) harness.increment(1, "c", 1);
  harness.run_until_idle(1);
  const auto messages = messages_to(harness, 2);
  REQUIRE(messages.size() == 1);
  REQUIRE(messages[0].delta().keys_size() == 1);
  CHECK(messages[0].delta().keys(0).dots_size() == 100);
  CHECK(messages[0].delta().keys(0).entries_size() == 1);
  harness.deliver_all();
  CHECK(harness.counter_value(2, "c") == 100);
  CHECK(harness.divergence() == "");
}

TEST_CASE("a batch of more than a megabyte is sent as several deltas") {
  VnodeHarness harness(3);
  harness.quiesce();
  for (int i = 0; i < 40; ++i) harness.put(1, "k" + std::to_string(i), std::string(100'000, 'v'));
  harness.run_until_idle(1);
  const auto messages = messages_to(harness, 2);
  CHECK(messages.size() >= 3);
  for (const auto& message : messages) CHECK(message.ByteSizeLong() < kMaxMessageBytes);
  harness.deliver_all();
  CHECK(harness.value(2, "k39") == std::string(100'000, 'v'));
  CHECK(harness.divergence() == "");
}

// Each push, and each delta that follows a purge (the removal of an expired set), depends on the
// set's expiration time, and thereby on the 16 additions that node 3 lacks. Their 3,200 elements
// exceed max_push_entries (2,000). 1,600 fit, but concurrent pushes share a budget of 8,000.
TEST_CASE("pushes and deltas for a stale replica do not each read its backlog (I8)") {
  constexpr int kRequests = 100;
  constexpr auto kBucket = VnodeHarness::kTtlSet;
  bool is_purged = false;
  int elements_per_write = 200;
  SUBCASE("pushes that are too large") {}
  SUBCASE("pushes that fit, but not all at once") { elements_per_write = 100; }
  SUBCASE("deltas of a purged key") { is_purged = true; }
  VnodeHarness harness(3);
  harness.quiesce();
  if (is_purged) {
    harness.add(1, "s", {"old"}, kBucket);
    harness.quiesce();
    harness.advance_time(VnodeHarness::kTtlMs + 200'000);
  }
  for (int write = 0; write < 16; ++write) {
    std::vector<std::string> elements(elements_per_write);
    for (int i = 0; i < elements_per_write; ++i) elements[i] = std::to_string(1000 * write + i);
    harness.add(1, "s", elements, kBucket);
    harness.run_until_idle(1);
    harness.deliver_all_except_to(3);
  }
  harness.run_rounds(
      3, [](const VnodeHarness::Packet& packet, const auto&) { return packet.to != 3; });

  auto& disk = harness.disk(1);
  disk.async_reads = true;
  disk.point_reads = disk.range_reads = 0;
  for (int i = 0; i < kRequests; ++i) {
    if (!is_purged) {
      harness.begin_push(1, 3, "s");
      continue;
    }
    harness.add(1, "s", {"new" + std::to_string(i)}, kBucket);
    for (int step = 0; step < 20; ++step) {
      harness.complete_reads(1);
      harness.flush(1);
      harness.make_one_durable(1);
    }
  }
  harness.run_until_idle(1);
  // Reading the backlog for each request would take at least 100 * 1,600 reads.
  CHECK(disk.point_reads + disk.range_reads < 50'000);
  disk.async_reads = false;
  harness.deliver_all_except_to(3);
  CHECK(harness.members(2, "s", kBucket) == harness.members(1, "s", kBucket));
  harness.quiesce();
  CHECK(harness.divergence() == "");
}

TEST_CASE("gossip sends a peer's missing data in messages of about a megabyte") {
  VnodeHarness harness(3);
  harness.options().handoff_bytes_per_s = 0;  // unlimited
  harness.quiesce();
  for (int i = 0; i < 40; ++i) harness.put(1, "k" + std::to_string(i), std::string(100'000, 'v'));
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.tick(1);
  harness.tick(2);
  size_t largest = 0;
  int bodies = 0;
  for (int step = 0; step < 10'000 && !harness.packets.empty(); ++step) {
    vordb::pb::PeerMessage message = parse_packet(harness.packets.front());
    if (message.has_gossip() && harness.packets.front().to == 2) {
      largest = std::max(largest, harness.packets.front().bytes.size());
      ++bodies;
    }
    harness.deliver(0);
    for (const uint32_t node : {1, 2, 3}) harness.run_until_idle(node);
  }
  CHECK(bodies >= 4);
  CHECK(largest < kMaxMessageBytes);
  CHECK(harness.value(2, "k39") == std::string(100'000, 'v'));
  harness.quiesce();
  CHECK(harness.divergence() == "");
}

}  // namespace vnode_bounds_test

// Tests that replication messages have a bounded size and never split data that must arrive
// together.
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
  for (const auto& message : messages) CHECK(message.ByteSizeLong() < 1'300'000);
  harness.deliver_all();
  CHECK(harness.value(2, "k39") == std::string(100'000, 'v'));
  CHECK(harness.divergence() == "");
}

TEST_CASE("gossip sends a peer's missing data in messages of about a megabyte") {
  VnodeHarness harness(3);
  harness.options().handoff_bytes_per_s = 0;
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
  CHECK(largest < 1'300'000);
  CHECK(harness.value(2, "k39") == std::string(100'000, 'v'));
  harness.quiesce();
  CHECK(harness.divergence() == "");
}

}  // namespace vnode_bounds_test

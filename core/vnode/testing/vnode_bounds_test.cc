// Tests that replication messages have a bounded size and never split data that must arrive
// together.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/vnode/testing/vnode_lab.h"
#include "proto/peer.pb.h"

namespace vnode_bounds_test {

using vordb::kDefaultCounter;
using vordb::OpId;
using vordb::sim::VnodeLab;

namespace {

std::vector<vordb::pb::PeerMessage> messages_to(const VnodeLab& lab, uint32_t node) {
  std::vector<vordb::pb::PeerMessage> messages;
  for (const VnodeLab::Packet& packet : lab.packets) {
    if (packet.to != node) continue;
    messages.push_back(parsed(packet));
  }
  return messages;
}

}  // namespace

TEST_CASE("mutations of one key in one batch are sent as one update with one entry") {
  VnodeLab lab(3);
  lab.quiesce();
  for (int i = 0; i < 100; ++i) lab.count(1, "c", 1);
  lab.settle(1);
  const auto messages = messages_to(lab, 2);
  REQUIRE(messages.size() == 1);
  REQUIRE(messages[0].delta().keys_size() == 1);
  CHECK(messages[0].delta().keys(0).dots_size() == 100);
  CHECK(messages[0].delta().keys(0).entries_size() == 1);
  lab.deliver_all();
  CHECK(lab.total(2, "c") == 100);
  CHECK(lab.difference() == "");
}

TEST_CASE("a batch of more than a megabyte is sent as several deltas") {
  VnodeLab lab(3);
  lab.quiesce();
  for (int i = 0; i < 40; ++i) lab.put(1, "k" + std::to_string(i), std::string(100'000, 'v'));
  lab.settle(1);
  const auto messages = messages_to(lab, 2);
  CHECK(messages.size() >= 3);
  for (const auto& message : messages) CHECK(message.ByteSizeLong() < 1'300'000);
  lab.deliver_all();
  CHECK(lab.value(2, "k39") == std::string(100'000, 'v'));
  CHECK(lab.difference() == "");
}

TEST_CASE("gossip sends a peer's missing data in messages of about a megabyte") {
  VnodeLab lab(3);
  lab.options().handoff_bytes_per_s = 0;
  lab.quiesce();
  for (int i = 0; i < 40; ++i) lab.put(1, "k" + std::to_string(i), std::string(100'000, 'v'));
  lab.settle(1);
  lab.lose_all();
  lab.tick(1);
  lab.tick(2);
  size_t largest = 0;
  int bodies = 0;
  for (int step = 0; step < 10'000 && !lab.packets.empty(); ++step) {
    vordb::pb::PeerMessage message = parsed(lab.packets.front());
    if (message.has_gossip() && lab.packets.front().to == 2) {
      largest = std::max(largest, lab.packets.front().bytes.size());
      ++bodies;
    }
    lab.deliver(0);
    for (const uint32_t node : {1, 2, 3}) lab.settle(node);
  }
  CHECK(bodies >= 4);
  CHECK(largest < 1'300'000);
  CHECK(lab.value(2, "k39") == std::string(100'000, 'v'));
  lab.quiesce();
  CHECK(lab.difference() == "");
}

}  // namespace vnode_bounds_test

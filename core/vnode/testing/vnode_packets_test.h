// Helpers that delay, deliver or drop the packets of a VnodeHarness, which runs one vnode per node
// and queues their messages in `packets`.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

using Members = std::vector<std::string>;
inline constexpr uint32_t kNodes[] = {1, 2, 3};

using PacketFilter = VnodeHarness::PacketFilter;

// Removes and returns the packets that match `filter`, and drops all others.
inline std::vector<VnodeHarness::Packet> take_matching(VnodeHarness& harness,
                                                       const PacketFilter& filter) {
  std::erase_if(harness.packets,
                [&](const VnodeHarness::Packet& p) { return !filter(p, parse_packet(p)); });
  return std::exchange(harness.packets, {});
}

// Removes and returns the packets for `to`, and drops all others.
inline std::vector<VnodeHarness::Packet> take_packets(VnodeHarness& harness, uint32_t to) {
  return take_matching(harness, [to](const auto& packet, const auto&) { return packet.to == to; });
}

// Runs rounds of replication in which only these two nodes communicate, and returns the first
// request of `from` for a snapshot (full copy) without delivering it.
inline VnodeHarness::Packet first_pull(VnodeHarness& harness, uint32_t from, uint32_t to) {
  std::vector<VnodeHarness::Packet> found;
  const auto is_endpoint = [&](uint32_t node) { return node == from || node == to; };
  for (int round = 0; round < 10 && found.empty(); ++round) {
    harness.run_rounds(1, [&](const VnodeHarness::Packet& packet, const pb::PeerMessage& message) {
      if (packet.from == from && message.has_snapshot_pull()) found.push_back(packet);
      return found.empty() && is_endpoint(packet.from) && is_endpoint(packet.to);
    });
  }
  REQUIRE(!found.empty());
  return found[0];
}

// Gives node 2 an *unstripped* entry: one that must store which dots it has seen, because node 2
// lacks an earlier mutation of node 1. Returns the packets that carry that mutation.
inline std::vector<VnodeHarness::Packet> make_unstripped_entry(VnodeHarness& harness) {
  harness.add(1, "s", {"first"});
  harness.run_until_idle(1);
  std::vector<VnodeHarness::Packet> first = take_packets(harness, 2);
  harness.add(1, "t", {"e"});
  harness.remove(1, "t", {"e"});
  harness.run_until_idle(1);
  harness.packets = take_packets(harness, 2);
  harness.deliver_all();
  REQUIRE(harness.vnode(2).unstripped_entries() == 1);
  return first;
}

}  // namespace vordb::sim

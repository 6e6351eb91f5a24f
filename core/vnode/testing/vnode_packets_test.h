// Helpers that delay, deliver or drop the packets of a VnodeHarness.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_lab.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

using Members = std::vector<std::string>;
inline constexpr uint32_t kNodes[] = {1, 2, 3};

using Wanted = VnodeLab::Wanted;

// Removes and returns the packets that match `filter`, and drops all others.
inline std::vector<VnodeLab::Packet> take(VnodeLab& lab, const Wanted& wanted) {
  std::erase_if(lab.packets, [&](const VnodeLab::Packet& p) { return !wanted(p, parsed(p)); });
  return std::exchange(lab.packets, {});
}

inline std::vector<VnodeLab::Packet> take_packets(VnodeLab& lab, uint32_t to) {
  return take(lab, [to](const auto& packet, const auto&) { return packet.to == to; });
}

// Runs rounds in which only these two nodes communicate, and returns the first snapshot request of
// `from` without delivering it.
inline VnodeLab::Packet first_pull(VnodeLab& lab, uint32_t from, uint32_t to) {
  std::vector<VnodeLab::Packet> found;
  const auto is_one = [&](uint32_t node) { return node == from || node == to; };
  for (int round = 0; round < 10 && found.empty(); ++round) {
    lab.rounds(1, [&](const VnodeLab::Packet& packet, const pb::PeerMessage& message) {
      if (packet.from == from && message.has_snapshot_pull()) found.push_back(packet);
      return found.empty() && is_one(packet.from) && is_one(packet.to);
    });
  }
  REQUIRE(!found.empty());
  return found[0];
}

// Leaves node 2 with an unstripped entry, whose context references a dot of node 1 that node 2
// lacks. Returns the packets that carry that dot.
inline std::vector<VnodeLab::Packet> leave_context(VnodeLab& lab) {
  lab.add(1, "s", {"first"});
  lab.settle(1);
  const std::vector<VnodeLab::Packet> first = take_packets(lab, 2);
  lab.add(1, "t", {"e"});
  lab.remove(1, "t", {"e"});
  lab.settle(1);
  lab.packets = take_packets(lab, 2);
  lab.deliver_all();
  REQUIRE(lab.vnode(2).unstripped_entries() == 1);
  return first;
}

}  // namespace vordb::sim

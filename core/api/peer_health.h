// The failure detector's view of the other members (C34). It affects routing, never safety.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb {

// The network round-trip time to a member, without queueing delays.
struct RoundTrip {
  NodeNumber node = 0;
  uint64_t time_us = 0;
  bool operator==(const RoundTrip&) const = default;
  VORDB_FIELDS(RoundTrip, node, time_us)
};

// Returns 0 for a node that is not listed.
inline uint64_t round_trip_us(std::span<const RoundTrip> round_trips, NodeNumber node) {
  for (const RoundTrip& known : round_trips) {
    if (known.node == node) return known.time_us;
  }
  return 0;
}

// This node's monotonic clock minus that of a member, modulo 2^64. It includes the time that a
// message takes without queueing.
struct ClockOffset {
  NodeNumber node = 0;
  uint64_t offset_us = 0;
  bool operator==(const ClockOffset&) const = default;
  VORDB_FIELDS(ClockOffset, node, offset_us)
};

// Returns how long a message that `node` sent at its time `sent_us` was queued; 0 if unknown.
inline uint64_t queueing_delay_us(std::span<const ClockOffset> offsets, NodeNumber node,
                                  uint64_t sent_us, uint64_t now_us) {
  for (const ClockOffset& known : offsets) {
    if (known.node == node && sent_us != 0)
      return uint64_t(std::max<int64_t>(int64_t(now_us - sent_us - known.offset_us), 0));
  }
  return 0;
}

// Membership -> every shard. All lists are sorted.
struct PeerHealth {
  using Link = std::pair<NodeNumber, NodeNumber>;  // the lower number first

  // Nodes that are not expected to respond: unresponsive, marked down, or in `blocked_nodes`.
  std::vector<NodeNumber> suspected_nodes;
  // Nodes that are running but cannot store data from this node: they do not receive its messages,
  // their disk is stalled, or they are quarantined because their timestamps are too far ahead.
  std::vector<NodeNumber> blocked_nodes;
  // Nodes that would not receive a request: the connection to them is closed, or they are starting.
  // A crashed process is offline at once, but suspected only after several heartbeat intervals.
  std::vector<NodeNumber> offline_nodes;
  // Nodes that are expected to respond late or to exit: they are starting or stopping, or their
  // disk was slow recently.
  std::vector<NodeNumber> slow_nodes;
  // Nodes, including this one, whose free disk space was recently below the reserve.
  std::vector<NodeNumber> full_nodes;
  // Pairs of unsuspected members in which at least one cannot reach the other.
  std::vector<Link> broken_links;
  // The members of this node's site that are in another zone.
  std::vector<NodeNumber> other_zone_nodes;
  // The members whose round trip is much longer than that of a local network.
  std::vector<RoundTrip> round_trips;
  uint64_t site_round_trip_us = 0;         // the longest of these within this node's site
  std::vector<ClockOffset> clock_offsets;  // of the members of other sites

  bool is_suspected(NodeNumber node) const {
    return std::binary_search(suspected_nodes.begin(), suspected_nodes.end(), node);
  }
  bool is_offline(NodeNumber node) const {
    return std::binary_search(offline_nodes.begin(), offline_nodes.end(), node);
  }
  bool is_available(NodeNumber node) const { return !is_suspected(node) && !is_offline(node); }
  bool is_slow(NodeNumber node) const {
    return std::binary_search(slow_nodes.begin(), slow_nodes.end(), node);
  }
  bool is_full(NodeNumber node) const {
    return std::binary_search(full_nodes.begin(), full_nodes.end(), node);
  }
  bool is_link_broken(NodeNumber a, NodeNumber b) const {
    return std::binary_search(broken_links.begin(), broken_links.end(), Link(std::minmax(a, b)));
  }

  bool operator==(const PeerHealth&) const = default;
  VORDB_FIELDS(PeerHealth, suspected_nodes, blocked_nodes, offline_nodes, slow_nodes, full_nodes,
               broken_links, other_zone_nodes, round_trips, site_round_trip_us, clock_offsets)
};

}  // namespace vordb

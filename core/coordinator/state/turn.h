// The context of one call into the coordinator, and the limits that follow from its options.
// The rules are in docs/internals/: C33 in membership.md, and S2 in sites.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "core/api/cached_read.h"
#include "core/api/messages.h"
#include "core/api/node_options.h"
#include "core/api/pause_state.h"
#include "core/api/service_level.h"
#include "core/cluster/config/configuration.h"
#include "core/env/coordinator_fault_points.h"
#include "core/env/coordinator_knobs.h"
#include "core/env/env.h"

namespace vordb {
class KeyCache;
}  // namespace vordb

namespace vordb::coordinator {

// The state and interfaces available to the coordinator in one iteration of its shard's event loop.
struct Turn {
  Env& env;
  const Configuration& configuration;
  const NodeOptions& options;
  const KeyCache& cache;                         // the shard's key cache, used only for prefetching
  std::vector<Envelope>& outbox;                 // messages that the shard delivers after the call
  NodeNumber node = 0;                           // this node
  const PeerHealth& peers;                       // the failure detector's view of the other nodes
  ServiceLevel service = ServiceLevel::kNormal;  // which requests this node may serve
  bool clock_ahead = false;   // the wall clock is too far ahead to accept mutations (C33)
  LocalVnodes& vnodes;        // serves cached reads without a message
  bool disk_stalled = false;  // the disk is stalled, so this node's vnodes reject requests
  LocalSite site = {};        // requests involve only the owners in this data center (S2)
  const std::map<NodeNumber, MemberEndpoint>* endpoints = nullptr;  // the peers' processes
  PauseState pause = {};  // whether this shard was recently suspended
};

// Messages between the actors of one node carry node number 0, which stands for this node.
inline NodeNumber node_or_self(NodeNumber node, const Turn& turn) {
  return node == 0 ? turn.node : node;
}

// Addresses `message` to the vnode on `node` for its placement (partition and replication factor).
template <typename M>
Envelope to_owner(NodeNumber node, M message, const Turn& turn) {
  const ActorId to{ActorKind::kVnode, 0, message.placement};
  return Envelope{to, std::move(message), node == turn.node ? 0 : node};
}

// The total size of the large values that a shard may have in flight. A request reserves its part
// of this budget before it sends or reads such a value.
inline uint64_t shard_byte_budget(const Turn& turn) {
  return turn.options.max_bytes_in_flight / turn.options.shards;
}
// Values up to this size need no reservation, because the concurrency limit bounds their total.
inline uint64_t max_unreserved_bytes(const Turn& turn) {
  return shard_byte_budget(turn) / turn.options.max_requests_in_flight;
}

inline uint64_t timeout_us(Operation operation, const Turn& turn) {
  return 1000 * (mutates(operation) ? turn.options.write_quorum_timeout_ms
                                    : turn.options.read_quorum_timeout_ms);
}

// The delay before retry number `round`, with exponential backoff. It includes the longest round
// trip to a distant member of the site, if any. Capping the exponent prevents an overflow.
// Round -1 is an additional, early retry for a request with a causal context, because the replicas
// that have rejected it often lack only writes that are in flight.
inline uint64_t retry_delay_us(int round, const Turn& turn) {
  if (turn.env.buggify(CoordinatorFaultPoint::kRetryWithoutDelay)) return 0;
  const CoordinatorKnobs& knobs = turn.env.knobs.coordinator;
  const uint64_t delay_us = round < 0 ? knobs.retry_us / 8 : knobs.retry_us << std::min(round, 8);
  return turn.peers.site_round_trip_us + std::min(delay_us, knobs.max_retry_us);
}

}  // namespace vordb::coordinator

// Everything outside a vnode that it may use: the environment, the configuration, and the state
// that the vnodes of one shard (thread) share. A Turn lives on the stack for at most one iteration
// of the shard's event loop, and is passed to the vnode's methods.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "core/api/messages.h"
#include "core/api/node_options.h"
#include "core/api/pause_state.h"
#include "core/api/peer_health.h"
#include "core/base/ids.h"
#include "core/base/tick.h"
#include "core/cluster/config/configuration.h"
#include "core/env/env.h"
#include "core/vnode/state/background_limits.h"
#include "core/vnode/state/hlc_upper_bound.h"
#include "core/vnode/state/journal.h"
#include "core/vnode/state/key_cache.h"
#include "core/vnode/state/metrics.h"

namespace vordb::vnode {

struct Turn {
  Env& env;
  const Configuration& configuration;
  const NodeOptions& options;
  KeyCache& cache;
  uint16_t shard = 0;
  std::vector<Envelope>& outbox;              // messages to other actors
  std::vector<PlacementId>& vnodes_to_flush;  // vnodes with a write batch to commit
  HlcUpperBound& hlc_upper_bound;             // persisted bound on the shard's timestamps
  Journal& journal;                           // stores the dots of this turn
  uint32_t& incoming_snapshots;               // full copies being received on this shard
  VnodeMetrics& metrics;
  BackgroundLimits& background_limits;
  bool is_clock_ahead = false;   // the node's clock is too far ahead, so mutations are rejected
  bool is_disk_stalled = false;  // the disk is unresponsive, so requests are rejected
  std::span<const NodeNumber> blocked_peers = {};    // peers that are up but cannot store data
  std::span<const NodeNumber> suspected_peers = {};  // peers not expected to respond
  std::span<const NodeNumber> offline_peers = {};    // peers that would not receive a message
  bool is_stopping = false;                          // the process is about to exit
  PauseState pause = {};
  std::span<const RoundTrip> round_trips = {};  // of the peers that are not in the local network
  std::span<const ClockOffset> clock_offsets = {};  // of the peers in other sites

  bool is_available(NodeNumber peer) const {
    return !contains(suspected_peers, peer) && !contains(offline_peers, peer);
  }
  uint64_t max_key_delta_bytes() const {
    return std::min(options.max_reply_bytes, env.knobs.vnode.max_key_delta_bytes);
  }
};

// The interval between calls of Vnode::poll().
inline constexpr uint64_t kPollIntervalUs = kTickMs * 1000;

}  // namespace vordb::vnode

// The metrics of a shard.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/api/receiver_state.h"
#include "core/api/service.h"
#include "core/base/ids.h"
#include "core/base/lag_histogram.h"
#include "core/env/disk.h"

namespace vordb {

// Metrics about another node.
struct PeerFigures {
  uint64_t unacknowledged_dots = 0;       // held here, and not known to be held there
  std::optional<int64_t> clock_ahead_ms;  // this node's wall clock minus that one's; on shard 0
  uint64_t epoch = 0;                     // that it was last heard to use; 0: unknown; on shard 0
};

// Read by metrics and /status; a copy made on the shard's thread.
struct ShardFigures {
  uint32_t vnodes = 0;
  Service service = Service::kFull;
  uint64_t cache_hits = 0;
  uint64_t cache_misses = 0;
  uint64_t cache_bytes = 0;
  uint64_t keys_purged = 0;
  uint64_t contexts_withheld = 0;  // causal contexts too large to be given to a client
  uint64_t commits = 0;
  DiskBacklog disk;  // of the whole node
  uint64_t corrupt_vnodes = 0;
  bool heals = false;  // the node leaves because its data is damaged, to return empty
  uint64_t waiting_operations = 0;
  uint64_t queued_requests = 0;   // waiting for admission
  uint64_t shed_requests = 0;     // rejected because of overload, since the start
  uint64_t deferred_retries = 0;  // postponed by the retry budget, since the start
  uint64_t dot_log_records = 0;   // an upper bound
  uint64_t catching_up_vnodes = 0;
  uint64_t moving_vnodes = 0;     // of placements that move, owned here before or after
  uint64_t receiving_vnodes = 0;  // of those: on new owners
  uint64_t counting_vnodes = 0;   // and of those: hold enough to count for the move
  uint64_t draining_vnodes = 0;   // that still hand over what they hold
  uint64_t delta_messages = 0;    // sent, since the start
  uint64_t delta_keys = 0;
  uint64_t delta_bytes = 0;
  uint64_t gossip_keys = 0;
  uint64_t gossip_bytes = 0;
  uint64_t repairs = 0;          // reads that found an owner with older data, and had it repaired
  uint64_t due_entries = 0;      // found by the last scans: they are deleted once every owner knows
  uint64_t fetching_vnodes = 0;  // that receive a snapshot now
  uint64_t handoff_received_bytes = 0;  // in snapshots, since the start
  uint64_t handoff_sent_bytes = 0;
  uint64_t handoff_received_entries = 0;
  uint64_t scrubbing_vnodes = 0;   // that compare themselves with another owner now
  uint64_t scrub_ranges = 0;       // found equal since the start
  uint64_t scrub_entries = 0;      // in them
  uint64_t scrub_differences = 0;  // ranges that differ though the clocks are equal
  uint64_t scrub_given_up = 0;     // comparisons that could not be made
  // Dots that another owner has not confirmed: the sum over all vnodes of the most that one owner
  // lacks.
  uint64_t unacknowledged_dots = 0;
  // How far the stable time lies behind the clock: the maximum over vnodes with owners that do not
  // agree yet, or that wait for that time.
  uint64_t stable_lag_ms = 0;
  LagHistogram convergence;  // samples: from durable here until every owner has confirmed it
  std::map<NodeNumber, PeerFigures> peers;
  std::vector<NodeNumber> suspected;  // members that are not expected to respond
  bool alone = false;                 // there are other members, and all are suspected
  std::vector<NodeNumber> awaited;    // members that a started node waits for before it serves
  std::string why_joining;            // of a node that is to become a member
  std::map<ReceiverState, uint64_t> turned_away;  // rejected messages of peers, by reason
};

}  // namespace vordb

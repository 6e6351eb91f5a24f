// Per-shard statistics, exported as metrics and by /status. A vnode is one replica of a partition,
// and an entry is the unit of storage within a key, such as one set element.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/api/receiver_state.h"
#include "core/api/service_level.h"
#include "core/base/ids.h"
#include "core/base/lag_histogram.h"
#include "core/env/disk.h"

namespace vordb {

// Statistics about one peer.
struct PeerStats {
  uint64_t unacknowledged_dots = 0;       // mutations stored here but not acknowledged by the peer
  std::optional<int64_t> clock_ahead_ms;  // local wall clock minus the peer's; shard 0 only
  uint64_t epoch = 0;  // the peer's configuration epoch, or 0 if unknown; shard 0 only
  // The slowest vnode has all mutations that the peer had this long ago (S10); 0: it keeps up.
  uint64_t lag_ms = 0;
  uint64_t reverse_lag_ms = 0;  // the peer's lag behind this node; shard 0 only
  uint64_t silence_ms = 0;      // the time since the peer's last message; shard 0 only
  uint64_t round_trip_us = 0;   // 0 within a local network; shard 0 only
};

// A snapshot taken on the shard's thread. Counters are cumulative since the process started.
struct ShardStats {
  uint32_t vnodes = 0;
  ServiceLevel service = ServiceLevel::kNormal;
  uint64_t cache_hits = 0;
  uint64_t cache_misses = 0;
  uint64_t cache_bytes = 0;
  uint64_t keys_purged = 0;       // expired keys that were removed
  uint64_t spilled_records = 0;   // log records that were moved from memory to rows on disk
  uint64_t omitted_contexts = 0;  // causal contexts too large to return to a client
  uint64_t commits = 0;
  DiskBacklog disk;  // for the whole node
  uint64_t corrupt_vnodes = 0;
  uint64_t unready_vnodes = 0;      // current owners that reject reads because they lack data
  uint64_t salvaged_vnodes = 0;     // completed from partial copies (D23)
  uint64_t hlc_lead_ms = 0;         // how far the vnodes' timestamps are ahead of the wall clock
  bool is_rebuilding = false;       // the node is leaving because of corruption, to rejoin empty
  uint64_t waiting_operations = 0;  // requests that have not been replied to yet
  uint64_t queued_requests = 0;     // waiting for admission
  uint64_t shed_requests = 0;       // rejected because of overload
  uint64_t deferred_retries = 0;    // postponed by the retry budget
  uint64_t dot_log_records = 0;     // mutations retained for repair; an upper bound
  uint64_t journaled_records = 0;   // those of them that are held in memory
  uint64_t catching_up_vnodes = 0;  // fetching a backlog of missed mutations within the site

  // ---- home replicas of Redis databases (docs/internals/homes.md)
  uint64_t home_vnodes = 0;
  uint64_t waiting_home_vnodes = 0;  // homes that have not passed their barrier
  uint64_t lost_members = 0;         // Configuration::lost_members
  // 1 if the previous process exited without a handover, so that its count of fallbacks is unknown.
  uint64_t started_after_failure = 0;

  // ---- partition moves
  uint64_t moving_vnodes = 0;     // current or future owners of a moving partition
  uint64_t receiving_vnodes = 0;  // moving vnodes that are not owners yet
  uint64_t caught_up_vnodes = 0;  // receiving vnodes with enough data to become owners (C19)
  uint64_t draining_vnodes = 0;   // former owners that are still handing off their data

  // ---- replication and repair
  uint64_t delta_messages = 0;  // messages sent to replicate new writes
  uint64_t delta_keys = 0;      // keys in those messages
  uint64_t delta_bytes = 0;     // bytes in those messages
  uint64_t gossip_keys = 0;     // keys sent by anti-entropy
  uint64_t gossip_bytes = 0;    // bytes sent by anti-entropy
  uint64_t read_repairs = 0;
  uint64_t ignored_future_messages = 0;  // from other sites, with timestamps too far ahead
  uint64_t uncollected_entries = 0;      // expired or deleted entries that cannot be collected yet
  uint64_t fetching_vnodes = 0;          // currently receiving a snapshot
  uint64_t handoff_received_bytes = 0;   // the handoff_ fields count snapshot transfers
  uint64_t handoff_sent_bytes = 0;
  uint64_t handoff_received_entries = 0;
  uint64_t scrubbing_vnodes = 0;   // comparing their entries with other replicas
  uint64_t scrub_ranges = 0;       // key ranges that were compared with all other replicas
  uint64_t scrub_entries = 0;      // entries in those ranges
  uint64_t scrub_differences = 0;  // entries that differed despite identical write histories
  uint64_t scrub_repairs = 0;      // entries that were replaced with the copy of another replica
  uint64_t scrub_unresolved_keys = 0;  // keys that still differ
  uint64_t scrub_age_ms = 0;           // the longest time since a vnode was verified
  uint64_t unverified_vnodes = 0;      // replicated vnodes that no scrub has verified yet
  uint64_t scrubs_abandoned = 0;       // comparisons that could not be completed
  // Replication backlog: mutations unacknowledged by each vnode's slowest peer, summed over vnodes.
  uint64_t unacknowledged_dots = 0;
  // Replication lag: how far the slowest vnode's stable time is in the past. The stable time is the
  // timestamp up to which a vnode has merged all mutations. Vnodes that are in sync and have no
  // work waiting for the stable time are left out.
  uint64_t stable_lag_ms = 0;
  // Vnodes that are out of sync and have had no stable time since the start. They may lack writes
  // of any age, so `stable_lag_ms` is then only a lower bound.
  uint64_t unsynchronized_vnodes = 0;
  LagHistogram convergence;  // sampled time from local commit until all owners have acknowledged
  std::map<NodeNumber, PeerStats> peers;
  std::vector<NodeNumber> suspected_members;  // members that are not expected to respond
  bool is_cut_off = false;                    // see Shard::is_cut_off()
  bool is_isolated = false;                   // there are other members, and all are suspected
  bool has_site_replicas = true;              // see LocalSite::has_replicas
  // The members that must confirm that this node's disk is not a stale clone before it serves
  // (C24).
  std::vector<NodeNumber> awaited_members;
  std::vector<NodeNumber> unresponsive_members;  // the suspected members that send no messages
  std::vector<std::string> outsiders;  // describes non-members that treat this node as a member
  std::string displacement_reason;     // for ServiceLevel::kDisplaced
  std::string joining_reason;          // why the node is not a member yet
  std::map<ReceiverState, uint64_t> rejected_messages;  // rejected peer messages, by reason
};

}  // namespace vordb

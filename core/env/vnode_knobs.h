// The tuning constants of vnodes (core/env/knobs.h). A dot is the unique ID of a mutation. Gossip
// is anti-entropy: it sends a replica the mutations that it lacks. A replica that lacks many
// mutations catches up by requesting them in batches. HLC stands for hybrid logical clock.
#pragma once

#include <cstdint>

namespace vordb {

struct VnodeKnobs {
  // A vnode stores an upper bound of its timestamps, so that they keep increasing after a restart.
  // The bound is set this far ahead of the wall clock. A restart may wait this long.
  uint64_t hlc_bound_lead_ms = 500;
  // If the HLC is already ahead of the wall clock, the bound is set this far ahead of the HLC. A
  // larger value would let repeated restarts push the HLC further and further ahead.
  uint64_t hlc_bound_lead_ahead_ms = 250;
  // The only replica of a partition reserves this many dots at a time, so that it need not store
  // its dot counter with every mutation.
  uint64_t own_clock_lead = 1000;
  // A segment of the journal ends at this size, or after this number of sync intervals. At most two
  // segments exist, which bounds the log records in memory and the work at startup. The other
  // owners have the duration of one segment to announce a dot before its record is spilled.
  uint64_t journal_segment_bytes = 8 << 20;
  uint64_t journal_segment_intervals = 3;
  uint64_t max_journaled_bytes = 1024;          // a larger log record is written as rows at once
  uint64_t max_strips = 256;                    // entries whose causal context is compacted at once
  uint64_t max_waiting_merge_bytes = 16 << 20;  // per vnode; a busy key drops further deltas
  // A replication message ends with the first key that exceeds one of the next three limits.
  uint64_t max_body_bytes = 1 << 20;
  uint64_t max_body_dots = 1000;
  uint64_t max_body_requested = 128;        // requested dots, excluding their dependencies
  uint64_t max_entry_dots = 16;             // older dots per entry and replica in a repair message
  uint64_t max_gossip_dots = 4096;          // missing dots per gossip round
  uint64_t catch_up_timeout_intervals = 3;  // timeout of a catch-up request, in sync intervals
  uint64_t catch_up_threshold = 16;         // a backlog of more dots is sent only on request
  uint64_t max_catch_ups = 3;               // vnodes of one shard that catch up at once
  uint64_t max_distant_transfers = 64;      // catch-ups and snapshots of one shard per distant node
  uint64_t max_push_entries = 2000;         // a read repair of more entries is left to gossip
  uint64_t max_fetches = 8;                 // snapshots received at once by one shard's vnodes
  uint64_t fetch_retry_us = 2'000'000;
  // A key's causal delta that exceeds this size or max_reply_bytes is left to a snapshot (D16).
  uint64_t max_key_delta_bytes = UINT64_MAX;
  uint64_t max_fetch_attempts = 5;     // requests for one part before the transfer is abandoned
  uint64_t fetch_scan_records = 2000;  // page size of the receiver's scan of its own entries
  // Snapshots are transferred in parts, which the next two values limit. Reading, sending or
  // merging a part blocks the event loop of the shard.
  uint64_t part_records = 100;
  uint64_t part_bytes = 128 << 10;
  // A disk snapshot occupies space, so the sender closes it if the receiver is idle for this long.
  uint64_t snapshot_idle_timeout_us = 30'000'000;
  uint64_t list_page_records = 256;   // records per disk read of a key listing
  uint64_t sweep_page_records = 256;  // records per disk read of the garbage collection scan
  // When garbage collection falls behind, a few vnodes per shard read larger pages without pausing.
  uint64_t fast_page_records = 512;
  uint64_t max_fast_scans = 2;
  uint64_t max_step_entries = 1000;  // entries of one key removed per batch
  uint64_t max_purge_steps = 64;     // an expired key that needs more is left to the periodic scan
  // The delay that each successive owner adds before it purges (removes) an expired key, so that
  // normally only the first owner does.
  uint64_t purge_stagger_ms = 30'000;
  // The maximum number of acks that wait for this node to learn of a newer partition version.
  // Further acks are sent as rejections.
  uint64_t max_early_acks = 1000;
  uint64_t scrub_records = 1000;  // records that a scrub (replica comparison) hashes at once
  uint64_t scrub_timeout_us = 3'000'000;
  uint64_t scrub_records_per_s = 50'000;  // per shard

  // The memory limit of UnstrippedEntries, a vnode's index of causal contexts that await compaction
  // (stripping). It fits about max_strips entries.
  uint64_t max_unstripped_bytes() const { return max_strips * 512; }
  // A page of a key listing ends early once it has skipped this many deleted or expired keys, once
  // its keys have this size, or once it has read this much, including values.
  uint64_t max_skipped_keys() const { return list_page_records * 16; }
  uint64_t max_listed_bytes() const { return list_page_records << 14; }
  uint64_t max_scanned_bytes() const { return list_page_records << 16; }
  // How long Redis commands wait for a home that lacks writes after a failure, before they fall
  // back (H2).
  uint64_t home_wait_us = 200'000;
  // How long a home waits for further owners to confirm a key's entries (H12). 0: it asks none.
  uint64_t comparison_wait_us = 500'000;
  bool operator==(const VnodeKnobs&) const = default;
};

}  // namespace vordb

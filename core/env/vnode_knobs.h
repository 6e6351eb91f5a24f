// The tuning constants of vnodes (core/env/knobs.h). A dot is the unique ID of a mutation.
#pragma once

#include <cstdint>

namespace vordb {

struct VnodeKnobs {
  // How far the stored HLC upper bound is ahead of the wall clock. A restart may wait this long.
  uint64_t hlc_bound_lead_ms = 500;
  // How far the bound is ahead of an HLC that is already ahead of the wall clock. A larger value
  // would let repeated restarts push the clock further and further ahead.
  uint64_t hlc_bound_lead_ahead_ms = 250;
  uint64_t own_clock_lead = 1000;     // dots that a sole owner reserves per counter write
  uint64_t max_strips = 256;          // entries whose causal context is compacted at once
  uint64_t max_body_bytes = 1 << 20;  // an update message ends with the key that exceeds this size,
  uint64_t max_body_dots = 1000;      // or this number of dots,
  uint64_t max_body_requested = 128;  // or this number of requested dots
  uint64_t max_entry_dots = 16;       // older dots per entry and replica in a repair message
  uint64_t max_gossip_dots = 4096;    // missing dots per gossip round
  uint64_t catch_up_timeout_intervals = 3;  // timeout of a catch-up request, in sync intervals
  uint64_t catch_up_threshold = 16;         // a backlog of more dots is sent only on request
  uint64_t max_catch_ups = 3;               // vnodes of one shard that catch up at once
  uint64_t max_push_entries = 2000;         // a larger repair is left to gossip
  uint64_t max_fetches = 8;                 // snapshots received at once by one shard's vnodes
  uint64_t fetch_retry_us = 2'000'000;
  uint64_t max_fetch_attempts = 5;  // requests for one part before the transfer is abandoned
  uint64_t fetch_scan_records = 2000;
  // The size of a snapshot part. Reading, sending or merging a part blocks the shard's event loop.
  uint64_t part_records = 100;
  uint64_t part_bytes = 128 << 10;
  // A disk snapshot occupies space, so the sender closes it if the receiver is idle for this long.
  uint64_t snapshot_idle_timeout_us = 30'000'000;
  uint64_t list_page_records = 256;
  uint64_t sweep_page_records = 256;
  // When garbage collection falls behind, a few vnodes per shard read larger pages without pausing.
  uint64_t fast_page_records = 512;
  uint64_t max_fast_scans = 2;
  uint64_t max_step_entries = 1000;  // entries of one key removed per batch
  uint64_t max_purge_steps = 64;     // an expired key that needs more is left to the periodic scan
  // The delay that each successive owner adds before it purges an expired key, so that normally
  // only the first owner does.
  uint64_t purge_stagger_ms = 30'000;
  // Acks deferred until their partition version arrives; more are dropped.
  uint64_t max_early_acks = 1000;
  uint64_t scrub_records = 1000;  // records compared at once
  uint64_t scrub_timeout_us = 3'000'000;
  // The recheck of a suspected replica mismatch first waits until all owners have merged all
  // mutations up to a requested time.
  uint64_t scrub_recheck_timeout_us = 20'000'000;
  // The memory of a vnode's index of unstripped entries: enough for about one batch of strips.
  uint64_t max_unstripped_bytes() const { return max_strips * 512; }
  bool operator==(const VnodeKnobs&) const = default;
};

}  // namespace vordb

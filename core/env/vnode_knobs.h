// The tuning constants of vnodes (core/env/knobs.h).
#pragma once

#include <cstdint>

namespace vordb {

struct VnodeKnobs {
  uint64_t ceiling_lead_ms = 500;  // ahead of the wall clock; a start may wait for so long
  // Ahead of the hybrid clock, where that is ahead of the wall clock already. A larger lead would
  // let repeated restarts push the clock further and further ahead.
  uint64_t ceiling_lead_ahead_ms = 250;
  uint64_t own_clock_lead = 1000;          // dots (core/vnode/state/own_clock_row.h)
  uint64_t strips_max = 256;               // entries that are stripped at once
  uint64_t body_bytes_max = 1 << 20;       // a body of updates ends with the key that passes this,
  uint64_t body_dots_max = 1000;           // or this,
  uint64_t body_asked_max = 128;           // or with so many of the dots that were asked for
  uint64_t entry_dots_max = 16;            // older dots per entry and replica in a causal delta
  uint64_t gossip_wanted_max = 4096;       // dots that one round of gossip looks for
  uint64_t gossip_patience_intervals = 3;  // the timeout of a catch-up request
  uint64_t gossip_large = 16;              // more missing dots are sent only on request
  uint64_t catch_ups_max = 3;              // vnodes of one shard that catch up at once
  uint64_t push_entries_max = 2000;        // a larger causal delta is left to gossip
  uint64_t fetches_max = 8;                // snapshots received at once by one shard's vnodes
  uint64_t fetch_again_us = 2'000'000;
  uint64_t fetch_asked_max = 5;  // requests for one part, before the transfer is given up
  uint64_t fetch_scan_records = 2000;
  // A part of a snapshot: it is read, sent and merged in one turn each, while clients wait.
  uint64_t part_records = 100;
  uint64_t part_bytes = 128 << 10;
  // A view of the disk costs space: it is closed if its receiver sends no request for so long.
  uint64_t give_patience_us = 30'000'000;
  uint64_t list_page_records = 256;
  uint64_t sweep_page_records = 256;
  // Garbage collection that is behind reads larger pages without pauses, in a few vnodes per shard.
  uint64_t fast_page_records = 512;
  uint64_t fast_scans_max = 2;
  uint64_t step_entries_max = 1000;  // of one key, removed in one batch
  uint64_t purge_steps_max = 64;     // an expired key that needs more steps is left to the sweep
  // How much later each further owner purges an expired key, so that normally only the first does.
  uint64_t purge_turn_ms = 30'000;
  uint64_t early_acks_max = 1000;  // more are dropped: their coordinators ask again
  uint64_t scrub_records = 1000;   // compared at once
  uint64_t scrub_patience_us = 3'000'000;
  // The comparison first has to wait until all owners have announced a requested stable time.
  uint64_t scrub_doubt_patience_us = 20'000'000;
  bool operator==(const VnodeKnobs&) const = default;
};

}  // namespace vordb

// Tracks a scrub (a hash comparison of entries between owners) at its initiator: the remaining
// peers, the current range, and any suspected mismatch.
//
// Owners with equal vnode clocks (sets of merged mutation IDs) have equal entries, unless a read
// repair delivered the effects of a mutation that is not in the clock yet. A range that differs is
// therefore only a suspected mismatch at first. The mismatch is confirmed once all owners have
// reported the compared clock with a timestamp no earlier than any write in the range.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/hlc.h"
#include "core/env/vnode_knobs.h"
#include "core/vnode/peers/peer_view.h"
#include "core/vnode/scrub/scrub_task.h"
#include "core/vnode/state/durable_state.h"

namespace vordb::vnode {

class ScrubProgress {
 public:
  // Whether the next scrub is due. `jitter` is a per-vnode value that staggers the first scrubs
  // after startup over the interval.
  bool poll_schedule(uint64_t now_us, uint64_t interval_us, uint64_t jitter);
  // Stops the current scrub and schedules the next one.
  void reschedule(uint64_t due_us);
  // Begins a scrub. An urgent (operator-requested) scrub covers all other owners without pausing
  // between ranges. A periodic one covers only owners with higher node numbers, so that each pair
  // is compared once. Returns false if there is no such owner.
  bool begin(const std::vector<NodeNumber>& owners, NodeNumber self, bool is_urgent);
  void stop();
  bool in_progress() const { return !peers_.empty(); }

  NodeNumber peer() const { return peers_.back(); }
  const std::string& range_begin() const { return range_.begin; }
  // Whether the range has had so many inconclusive attempts that the peer should be skipped.
  bool is_out_of_retries() const;
  // Whether to send a request for the range now, either the first request or a retry.
  bool should_request(uint64_t now_us, const VnodeKnobs& knobs) const;
  void record_request(uint64_t session, uint64_t now_us);
  // Stores the end of a locally hashed range and the hash of the vnode clock. Returns false if the
  // task is outdated.
  bool record_local_read(const ScrubTask& task);
  // Whether a response from this node and session belongs to the current request.
  bool expects(NodeNumber from, uint64_t session) const;
  // Retries the range at the next tick, after an inconclusive response.
  void schedule_retry() { range_.session = 0; }

  // Records that the peer's hash differs. `hlc` is an upper bound on the timestamps compared.
  void suspect_mismatch(Hlc hlc, uint64_t entries) {
    range_.suspected_mismatch = SuspectedMismatch{hlc, entries};
  }
  bool has_suspected_mismatch() const { return range_.suspected_mismatch.has_value(); }
  uint64_t suspected_entries() const { return range_.suspected_mismatch->entries; }
  // kUndecided: a peer has not reported a late enough timestamp yet. kInconclusive: a clock differs
  // from the compared one, so the range must be compared again.
  enum class MismatchStatus : uint8_t { kUndecided, kInconclusive, kMismatch };
  // Checks the suspected mismatch against the latest reported state of all peers.
  MismatchStatus evaluate_mismatch(const std::vector<const PeerView*>& peer_views,
                                   const DurableState& durable) const;

  // advance() moves to the next range, or after the last range to the next peer. Both functions
  // return true if the scrub should continue immediately.
  bool advance();
  bool next_peer();

  void check_invariants() const;

 private:
  struct SuspectedMismatch {
    Hlc hlc;
    uint64_t entries = 0;
    VORDB_FIELDS(SuspectedMismatch, hlc, entries)
  };
  struct Range {
    std::string begin;      // the first entry name (bucket, key, subkey)
    std::string end;        // start of the next range; empty for the last range
    Digest128 clock{0, 0};  // hash of the vnode clock that was compared
    uint64_t session = 0;   // session ID of the current request; 0: none
    uint64_t requested_us = 0;
    uint32_t attempts = 0;
    std::optional<SuspectedMismatch> suspected_mismatch;
    VORDB_FIELDS(Range, begin, end, clock, session, requested_us, attempts, suspected_mismatch)
  };

  uint64_t due_us_ = 0;  // start time of the next scrub; 0: not scheduled yet
  bool is_urgent_ = false;
  std::vector<NodeNumber> peers_;  // remaining peers, current one last
  Range range_;
  VORDB_FIELDS(ScrubProgress, due_us_, is_urgent_, peers_, range_)
};

}  // namespace vordb::vnode

// Estimates the cluster time: the median of the wall clocks of this node and its reachable peers
// (C33). Hybrid clocks never run backwards and spread to every replica, so a wrong wall clock must
// be detected before it is used.
//
// Every clock is kept as an offset: its wall time minus this node's monotonic time. A step of the
// local wall clock therefore does not change the estimate. The error of a peer's offset is bounded
// by a measured round trip (Cristian, "Probabilistic clock synchronization", 1989).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"

namespace vordb::cluster {

// Wall time minus monotonic time, in milliseconds.
inline int64_t clock_offset_ms(const Instant& now) {
  return int64_t(now.wall_ms) - int64_t(now.monotonic_us / 1000);
}

class ClockMonitor {
 public:
  // `stored_ms`: the latest wall time on this node's disk; 0: none.
  explicit ClockMonitor(uint64_t stored_ms = 0) : stored_ms_(stored_ms) {}
  // The node is joining an established cluster, so its own clock loses the next tie.
  void defer_to_peers();

  // The clock fields of a peer's message (pb::Heartbeat).
  struct Reading {
    uint64_t wall_ms = 0;
    uint64_t sent_us = 0;  // the peer's monotonic time; 0: unknown
    uint64_t echo_us = 0;  // see echo_us(); 0: unknown
  };
  // Peers are identified by name, because a joining node has no member numbers yet.
  void record(const std::string& peer, const Reading& reading, const Instant& now);
  // A lower bound of the peer's monotonic time, from which it derives the round trip; 0: unknown.
  uint64_t echo_us(std::string_view peer, uint64_t now_us) const;
  // The local wall clock minus the peer's at its last reading, in milliseconds.
  std::optional<int64_t> lead_ms(std::string_view peer) const;

  enum class State : uint8_t {
    kInSync,
    kAhead,       // of the cluster time, by more than the allowed drift
    kBehind,      // likewise
    kUnverified,  // the wall clock has stepped, and no peer is reachable
    kUncompared,  // no peer has been reachable since the start
  };
  // Recomputes the estimate from recent readings of `peers`, the other members. Returns true if
  // state() or cluster_offset_ms() has changed.
  bool update(std::span<const std::string_view> peers, uint64_t drift_ms_max, const Instant& now);
  State state() const { return state_; }
  // The cluster time minus the local monotonic time; nullopt in a cluster of one node, and while
  // kUncompared.
  std::optional<int64_t> cluster_offset_ms() const { return cluster_offset_ms_; }

 private:
  struct Sample {
    int64_t offset_ms = 0;  // a lower bound: the message may have been delayed
    int64_t delay_ms_max = 0;
    int64_t lead_ms = 0;
    uint64_t sent_us = 0;
    uint64_t received_us = 0;
    VORDB_FIELDS(Sample, offset_ms, delay_ms_max, lead_ms, sent_us, received_us)
  };

  int64_t median(std::span<int64_t> offsets, int64_t drift_ms, const Instant& now) const;

  std::map<std::string, Sample, std::less<>> samples_;
  std::optional<int64_t> cluster_offset_ms_;
  std::optional<int64_t> previous_offset_ms_;  // the last estimate, or the clock of a single node
  uint64_t stored_ms_;
  bool joining_ = false;
  State state_ = State::kInSync;
  VORDB_FIELDS(ClockMonitor, samples_, cluster_offset_ms_, previous_offset_ms_, stored_ms_,
               joining_, state_)
};

}  // namespace vordb::cluster

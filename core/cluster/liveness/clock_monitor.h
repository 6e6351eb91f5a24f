// Estimates the cluster time: the median of the wall clocks of this node and its reachable peers
// (C33). Hybrid logical clocks (HLCs) never run backwards and spread to every replica, so a wrong
// wall clock must be detected before it is used.
//
// Every wall clock is kept as an offset: its wall time minus this node's monotonic time. A step of
// the local wall clock therefore does not change the estimate. The error of a peer's offset is
// bounded by a measured round trip (Cristian, "Probabilistic clock synchronization", 1989).
//
// A node without a reachable peer has to use its wall clock unchecked, and may store timestamps
// that are far in the future. The monitor therefore also tracks the node's HLC. After every start,
// the node sends no data until a peer confirms that this HLC is not too far ahead (C35).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"

namespace vordb::cluster {

// Wall time minus monotonic time, in milliseconds.
inline int64_t clock_offset_ms(const Instant& now) {
  return int64_t(now.wall_ms) - int64_t(now.monotonic_us / 1000);
}

class ClockMonitor {
 public:
  // The result of comparing this node's HLC with those of its peers.
  enum class Verdict : uint8_t {
    kUnconfirmed,  // no reachable peer confirms or contradicts the HLC
    kQuarantined,  // the HLC is too far ahead of all reachable peers
    kConfirmed,    // a peer has confirmed the HLC; holds until a restart or reset_history()
  };

  // `stored_ms` is the latest wall time recorded on this node's disk, or 0 if there is none.
  explicit ClockMonitor(uint64_t stored_ms = 0, Verdict verdict = Verdict::kUnconfirmed)
      : stored_ms_(stored_ms), hlc_(Hlc::from_ms(stored_ms)), verdict_(verdict) {}
  // Starts advancing the tracked HLC from `stored_ms`. Call when the node starts to issue
  // timestamps.
  void start(uint64_t now_us) { observe(stored_ms_, now_us); }
  // Forgets the stored time and the verdict. Call when the node has become a member with an empty
  // store.
  void reset_history();
  // Called when the node joins an established cluster. If the wall clocks then split into two equal
  // groups, the estimate follows the peers rather than this node.
  void defer_to_peers();

  // The clock fields of a peer's message (pb::Heartbeat).
  struct Reading {
    uint64_t wall_ms = 0;
    uint64_t sent_us = 0;        // the peer's monotonic time; 0: unknown
    uint64_t echo_us = 0;        // the result of the peer's echo_us(); 0: unknown
    uint64_t hlc_ms = 0;         // the peer's HLC; 0: unknown
    bool hlc_confirmed = false;  // whether the peer's own verdict is kConfirmed
    bool is_remote = false;      // whether the peer is in another site
  };
  // Records a peer's clocks. Peers are identified by name, because a joining node does not know
  // their member numbers yet.
  void record(const std::string& peer, const Reading& reading, const Instant& now);
  // A lower bound of the peer's current monotonic time; 0: unknown. This node sends it to the peer,
  // which derives the round-trip time from it.
  uint64_t echo_us(std::string_view peer, uint64_t now_us) const;
  // The local wall clock minus the peer's at its last reading, in milliseconds.
  std::optional<int64_t> lead_ms(std::string_view peer) const;

  // The result of comparing the local wall clock with the cluster time.
  enum class State : uint8_t {
    kInSync,
    kAhead,         // the wall clock leads the cluster time by more than the allowed drift
    kBehind,        // the wall clock lags the cluster time by more than the allowed drift
    kUnverified,    // the wall clock has stepped, and no peer is reachable
    kAwaitingPeer,  // no peer has been reachable since startup
  };
  // Recomputes the estimate from recent readings of `peers`, the other members. Returns true if
  // state(), cluster_offset_ms() or verdict() has changed.
  bool update(std::span<const std::string_view> peers, uint64_t max_drift_ms, const Instant& now);
  State state() const { return state_; }
  // Whether the clock has been compared with a peer since the start or the join, or has no peers.
  bool has_time() const { return previous_offset_ms_.has_value(); }
  // The cluster time minus the local monotonic time; nullopt in a cluster of one node. While
  // kAwaitingPeer, the cluster time follows the local wall clock.
  std::optional<int64_t> cluster_offset_ms() const { return cluster_offset_ms_; }

  // An upper bound of the node's HLCs, to within the allowed drift: it is at least the stored time,
  // every estimate of the cluster time, and the HLCs of confirmed peers.
  uint64_t hlc_ms(uint64_t now_us) const { return hlc_.at({0, now_us}).ms(); }
  Verdict verdict() const { return verdict_; }

 private:
  struct Sample {
    int64_t offset_ms = 0;      // the peer's wall clock minus the local monotonic time
    int64_t hlc_offset_ms = 0;  // the peer's HLC minus the local monotonic time
    int64_t max_delay_ms = 0;   // message delay may have lowered both offsets by this much
    int64_t lead_ms = 0;        // the local wall clock minus the peer's
    uint64_t sent_us = 0;
    uint64_t received_us = 0;
    bool is_remote = false;
    bool is_hlc_confirmed = false;
    VORDB_FIELDS(Sample, offset_ms, hlc_offset_ms, max_delay_ms, lead_ms, sent_us, received_us,
                 is_remote, is_hlc_confirmed)
  };

  void observe(uint64_t time_ms, uint64_t now_us) {
    hlc_.observe(Hlc::from_ms(time_ms), {0, now_us});
  }
  // Null if there is no recent sample of the peer.
  const Sample* find_recent(std::string_view peer, uint64_t now_us) const;
  // Returns `peers` without the members of other sites whose clocks contradict this site (S12).
  std::vector<std::string_view> plausible_peers(std::span<const std::string_view> peers,
                                                int64_t drift_ms, const Instant& now);
  Verdict compare_hlc(std::span<const std::string_view> peers, int64_t drift_ms,
                      uint64_t now_us) const;
  int64_t median(std::span<int64_t> offsets, int64_t drift_ms, const Instant& now) const;

  std::map<std::string, Sample, std::less<>> samples_;
  std::optional<int64_t> cluster_offset_ms_;
  // The last estimate that involved a peer. In a cluster of one node, the offset of its own clock.
  std::optional<int64_t> previous_offset_ms_;
  uint64_t stored_ms_;
  bool is_joining_ = false;
  State state_ = State::kInSync;
  HlcClock hlc_;
  Verdict verdict_;
  VORDB_FIELDS(ClockMonitor, samples_, cluster_offset_ms_, previous_offset_ms_, stored_ms_,
               is_joining_, state_, hlc_, verdict_)
};

}  // namespace vordb::cluster

// The heartbeat-based failure detector. For each other member it tracks the time of the last
// message, the configuration epoch in use and the reported health. From these it derives the
// suspected members, which are not expected to respond to requests.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/peer_health.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/liveness/round_trip_filter.h"
#include "core/cluster/node/clone_detector.h"

namespace vordb::cluster {

// The health that a member reports in each heartbeat (pb::Heartbeat).
struct HealthReport {
  bool disk_stalled = false;
  bool is_slow = false;  // the member is starting, or its disk was slow recently
  std::vector<NodeNumber> unresponsive_nodes = {};
  bool is_quarantined = false;  // its timestamps are too far ahead, so it rejects requests
  bool is_stopping = false;     // its process is about to exit
  std::vector<NodeNumber> offline_nodes = {};  // see PeerHealth
  uint64_t epoch_in_use = 0;                   // the lowest epoch that any of its shards uses
  uint64_t lag_ms = 0;        // how far it is behind this node, if it is in another site
  bool is_disk_full = false;  // its free space was recently below the reserve
  bool is_known = false;      // false until the first heartbeat

  bool operator==(const HealthReport&) const = default;
  VORDB_FIELDS(HealthReport, disk_stalled, is_slow, unresponsive_nodes, is_quarantined, is_stopping,
               offline_nodes, epoch_in_use, lag_ms, is_disk_full, is_known)
};

class FailureDetector {
 public:
  // Records the node's start time. Later calls have no effect.
  void start(uint64_t now_us);
  // Begins a new grace period, because the node has not been listening until now.
  void record_pause(uint64_t now_us) { resumed_us_ = now_us; }
  // Forgets all peers after the node has become a new member.
  void reset(uint64_t now_us);
  uint64_t started_us() const { return started_us_; }
  // Whether live members have had enough time to send a message since this node started or resumed.
  bool is_past_grace_period(uint64_t now_us, const Timeouts& timeouts) const;

  // If heartbeats are due, schedules the next round and returns true. The caller then sends them.
  bool try_begin_heartbeat_round(uint64_t now_us, const Timeouts& timeouts);
  // Makes the next heartbeats due immediately.
  void schedule_heartbeats_now() { next_heartbeat_us_ = 0; }

  // Records a message from a member that uses `epoch`. The message proves liveness only if
  // `is_verified`: it is addressed to this node, and comes from the process that PeerProcessTracker
  // accepts as that member (C24, C27).
  void record_message(NodeNumber from, uint64_t epoch, bool is_verified, uint64_t now_us);
  bool is_reachable(NodeNumber node, uint64_t now_us, const Timeouts& timeouts) const;
  bool is_unresponsive(NodeNumber node, uint64_t now_us, const Timeouts& timeouts) const {
    return is_past_grace_period(now_us, timeouts) && !is_reachable(node, now_us, timeouts);
  }
  // The time since the member's last message, or since this node started.
  uint64_t silence_us(NodeNumber node, uint64_t now_us) const {
    const auto peer = peers_.find(node);
    const uint64_t last_us =
        std::max(started_us_, peer == peers_.end() ? 0 : peer->second.last_message_us);
    return now_us - std::min(now_us, last_us);
  }
  // Records a handshake from a process of the member that this node has not accepted.
  void record_rejected_process(NodeNumber node, uint64_t now_us) {
    peers_[node].rejected_process_us = now_us;
  }
  // Whether any process of the member, accepted or not, was seen within `timeouts.wait_us`. A node
  // that would replace the member must wait longer than a restart takes.
  bool was_seen_recently(NodeNumber node, uint64_t now_us, const Timeouts& timeouts) const;
  // Whether a reachable member other than `node` reports that it receives messages from `node`.
  bool is_reached_by_peer(const Configuration& current, NodeNumber node, uint64_t now_us,
                          const Timeouts& timeouts) const;
  struct Liveness {
    // This node, and the members that are not unresponsive to it and to all its reachable peers.
    std::vector<NodeNumber> live_nodes;
    bool is_conclusive = true;  // false: the result may predate `since_us`
  };
  // Determines which members have been running since `since_us` (C36).
  Liveness liveness(const Configuration& current, NodeNumber self, uint64_t since_us,
                    uint64_t now_us, const Timeouts& timeouts) const;
  // The highest epoch that the member has reported; 0: none.
  uint64_t epoch_of(NodeNumber node) const;
  // Whether a majority of the acceptors of `current` have stored it (C9).
  bool is_stored_by_majority(const Configuration& current, NodeNumber self) const;

  // Takes a permit to send or request a configuration update. Each member has one per interval.
  bool try_acquire_update_permit(NodeNumber to, uint64_t now_us, uint64_t interval_us);

  void record_health(NodeNumber from, HealthReport report) {
    peers_[from].health = std::move(report);
  }
  const HealthReport& health_of(NodeNumber node) const;
  void record_round_trip(NodeNumber node, uint64_t time_us) {
    peers_[node].round_trip.record(time_us);
  }
  // Records the offset of the process's clock according to one heartbeat (see ClockOffset).
  // `is_prompt` means that the heartbeat is known not to have been queued for long.
  void record_clock_offset(NodeNumber node, uint64_t start_id, uint64_t offset_us, bool is_prompt);
  // Recomputes peer_health() from the members' last reports and this node's `own`. Returns true if
  // it has changed. `is_starting` means that the reports may refer to this node's previous process.
  bool update_suspects(const Configuration& current, NodeNumber self, const HealthReport& own,
                       bool is_starting);
  const PeerHealth& peer_health() const { return peer_health_; }
  const std::vector<NodeNumber>& suspected_nodes() const { return peer_health_.suspected_nodes; }

  void check() const;  // asserts the invariants

 private:
  struct Peer {
    uint64_t epoch = 0;  // highest reported
    uint64_t last_message_us = 0;
    uint64_t last_update_us = 0;       // last configuration update or request sent
    uint64_t rejected_process_us = 0;  // last handshake from a rejected process
    HealthReport health;
    RoundTripFilter round_trip;
    uint64_t clock_start_id = 0;  // the process to which `clock_offset_us` applies; 0: none
    uint64_t clock_offset_us = 0;
    VORDB_FIELDS(Peer, epoch, last_message_us, last_update_us, rejected_process_us, health,
                 round_trip, clock_start_id, clock_offset_us)
  };

  std::map<NodeNumber, Peer> peers_;
  PeerHealth peer_health_;
  uint64_t started_us_ = 0;
  uint64_t resumed_us_ = 0;  // the end of the last pause
  uint64_t next_heartbeat_us_ = 0;
  VORDB_FIELDS(FailureDetector, peers_, peer_health_, started_us_, resumed_us_, next_heartbeat_us_)
};

}  // namespace vordb::cluster

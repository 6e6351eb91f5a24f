// Decides whether this process may serve requests, or runs on a stale clone of the node's disk,
// such as a restored backup or a copy of a running machine (C24). A clone cannot tell this by
// itself, so it asks the other members. Each of them accepts only one process as this node
// (PeerProcessTracker), and names that process in its handshake messages.
//
// A restarted process serves once all other members accept it. It stops waiting for a member whose
// handshake times out, even if that member's heartbeats arrive. It votes in Paxos only after a
// majority of the voters (acceptors), including itself, has accepted it. Otherwise a disk and its
// clone could both vote.
//
// Before it serves, the process also waits until its wall clock has passed every timestamp that
// earlier processes of the node may have issued (D2).
// Rules such as C24 are in docs/internals/membership.md, and those such as D2 in replication.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/api/service_level.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/node/process_history.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

// The timeouts of failure detection and clone detection.
struct Timeouts {
  uint64_t heartbeat_us = 0;     // the interval between heartbeats
  uint64_t unresponsive_us = 0;  // without a message for this long, a member is unresponsive
  uint64_t wait_us = 0;          // after this longer time, nodes stop waiting for that member
  uint64_t pause_us = 0;         // see NodeOptions::pause_us()
};

// Whether a handshake's report concerns `member`. It may instead be meant for a previous member at
// the same address, or for the member that has received the same number after a restore (C38).
bool is_report_on(const pb::KnownStart& report, const Member& member);

// Whether the node has created its cluster and has yet to serve. It may have lost the disk of a
// member of another cluster (C37).
bool may_replace_member(const Configuration& configuration, const ProcessHistory& history);

class CloneDetector {
 public:
  CloneDetector() = default;  // for decoding a checkpoint
  // `hlc_bound_ms`: an upper bound of all timestamps that the node issued in earlier processes.
  CloneDetector(const ProcessHistory& history, ServiceLevel service, uint64_t hlc_bound_ms)
      : history_(history),
        service_(service),
        has_majority_(!is_waiting_to_serve(service)),
        hlc_bound_ms_(hlc_bound_ms) {}

  const ProcessHistory& history() const { return history_; }
  ServiceLevel service() const { return service_; }
  bool is_serving() const { return !is_waiting_to_serve(service_) && !has_no_vnodes(service_); }
  // Whether a majority of the acceptors has accepted this process. Never reverts to false.
  bool has_majority() const { return has_majority_; }
  bool can_vote() const { return has_majority_ && is_serving(); }
  // The members that must still accept this process before it serves.
  const std::vector<NodeNumber>& awaited_members() const { return awaited_members_; }

  void set_service(ServiceLevel service) { service_ = service; }
  // Records this process as the last to serve. The caller must persist history().
  void mark_serving() { history_.mark_serving(); }
  void set_handed_over(bool has_handed_over) { history_.has_handed_over = has_handed_over; }

  // The action that the caller must take.
  enum class Action { kNone, kServe, kRejectRequests, kMarkClone };
  struct Inputs {
    uint64_t now_us = 0;
    uint64_t wall_ms = 0;
    uint64_t started_us = 0;         // when this process started
    uint64_t max_clock_wait_ms = 0;  // the longest wait for the wall clock to pass `hlc_bound_ms`
    Timeouts timeouts;
    bool is_listening = false;  // for members that expect this node, before its first service (C37)
  };
  // Returns the next action, given the reports so far. `address` is the node's current address.
  Action evaluate(const Configuration& configuration, NodeNumber self, const std::string& address,
                  const Inputs& inputs);

  // The conclusion from the other members' reports.
  enum class Verdict {
    kWait,              // some reachable members have not accepted this process yet
    kServeWithoutVote,  // no majority has accepted it, but the other members are unresponsive
    kServe,             // a majority and all reachable members have accepted it
    kClone,             // the disk is a stale clone
  };

  // Must be called frequently. Returns true on the first call, and if the process was suspended
  // since the previous call. It may have been cloned in the meantime, so earlier acceptances are
  // discarded, and the caller must ignore handshake responses that are in flight.
  bool detect_pause(uint64_t now_us, const Timeouts& timeouts);
  // Waits for acceptance again, as if the node had just started.
  void restart_wait(uint64_t now_us);

  // Records a handshake response from the member, even if the member does not accept this process.
  void record_response(NodeNumber node, uint64_t now_us) { peers_[node].responded_us = now_us; }
  // Records a member's handshake message. If the message echoes a nonce, `nonce_sent_us` is the
  // time at which this node sent that nonce.
  void record_handshake(NodeNumber from, const Member& self, const pb::Handshake& handshake,
                        std::optional<uint64_t> nonce_sent_us, uint64_t now_us);
  // A member's report on this node: the process that the member accepts, and the last process that
  // it saw serving.
  struct PeerReport {
    uint64_t accepted_id = 0;
    ProcessRecord last_serving;
    std::string serving_address;
    uint64_t received_us = 0;
    VORDB_FIELDS(PeerReport, accepted_id, last_serving, serving_address, received_us)
  };
  void record_report(NodeNumber node, PeerReport report);
  // Records that the member accepted this process in response to a nonce sent at `nonce_sent_us`.
  void record_acceptance(NodeNumber node, uint64_t nonce_sent_us);
  bool is_accepted_by(NodeNumber node, uint64_t now_us, const Timeouts& timeouts) const;

  // A report conflicts if it shows writes that this disk lacks. One conflicting report marks a
  // process as a clone, even if it arrives after the process has stopped waiting for its sender.
  // Members that had accepted a serving process mark it only if they are a majority of the
  // acceptors.
  Verdict verdict(const Configuration& configuration, NodeNumber self, uint64_t now_us,
                  const Timeouts& timeouts) const;
  // Returns the recent conflicting report that names the latest process; null if there is none.
  const PeerReport* find_conflict(uint64_t now_us, const Timeouts& timeouts) const;

  // Called periodically on a clone. Returns true if the disk is a backup that was restored in place
  // of the original: all members that know the last serving process report that it ran at
  // `address`, and that process has not been seen for `timeouts.wait_us`.
  bool detect_restored_backup(const std::string& address, uint64_t now_us,
                              const Timeouts& timeouts);
  // Whether the members with recent reports, which excludes clones, could admit this node again.
  bool has_reports_of_majority(const Configuration& configuration, uint64_t now_us,
                               const Timeouts& timeouts) const;
  // Whether the member has recently reported that its process is a clone.
  bool is_clone(NodeNumber node, uint64_t now_us, const Timeouts& timeouts) const;
  // Records a handshake from another process with this node's member number.
  void record_duplicate(uint64_t now_us) { duplicate_seen_us_ = now_us; }

 private:
  enum class PeerStatus { kAccepted, kAwaited, kUnresponsive };
  PeerStatus peer_status(const Member& member, uint64_t now_us, const Timeouts& timeouts) const;
  std::vector<NodeNumber> find_awaited(const Configuration& configuration, NodeNumber self,
                                       uint64_t now_us, const Timeouts& timeouts) const;
  bool must_wait_for_clock(const Inputs& inputs) const;

  struct Peer {
    uint64_t responded_us = 0;
    uint64_t accepted_us = 0;  // when the nonce of the last accepting response was sent
    bool has_ever_accepted = false;
    PeerReport report;
    uint64_t clone_reported_us = 0;  // 0: its latest handshake was not that of a clone
    VORDB_FIELDS(Peer, responded_us, accepted_us, has_ever_accepted, report, clone_reported_us)
  };
  ProcessHistory history_;
  ServiceLevel service_;
  bool has_majority_;
  uint64_t hlc_bound_ms_;
  std::vector<NodeNumber> awaited_members_;
  std::map<NodeNumber, Peer> peers_;
  uint64_t wait_start_us_ = 0;
  uint64_t last_run_us_ = 0;  // the time of the last detect_pause()
  uint64_t duplicate_seen_us_ = 0;
  uint64_t restored_since_us_ = 0;  // first evidence of a restored backup; 0: none
  VORDB_FIELDS(CloneDetector, history_, service_, has_majority_, hlc_bound_ms_, awaited_members_,
               peers_, wait_start_us_, last_run_us_, duplicate_seen_us_, restored_since_us_)
};

}  // namespace vordb::cluster

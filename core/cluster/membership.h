// The membership actor, one per node. It proposes configuration changes, persists the chosen
// configurations and distributes them to the shards. It also exchanges heartbeats with the other
// members, joins and leaves clusters, and completes partition moves.
//
// The protocol logic is in state machines that return the actions to take, as structs named
// *Effects. The actor performs the I/O through the Turn that each method receives. Its
// implementation is split by subject:
//
// - core/cluster/membership.cc: configuration changes (Paxos, ChangeQueue)
// - core/cluster/membership_guards.cc: safety checks of operators' commands
// - core/cluster/membership_outsiders.cc: non-members that claim this node (OutsiderTracker)
// - core/cluster/membership_messaging.cc: messages and health (FailureDetector, ClockMonitor)
// - core/cluster/membership_handshake.cc: handshakes (AddressProber, CloneDetector)
// - core/cluster/membership_join.cc: joining and admission (JoinAttempt)
// - core/cluster/membership_bootstrap.cc: creating a cluster (Bootstrap)
// - core/cluster/membership_maintenance.cc: periodic maintenance (MoveTracker, RebuildController)
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/api/addressing.h"
#include "core/api/messages.h"
#include "core/api/node_options.h"
#include "core/api/receiver_state.h"
#include "core/api/service_level.h"
#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/consensus/change_queue.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/cluster/consensus/paxos.h"
#include "core/cluster/membership/address_prober.h"
#include "core/cluster/membership/bootstrap.h"
#include "core/cluster/membership/clock_monitor.h"
#include "core/cluster/membership/clone_detector.h"
#include "core/cluster/membership/failure_detector.h"
#include "core/cluster/membership/join_attempt.h"
#include "core/cluster/membership/outsider_tracker.h"
#include "core/cluster/membership/peer_process_tracker.h"
#include "core/cluster/membership/process_history.h"
#include "core/cluster/rebalancing/move_tracker.h"
#include "core/cluster/rebalancing/rebuild_controller.h"
#include "core/env/env.h"

namespace vordb {
struct StartupState;
}  // namespace vordb

namespace vordb::cluster {

// The interfaces available to the actor in one iteration of its shard's event loop.
struct Turn {
  Env& env;
  std::vector<Envelope>& outbox;  // messages that the shard delivers after the call
};

// A message from another node.
struct IncomingMessage {
  Addressing addressing;
  const pb::PeerMessage& message;
};

class Membership {
 public:
  Membership() = default;  // for decoding a checkpoint
  Membership(const StartupState& start, const NodeOptions& options);

  // Called once at startup. Sends the first heartbeats and handshakes.
  void announce_start(Turn& turn);
  // Each overload of step() handles one message or event.
  void step(BucketChange change, Turn& turn);
  void step(ConfigurationInUse in_use, Turn& turn);
  void step(ShardReport report, Turn& turn);
  void step(ClusterChange change, Turn& turn);
  void step(const IncomingMessage& incoming, Turn& turn);
  // Returns the actor's state, as far as it affects this message (sim/machine/message_table.h).
  ReceiverState state_for(const IncomingMessage& incoming) const;
  void step(const DiskEvent& event, Turn& turn);
  // Records that the node has received a message of any kind from a member that uses `epoch`.
  void record_message(const Addressing& addressing, NodeNumber from, uint64_t epoch, Turn& turn);
  void tick(Turn& turn);
  // The local wall clock minus each other member's, in ms, as of that member's last report.
  std::vector<std::pair<NodeNumber, int64_t>> clock_skews_ms() const;
  // The highest configuration epoch that `node` has reported; 0: none.
  uint64_t epoch_of(NodeNumber node) const { return failure_detector_.epoch_of(node); }

  // The members that have yet to confirm that this process does not run on a stale clone of the
  // node's disk. The process serves no requests until they do (see CloneDetector).
  const std::vector<NodeNumber>& awaited_members() const {
    return clone_detector_.awaited_members();
  }

  // Explains why a join has not completed; empty if the node is not joining.
  std::string join_wait_reason() const { return join_ ? join_->wait_reason() : ""; }

  // The other members from which no messages arrive.
  const std::vector<NodeNumber>& unresponsive_members() const { return health_.unresponsive_nodes; }
  // Describes each node that wrongly treats this node as a member of its cluster.
  std::vector<std::string> outsider_problems() const { return outsiders_.problems(); }
  // Explains ServiceLevel::kDisplaced, with the remedy; empty if the node is not displaced.
  std::string displacement_reason() const;

  // Whether the node has corrupt data and is leaving in order to rejoin empty.
  bool is_rebuilding() const { return rebuild_.is_corrupt(); }

  // Whether no commit is in flight and no client is waiting for a bucket change.
  bool is_idle() const;

  // Asserts the local invariants. Called after every step.
  void check() const;

 private:
  // One message of a handshake (pb::Handshake) that is yet to be sent.
  struct HandshakeStep {
    std::string address;
    NodeNumber to = 0;        // the member expected at the address; 0: unknown
    uint32_t step = 1;        // the position of the message in the handshake, 1 to 4
    uint64_t echo_nonce = 0;  // the nonce of the message that this one responds to
    VORDB_FIELDS(HandshakeStep, address, to, step, echo_nonce)
  };
  // A commit in flight, and the actions to take once it is durable.
  struct PendingWrite {
    enum class Kind : uint8_t {
      kOther,
      kVotes,            // the Paxos acceptor state
      kInstall,          // a chosen configuration
      kAdmission,        // the configuration that admits this node
      kBootstrapRecord,  // this node's progress in creating a cluster
      kBootstrapEntry,   // the first configuration of a new cluster
      kProcessHistory,   // the state for clone detection
      kServing           // a marker that this process is about to serve requests
    };
    Kind kind = Kind::kOther;
    std::vector<OutgoingMessage> responses = {};            // Paxos responses to send
    NodeNumber node = 0;                                    // this node's new member number
    bool is_chosen_locally = false;                         // whether to notify the other members
    std::optional<HandshakeStep> handshake = std::nullopt;  // a handshake message to send
    OpId op = 0;
    VORDB_FIELDS(PendingWrite, kind, responses, node, is_chosen_locally, handshake, op)
  };
  // An operator's command that waits until it is known which members are running.
  struct GuardedChange {
    ClusterChange change;
    uint64_t since_us = 0;
    VORDB_FIELDS(GuardedChange, change, since_us)
  };

  // ---- Guards
  // Returns the error for a request that this node cannot execute in its current state.
  std::optional<ClientError> check_request(const ClusterChange& change) const;
  void guard_change(ClusterChange change, Turn& turn);
  void run_guards(Turn& turn);
  // Executes or rejects the change, or returns false if it must wait.
  bool try_decide(const GuardedChange& guarded, Turn& turn);

  // ---- Configuration changes
  void change_member(const ClusterChange& change, NodeNumber node, Turn& turn);
  void enqueue(ConfigOperation operation, Requester requester, Turn& turn);
  void enqueue_internal(ConfigOperation operation, Turn& turn);
  bool can_propose() const;
  void propose_next(Turn& turn);
  void propose(std::shared_ptr<const Configuration> value, Turn& turn);
  void apply_effects(ChangeEffects effects, Turn& turn);
  void respond(const Requester& to, std::optional<ClientError> error, Turn& turn);
  void apply_effects(PaxosEffects effects, Turn& turn);
  void deliver_to_self(Turn& turn);
  // Persists a configuration that Paxos has chosen. on_installed() then puts it into use.
  void install(std::shared_ptr<const Configuration> chosen, bool is_chosen_locally, Turn& turn);
  bool report_missing_features(const Configuration& chosen, Turn& turn);
  void log_removal(Turn& turn);
  void on_installed(bool is_chosen_locally, Turn& turn);
  // Makes this node a single-node cluster, after the permanent loss of a majority (C10).
  void force(const ClusterChange& change, Turn& turn);
  void notify_shards(const Message& message, Turn& turn);
  void reply_operator(uint64_t request, std::optional<ClientError> error, Turn& turn);
  void store(Batch batch, PendingWrite continuation, Turn& turn);
  const Member* self() const { return current_->member(self_); }
  bool has_status(MemberStatus status) const { return self() && self()->status == status; }
  void set_service_level(ServiceLevel service, Turn& turn);
  // Whether the node is trying to join or rejoin a cluster and has not been admitted yet.
  bool is_joining() const { return join_ && !join_->is_confirming(); }
  bool is_member() const { return current_->epoch != 0 && current_->is_member(self_); }

  // ---- Messages and health
  ReceiverState receiver_state() const;
  void send(NodeNumber to, pb::ClusterMessage body, Turn& turn);
  void send_to(const std::string& address, pb::ClusterMessage body, Turn& turn);
  pb::PeerMessage with_header(pb::ClusterMessage body) const;
  pb::ClusterMessage make_config_update(bool is_request) const;
  bool try_acquire_update_permit(NodeNumber to, Turn& turn);
  void receive_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, Turn& turn);
  void receive_config_update(const pb::ConfigurationUpdate& update, uint64_t epoch, NodeNumber from,
                             Turn& turn);
  // Returns null, and logs a warning, if the update's configuration is malformed.
  std::shared_ptr<const Configuration> decode_update(const pb::ConfigurationUpdate& update,
                                                     Turn& turn) const;
  void receive_paxos_message(NodeNumber from, const pb::ClusterMessage& message, Turn& turn);
  pb::Heartbeat heartbeat(NodeNumber to, Turn& turn) const;
  void send_heartbeat(NodeNumber to, Turn& turn);
  void send_heartbeats(Turn& turn);
  void check_own_health(Turn& turn);
  void publish_suspects(Turn& turn);
  void record_clock(NodeNumber from, const pb::Heartbeat& heartbeat, Turn& turn);
  void record_clock_before_joining(const pb::PeerMessage& message, Turn& turn);
  // Compares the local clocks with those of the peers. A node whose timestamps are too far ahead is
  // quarantined: it rejects requests and sends no data (C35).
  void check_clock(Turn& turn);
  void report_quarantine(Turn& turn);
  bool is_quarantined() const {
    return clock_monitor_.verdict() == ClockMonitor::Verdict::kQuarantined;
  }
  bool is_unresponsive(NodeNumber node, const Turn& turn) const;

  // ---- Outsiders
  // Whether this node and the members that it receives messages from are a majority.
  bool reaches_majority(const Turn& turn) const;
  void receive_foreign_message(const IncomingMessage& incoming, Turn& turn);
  // Whether a message from this cluster comes from a disk that the configuration does not list.
  bool is_from_outsider(const pb::PeerMessage& message) const;
  void receive_from_outsider(const pb::PeerMessage& message, Turn& turn);
  void receive_rejection(NodeNumber from, Turn& turn);
  bool is_displaced() const { return !displaced_by_.empty() || is_contested_; }
  void displace(std::string other_node, Turn& turn);
  void update_displacement(Turn& turn);

  // ---- Handshakes
  Timeouts timeouts(const Turn& turn) const;
  const std::string& address_of(const Member& member) const;
  // Whether the member is unreachable, or a handshake with it is still needed.
  bool is_missing(const Member& member, const Turn& turn) const;
  void probe_missing_members(Turn& turn);
  void send_handshake(const HandshakeStep& next, Turn& turn);
  void receive_handshake(const pb::PeerMessage& message, Turn& turn);
  bool consider_peer_process(NodeNumber from, const pb::Handshake& handshake,
                             const ProcessHistory& history, Turn& turn);
  // Handles a handshake from another process that claims this node's member number.
  void handle_duplicate(const pb::Handshake& handshake, const ProcessHistory& history,
                        const HandshakeStep& next, Turn& turn);
  void check_for_pause(Turn& turn);
  void run_clone_check(Turn& turn);
  void begin_serving(Turn& turn);
  void on_serving_durable(Turn& turn);
  void mark_clone(const std::string& other_address, Turn& turn);
  void put_initial_process_history(Batch* batch);
  void store_process_history(std::optional<HandshakeStep> continuation, Turn& turn);
  bool is_in_flight(PendingWrite::Kind kind) const;

  // ---- Joining and admission
  void begin_join(const ClusterChange& change, Turn& turn);
  void discard_disk(const char* reason, Turn& turn);
  void begin_rejoin(Turn& turn);
  bool may_rejoin() const;
  void tick_join(Turn& turn);
  void check_shard_empty(const ShardReport& report, Turn& turn);
  void apply_effects(JoinEffects effects, Turn& turn);
  void send_join_challenge(const pb::JoinRequest& request, NodeNumber replaces, Turn& turn);
  void receive_join(const pb::JoinRequest& request, Turn& turn);
  void reply_to_joiner(const std::string& address, uint64_t nonce,
                       const std::optional<ClientError>& error, Turn& turn);
  void store_admission(std::shared_ptr<const Configuration> admission, NodeNumber node, Turn& turn);
  void on_admission_durable(NodeNumber node, Turn& turn);
  void become_member(NodeNumber node, Turn& turn);
  void end_join(std::optional<ClientError> error, Turn& turn);

  // ---- Bootstrap
  bool is_bootstrapping() const;
  void tick_bootstrap(Turn& turn);
  void receive_bootstrap(const pb::ClusterMessage& message, Turn& turn);
  void respond_to_bootstrap(const pb::ClusterMessage& message, Turn& turn);
  void apply_effects(BootstrapEffects effects, Turn& turn);
  void put_bootstrap_record(Batch& batch, NodeNumber node) const;
  void store_bootstrap_entry(std::shared_ptr<const Configuration> chosen, Turn& turn);
  void on_bootstrap_record_durable(Turn& turn);
  void on_bootstrap_entry_durable(NodeNumber node, Turn& turn);

  // ---- Periodic maintenance
  void send_move_report(Turn& turn);
  // Returns the member that collects the reports on partition moves and proposes their completion.
  NodeNumber pick_proposer(uint64_t since_us, const Turn& turn) const;
  void propose_progress(Turn& turn);
  void run_maintenance(Turn& turn);
  void propose_features(Turn& turn);
  void report_blocked_moves(Turn& turn);

  // ---- Rebuild
  void tick_rebuild(Turn& turn);
  void leave_for_rebuild(Turn& turn);
  void store_corruption_flag(bool corrupt, Turn& turn);

  NodeOptions options_;
  NodeNumber self_ = 0;
  RebuildController rebuild_;
  uint64_t nonce_ = 0;                            // identifies this disk in join requests
  std::shared_ptr<const Configuration> current_;  // the latest durable configuration
  std::optional<Paxos> paxos_;                    // nullopt while the node is not in a cluster

  std::vector<GuardedChange> guarded_changes_;
  ChangeQueue change_queue_;
  std::shared_ptr<const Configuration> installing_configuration_;
  std::deque<PendingWrite> pending_writes_;  // in commit order
  OpId last_op_ = 0;
  std::deque<pb::ClusterMessage> messages_to_self_;
  // Paxos requests for a future epoch, the latest from each proposer. They are handled once this
  // node has stored the configuration that precedes that epoch.
  std::map<NodeNumber, pb::ClusterMessage> deferred_paxos_requests_;

  FailureDetector failure_detector_;
  ClockMonitor clock_monitor_;
  HealthReport health_;         // the health that this node reports in its heartbeats
  uint64_t slow_until_us_ = 0;  // this node reports itself as slow until this time
  PeerProcessTracker peer_processes_;
  CloneDetector clone_detector_;
  AddressProber prober_;
  OutsiderTracker outsiders_;
  std::string displaced_by_;  // the name and address of the node that revealed the displacement
  // Another cluster sends heartbeats to this address, and has yet to name the member it expects.
  bool is_contested_ = false;

  std::optional<JoinAttempt> join_;
  std::optional<Bootstrap> bootstrap_;  // present until the node becomes a member
  std::string bootstrap_leader_;        // on initial members: the bootstrap leader's disk ID

  MoveTracker move_tracker_;
  uint64_t features_up_to_date_us_ = 0;      // last time that no feature was waiting to be enabled
  uint64_t missing_features_logged_us_ = 0;  // last time that missing features were logged
  bool removal_logged_ = false;
  VORDB_FIELDS(Membership, options_, self_, rebuild_, nonce_, current_, paxos_, change_queue_,
               installing_configuration_, pending_writes_, last_op_, messages_to_self_,
               deferred_paxos_requests_, failure_detector_, clock_monitor_, health_, slow_until_us_,
               peer_processes_, clone_detector_, prober_, join_, bootstrap_, bootstrap_leader_,
               move_tracker_, features_up_to_date_us_, missing_features_logged_us_, removal_logged_,
               guarded_changes_, outsiders_, displaced_by_, is_contested_)
};

}  // namespace vordb::cluster

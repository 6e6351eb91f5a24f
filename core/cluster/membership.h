// The membership actor, one per node. It proposes configuration changes, persists the chosen
// configurations and distributes them to the shards. It also exchanges heartbeats with the other
// members, joins and leaves clusters, and completes partition moves.
//
// The actor only dispatches events to its features, each of which keeps its state private. A
// feature performs I/O through a Context. Most features drive state machines in the same directory,
// which perform none. Each directory depends only on those listed before it:
//
// - node/: the identity, configuration, service level and commits of this node (LocalNode, Context)
// - liveness/: heartbeats and failure detection (Liveness), and the cluster time (ClockCheck)
// - consensus/: the log of configurations (ConfigLog)
// - identity/: the processes and addresses of members (Handshakes), and non-members (Outsiders)
// - join/: joining (JoinDriver) or creating (BootstrapDriver) a cluster, and admitting nodes
// - maintenance/: partition moves, rebuilds and other automatic changes (Maintenance)
// - commands.h: the requests of clients and operators (Commands, ForcedRecovery)
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/api/addressing.h"
#include "core/api/messages.h"
#include "core/api/node_options.h"
#include "core/api/receiver_state.h"
#include "core/base/fields.h"
#include "core/cluster/commands.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/identity/handshakes.h"
#include "core/cluster/identity/outsiders.h"
#include "core/cluster/join/bootstrap_driver.h"
#include "core/cluster/join/join_driver.h"
#include "core/cluster/liveness/clock_check.h"
#include "core/cluster/liveness/liveness.h"
#include "core/cluster/maintenance/maintenance.h"
#include "core/cluster/node/context.h"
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
  void step(LinkChanged link, Turn& turn);
  void step(ClusterChange change, Turn& turn);
  void step(const IncomingMessage& incoming, Turn& turn);
  // Returns the actor's state, as far as it affects this message (sim/machine/message_table.h).
  ReceiverState state_for(const IncomingMessage& incoming) const;
  void step(const DiskEvent& event, Turn& turn);
  // Records that the node has received a message of any kind from a member that uses `epoch`.
  void record_message(const Addressing& addressing, NodeNumber from, uint64_t epoch, Turn& turn);
  void tick(Turn& turn);
  // The local wall clock minus each other member's, in ms, as of that member's last report.
  std::vector<std::pair<NodeNumber, int64_t>> clock_skews_ms() const {
    return clock_check_.skews_ms(node_);
  }
  // The highest configuration epoch that `node` has reported; 0: none.
  uint64_t epoch_of(NodeNumber node) const { return liveness_.detector().epoch_of(node); }
  // How far `node` is behind this node, according to its last heartbeat.
  uint64_t lag_ms_of(NodeNumber node) const { return liveness_.detector().health_of(node).lag_ms; }

  // The time since the last message from `node`, as of the monotonic time `now_us`.
  uint64_t silence_us(NodeNumber node, uint64_t now_us) const {
    return liveness_.detector().silence_us(node, now_us);
  }
  // The members that have yet to confirm that this process does not run on a stale clone of the
  // node's disk. The process serves no requests until they do (see CloneDetector).
  const std::vector<NodeNumber>& awaited_members() const {
    return clone_detector_.awaited_members();
  }

  // Explains why a join has not completed; empty if the node is not joining.
  std::string join_wait_reason() const {
    return join_.attempt() ? join_.attempt()->wait_reason() : "";
  }

  // The other members from which no messages arrive.
  const std::vector<NodeNumber>& unresponsive_members() const {
    return liveness_.own_health().unresponsive_nodes;
  }
  // Describes each node that wrongly treats this node as a member of its cluster.
  std::vector<std::string> outsider_problems() const { return outsiders_.problems(); }
  // Explains ServiceLevel::kDisplaced, with the remedy; empty if the node is not displaced.
  std::string displacement_reason() const {
    return outsiders_.is_displaced() ? outsiders_.displacement_reason(node_) : "";
  }

  // Whether the node has corrupt data and is leaving in order to rejoin empty.
  bool is_rebuilding() const { return rebuild_.is_corrupt(); }

  // Whether no commit is in flight and no client is waiting for a bucket change.
  bool is_idle() const { return !node_.is_writing() && !config_log_.queue().has_client_changes(); }

  // Asserts the local invariants. Called after every step.
  void check() const;

 private:
  Context context(Turn& turn);
  ReceiverState receiver_state() const;
  // The steps that involve several features.
  void receive_handshake(const pb::PeerMessage& message, Context& ctx);
  void send_heartbeats(Context& ctx);
  void record_lags(Context& ctx);
  void begin_serving(Context& ctx);
  void become_member(bool defers_to_peer_clocks, Context& ctx);

  LocalNode node_;
  CloneDetector clone_detector_;
  RebuildController rebuild_;
  Liveness liveness_;
  ClockCheck clock_check_;
  ConfigLog config_log_;
  Handshakes handshakes_;
  Outsiders outsiders_;
  JoinDriver join_;
  BootstrapDriver bootstrap_;
  Maintenance maintenance_;
  Commands commands_;
  VORDB_FIELDS(Membership, node_, clone_detector_, rebuild_, liveness_, clock_check_, config_log_,
               handshakes_, outsiders_, join_, bootstrap_, maintenance_, commands_)
};

}  // namespace vordb::cluster

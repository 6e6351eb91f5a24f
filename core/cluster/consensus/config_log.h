// This node's part in the log of configurations. A change passes through these steps:
//
// 1. submit() queues it (ChangeQueue).
// 2. propose_next() applies it to the current configuration, and proposes the result (Paxos).
// 3. install() persists the chosen configuration. Other members receive it as an update.
// 4. on_installed() sends the configuration to the shards and to the other members.
// 5. on_shard_epoch() responds to the requester once all shards use the configuration.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "core/base/fields.h"
#include "core/cluster/consensus/change_queue.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/cluster/consensus/paxos.h"
#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

class ConfigLog {
 public:
  ConfigLog() = default;  // for decoding a checkpoint
  // `boot`: the boot number of this process. `votes`: the stored acceptor state.
  ConfigLog(const LocalNode& node, uint64_t boot, AcceptorState votes);
  // Starts on the log of the cluster in which the node has become a new member.
  void reset(const Context& ctx);

  // ---- Changes

  // Queues a change, and proposes it if possible. The node must be a member.
  void submit(ConfigOperation operation, Requester requester, Context& ctx);
  // Submits an automatic change, unless one of its kind is already queued for the same member.
  void submit_internal(ConfigOperation operation, Context& ctx);
  const ChangeQueue& queue() const { return queue_; }
  // Completes the leave requests whose removal a majority has stored (C9).
  void finish_leaves(Context& ctx);
  // Fails the waiting leave requests.
  void reject_leaves(const ClientError& error, Context& ctx);
  // Fails all requests, before the node becomes a new member.
  void abort_all(Context& ctx) { apply(queue_.abort_all(), ctx); }

  // ---- Consensus

  // Retries the proposal in progress, and fails the changes that have timed out.
  void tick(Context& ctx);
  // Handles a message from a member. Ignores those that do not belong to Paxos.
  void receive_paxos(NodeNumber from, const pb::ClusterMessage& message, Context& ctx);
  // Handles an update, or a request for one, from a member that uses `epoch`.
  void receive_update(NodeNumber from, uint64_t epoch, const pb::ConfigurationUpdate& update,
                      Context& ctx);
  // Starts the next proposal if possible, and delivers the Paxos messages that this node has sent
  // to itself. Must follow tick() and receive_paxos().
  void make_progress(Context& ctx);
  // Stops proposing. Another proposer may still complete the proposal.
  void abandon_proposal();
  // Whether this node has accepted a value for the next epoch, and may propose it.
  bool can_resume_round(const Context& ctx) const {
    return paxos_->votes().value && can_propose(ctx);
  }
  void resume_round(Context& ctx) { propose(paxos_->votes().value, ctx); }

  // ---- Persistence

  // Persists a chosen configuration, unless it is outdated or another one is being installed. Until
  // it is durable, this node neither votes nor proposes.
  void install(std::shared_ptr<const Configuration> chosen, Context& ctx);
  // Called after LocalNode::finish_install() for a commit of install().
  void on_installed(Context& ctx);
  // Called last for every commit of the actor. Sends the Paxos responses that have waited for it.
  void on_durable(OpId op, WriteKind kind, Context& ctx);
  void on_shard_epoch(const ConfigurationInUse& in_use, Context& ctx);

  void check(const LocalNode& node) const;  // asserts the invariants

 private:
  // See Requester::awaited.
  struct WaitingResponse {
    Requester to;
    std::optional<ClientError> error;
    uint64_t epoch = 0;
    uint64_t deadline_us = 0;
    VORDB_FIELDS(WaitingResponse, to, error, epoch, deadline_us)
  };

  void send_waiting_responses(Context& ctx);
  bool can_propose(const Context& ctx) const;
  void propose_next(Context& ctx);
  void propose(std::shared_ptr<const Configuration> value, Context& ctx);
  void apply(ChangeEffects effects, Context& ctx);
  void apply(PaxosEffects effects, Context& ctx);
  void send(OutgoingMessage outgoing, Context& ctx);
  void deliver_to_self(Context& ctx);
  void log_missing_features(const Features& missing, Context& ctx);

  ChangeQueue queue_;
  std::optional<Paxos> paxos_;  // nullopt while the node is not in a cluster
  std::deque<pb::ClusterMessage> messages_to_self_;
  // Paxos requests for a future epoch, the latest from each proposer. They are handled once this
  // node has stored the configuration that precedes that epoch.
  std::map<NodeNumber, pb::ClusterMessage> deferred_requests_;
  // Paxos responses, keyed by the commit that must be durable before they are sent (C4).
  std::map<OpId, std::vector<OutgoingMessage>> held_responses_;
  std::vector<WaitingResponse> waiting_responses_;
  // This node's proposer has chosen the configuration being installed, and must announce it.
  bool is_chosen_locally_ = false;
  uint64_t missing_features_logged_us_ = 0;  // last time that missing features were logged
  VORDB_FIELDS(ConfigLog, queue_, paxos_, messages_to_self_, deferred_requests_, held_responses_,
               waiting_responses_, is_chosen_locally_, missing_features_logged_us_)
};

// Sends the result of a change to its requester; nullopt: success.
void respond(const Requester& to, std::optional<ClientError> error, Context& ctx);

// Returns the configuration in the update. If it is malformed, logs a warning and returns DataLoss.
absl::StatusOr<Configuration> decode_update(const pb::ConfigurationUpdate& update,
                                            const Context& ctx);

}  // namespace vordb::cluster

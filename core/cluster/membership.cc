#include "core/cluster/membership.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/cluster/consensus/change_errors.h"
#include "core/cluster/membership/node_startup.h"
#include "core/env/membership_fault_points.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

namespace {

// Minimum interval between log messages about an outdated binary.
constexpr uint64_t kMissingFeaturesLogIntervalUs = 10'000'000;

const ClientError kNotAMember{ErrorCode::kNotReady, Outcome::kRejected,
                              "the node is not in a cluster yet", ""};
const ClientError kIsJoining{ErrorCode::kNotReady, Outcome::kRejected,
                             "the node is joining another cluster", ""};
const ClientError kHasLeft{ErrorCode::kLeftCluster, Outcome::kRejected,
                           "the node has left its cluster", ""};

}  // namespace

Membership::Membership(const StartupState& start, const NodeOptions& options)
    : options_(options),
      self_(start.node),
      rebuild_(start.has_corruption),
      nonce_(start.nonce),
      current_(start.configuration),
      change_queue_(options.shards, start.configuration->epoch),
      clock_monitor_(start.hlc_upper_bound.ms(), start.service == ServiceLevel::kNormal
                                                     ? ClockMonitor::Verdict::kConfirmed
                                                     : ClockMonitor::Verdict::kUnconfirmed),
      peer_processes_(start.peer_processes),
      clone_detector_(start.history, start.service, start.hlc_upper_bound.ms()),
      prober_(options),
      displaced_by_(start.displaced_by),
      bootstrap_leader_(start.bootstrap.leader_disk_id),
      move_tracker_(start.node, options.shards) {
  if (current_->epoch != 0) {
    paxos_.emplace(self_, clone_detector_.history().current.boot, current_, start.votes);
  } else {
    bootstrap_.emplace(options_, start.bootstrap);
    if (options_.initial_members.empty()) join_ = JoinAttempt::for_first_start(options_, nonce_);
  }
}

void Membership::announce_start(Turn& turn) {
  clock_monitor_.start(turn.env.clock.monotonic_us());
  check_for_pause(turn);
  send_heartbeats(turn);
}

// ---- Requests

void Membership::step(BucketChange change, Turn& turn) {
  ConfigOperation operation;
  operation.kind = change.kind == BucketChange::Kind::kCreate ? ConfigOperation::Kind::kCreateBucket
                   : change.kind == BucketChange::Kind::kFlush
                       ? ConfigOperation::Kind::kFlushBucket
                       : ConfigOperation::Kind::kDeleteBucket;
  operation.bucket = std::move(change.config);
  enqueue(std::move(operation), {Requester::Kind::kClient, change.op, change.shard}, turn);
}

void Membership::step(ClusterChange change, Turn& turn) {
  using Kind = ClusterChange::Kind;
  if (change.kind == Kind::kJoin) return begin_join(change, turn);
  if (current_->epoch == 0) return reply_operator(change.request, kNotAMember, turn);
  if (change.kind == Kind::kUser) {
    ConfigOperation operation;
    operation.kind = ConfigOperation::Kind::kChangeUser;
    operation.user = std::move(change.user);
    return enqueue(std::move(operation), {Requester::Kind::kOperator, change.request}, turn);
  }
  if (change.kind != Kind::kDown) return guard_change(std::move(change), turn);
  if (auto error = check_request(change)) return reply_operator(change.request, error, turn);
  change_member(change, member_by_id(*current_, change.node)->node, turn);
}

std::optional<ClientError> Membership::check_request(const ClusterChange& change) const {
  const bool is_force = change.kind == ClusterChange::Kind::kForceSingleNode;
  if (is_force && !change.node.empty() && self()->node_id != change.node) {
    return ClientError{ErrorCode::kBadRequest, Outcome::kRejected,
                       "force applies only to the node that receives the request",
                       "send the request to the named node"};
  }
  if (!is_member()) return kHasLeft;
  if (is_joining()) return kIsJoining;
  const bool is_self =
      change.node.empty() && (is_force || change.kind == ClusterChange::Kind::kLeave);
  if (!is_self && !member_by_id(*current_, change.node)) {
    return ClientError{ErrorCode::kBadRequest, Outcome::kRejected, "no such member: " + change.node,
                       "`vordb-cli cluster members` lists the members"};
  }
  // Members ignore such a node, so it cannot tell which of them are running.
  if (has_no_vnodes(clone_detector_.service())) {
    return ClientError{ErrorCode::kNotReady, Outcome::kRejected,
                       "this node's disk is a stale clone of a member's disk",
                       is_force ? "to use this copy, start it where it cannot reach any member"
                                : "send the request to a member"};
  }
  if (is_force && !change.accept_loss) {
    return ClientError{ErrorCode::kConflict, Outcome::kRejected,
                       "data that only other members hold would be lost",
                       "set accept_loss to proceed"};
  }
  return std::nullopt;
}

void Membership::change_member(const ClusterChange& change, NodeNumber node, Turn& turn) {
  using Kind = ClusterChange::Kind;
  if (change.kind == Kind::kLeave && node == self_) rebuild_.set_leaving(false);
  ConfigOperation operation;
  operation.kind = change.kind == Kind::kLeave    ? ConfigOperation::Kind::kLeave
                   : change.kind == Kind::kDown   ? ConfigOperation::Kind::kMarkDown
                   : change.kind == Kind::kRemove ? ConfigOperation::Kind::kRemove
                                                  : ConfigOperation::Kind::kReplace;
  operation.node = node;
  operation.accept_loss = change.accept_loss;
  enqueue(std::move(operation), {Requester::Kind::kOperator, change.request}, turn);
}

void Membership::enqueue(ConfigOperation operation, Requester requester, Turn& turn) {
  if (current_->epoch == 0) return respond(requester, kNotAMember, turn);
  if (!is_member()) return respond(requester, kHasLeft, turn);
  if (is_joining()) return respond(requester, kIsJoining, turn);
  if (is_displaced() && requester.kind != Requester::Kind::kInternal) {
    const ClientError displaced{ErrorCode::kNotReady, Outcome::kRejected,
                                "the node is displaced: " + displacement_reason(), ""};
    return respond(requester, displaced, turn);
  }
  operation.id = turn.env.random.next();
  change_queue_.add(std::move(operation), std::move(requester), turn.env.clock.monotonic_us());
  propose_next(turn);
}

void Membership::enqueue_internal(ConfigOperation operation, Turn& turn) {
  if (!change_queue_.has_internal_change(operation.kind, operation.node))
    enqueue(std::move(operation), {}, turn);
}

bool Membership::can_propose() const {
  return is_member() && clone_detector_.can_vote() && !installing_configuration_ &&
         !paxos_->is_proposing();
}

// Proposes the next queued change, unless a proposal is in progress.
void Membership::propose_next(Turn& turn) {
  while (can_propose() && change_queue_.has_next()) {
    apply_effects(change_queue_.advance(*current_, turn.env.clock.monotonic_us()), turn);
  }
}

void Membership::apply_effects(ChangeEffects effects, Turn& turn) {
  if (effects.rebuild_approved) rebuild_.set_leaving(*effects.rebuild_approved);
  if (!effects.rejection.empty()) turn.env.telemetry.log(LogLevel::kDebug, effects.rejection);
  if (effects.abandon_proposal) paxos_->abandon();
  for (ChangeEffects::Response& response : effects.responses)
    respond(response.to, std::move(response.error), turn);
  if (effects.successor) propose(std::move(effects.successor), turn);
}

void Membership::propose(std::shared_ptr<const Configuration> value, Turn& turn) {
  VORDB_ASSERT(can_propose(), "a node that may not vote is proposing (C24)");
  PaxosEffects proposed;
  paxos_->propose(
      std::move(value),
      {turn.env.clock.monotonic_us(), turn.env.random.next(), turn.env.knobs.membership}, proposed);
  apply_effects(std::move(proposed), turn);
  deliver_to_self(turn);
}

void Membership::respond(const Requester& to, std::optional<ClientError> error, Turn& turn) {
  switch (to.kind) {
    case Requester::Kind::kInternal:
      return;
    case Requester::Kind::kClient:
      turn.outbox.push_back(Envelope{ActorId{ActorKind::kCoordinator, to.shard, {}},
                                     BucketChangeReply{to.request, std::move(error)}});
      return;
    case Requester::Kind::kOperator:
      return reply_operator(to.request, std::move(error), turn);
    case Requester::Kind::kJoiner:
      return reply_to_joiner(to.address, to.request, error, turn);
  }
}

void Membership::reply_operator(uint64_t request, std::optional<ClientError> error, Turn& turn) {
  turn.env.network.reply_to_operator(ClusterChangeReply{request, std::move(error)});
}

// ---- Consensus and persistence

void Membership::store(Batch batch, PendingWrite continuation, Turn& turn) {
  continuation.op = ++last_op_;
  turn.env.disk.commit(ActorId{ActorKind::kMembership, 0, {}}, continuation.op, std::move(batch));
  pending_writes_.push_back(std::move(continuation));
}

void Membership::apply_effects(PaxosEffects effects, Turn& turn) {
  for (OutgoingMessage& outgoing : effects.requests) {
    if (turn.env.buggify(MembershipFaultPoint::kDuplicatePaxosRequest))
      send(outgoing.to, pb::ClusterMessage(outgoing.message), turn);
    send(outgoing.to, std::move(outgoing.message), turn);
  }
  if (effects.votes_changed) {
    VORDB_ASSERT(!installing_configuration_, "a vote for an epoch that is already decided (C5)");
    pb::AcceptorRecord record;
    to_pb(paxos_->votes(), &record);
    const std::string key = vnode::acceptor_record_key();
    Batch batch;
    batch.put(kMetaFamily, key, encode_record(key, record));
    store(std::move(batch),
          {.kind = PendingWrite::Kind::kVotes, .responses = std::move(effects.responses)}, turn);
  } else if (!pending_writes_.empty()) {
    auto& waiting = pending_writes_.back().responses;
    std::move(effects.responses.begin(), effects.responses.end(), std::back_inserter(waiting));
  } else {
    for (OutgoingMessage& outgoing : effects.responses) {
      send(outgoing.to, std::move(outgoing.message), turn);
    }
  }
  if (effects.chosen_configuration) install(std::move(effects.chosen_configuration), true, turn);
}

// Delivers the Paxos messages between this node's own proposer and acceptor.
void Membership::deliver_to_self(Turn& turn) {
  while (!messages_to_self_.empty()) {
    const pb::ClusterMessage message = std::move(messages_to_self_.front());
    messages_to_self_.pop_front();
    if (installing_configuration_ || !paxos_) continue;
    PaxosEffects effects;
    paxos_->step(self_, message, effects);
    apply_effects(std::move(effects), turn);
  }
}

// Persists a chosen configuration. The shards are notified once it is durable; until then this node
// neither votes nor proposes.
void Membership::install(std::shared_ptr<const Configuration> chosen, bool is_chosen_locally,
                         Turn& turn) {
  if (installing_configuration_ || chosen->epoch <= current_->epoch) return;
  VORDB_ASSERT(paxos_ && chosen->member(self_) && chosen->ring_size == current_->ring_size,
               "the configuration cannot replace this node's current one");
  if (report_missing_features(*chosen, turn)) return;
  installing_configuration_ = std::move(chosen);
  paxos_->abandon();
  Batch batch;
  put_configuration(*installing_configuration_, &batch);
  store(std::move(batch),
        {.kind = PendingWrite::Kind::kInstall, .is_chosen_locally = is_chosen_locally}, turn);
}

// A downgraded binary may lack features that the cluster has enabled since this member last ran.
// The node then keeps its current configuration, as if it had received no update.
bool Membership::report_missing_features(const Configuration& chosen, Turn& turn) {
  const Member* own = chosen.member(self_);
  const Features missing = missing_features(chosen.enabled_features, options_.features);
  const bool stays = own && own->status != MemberStatus::kLeaving && chosen.is_member(self_);
  if (missing.empty() || !stays) return false;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (missing_features_logged_us_ == 0 ||
      now_us >= missing_features_logged_us_ + kMissingFeaturesLogIntervalUs) {
    missing_features_logged_us_ = std::max<uint64_t>(now_us, 1);
    turn.env.telemetry.log(LogLevel::kError, missing_features_message(missing));
  }
  return true;
}

// Logged once, to explain to the operator why the node serves nothing.
void Membership::log_removal(Turn& turn) {
  if (removal_logged_ || is_member() || join_ || rebuild_.is_leaving()) return;
  removal_logged_ = true;
  const bool replaced = member_by_id(*current_, options_.node_id) != nullptr;
  turn.env.telemetry.log(LogLevel::kWarning,
                         replaced ? "this member was replaced by another disk with the same name; "
                                    "its data is kept but no longer served"
                                  : "this node is no longer a member of its cluster; its data is "
                                    "kept but no longer served");
}

void Membership::step(const DiskEvent& event, Turn& turn) {
  VORDB_ASSERT(event.kind == DiskEvent::Kind::kCommitted && !pending_writes_.empty() &&
                   pending_writes_.front().op == event.op,
               "commits completed out of order");
  PendingWrite done = std::move(pending_writes_.front());
  pending_writes_.pop_front();
  if (done.kind == PendingWrite::Kind::kInstall) on_installed(done.is_chosen_locally, turn);
  if (done.kind == PendingWrite::Kind::kAdmission) on_admission_durable(done.node, turn);
  if (done.kind == PendingWrite::Kind::kBootstrapRecord) on_bootstrap_record_durable(turn);
  if (done.kind == PendingWrite::Kind::kBootstrapEntry) on_bootstrap_entry_durable(done.node, turn);
  if (done.kind == PendingWrite::Kind::kServing) on_serving_durable(turn);
  if (done.handshake) send_handshake(*done.handshake, turn);
  for (OutgoingMessage& outgoing : done.responses) {
    if (turn.env.buggify(MembershipFaultPoint::kDuplicatePaxosResponse))
      send(outgoing.to, pb::ClusterMessage(outgoing.message), turn);
    send(outgoing.to, std::move(outgoing.message), turn);
  }
  deliver_to_self(turn);
  if (done.kind != PendingWrite::Kind::kVotes) propose_next(turn);
}

void Membership::on_installed(bool is_chosen_locally, Turn& turn) {
  VORDB_ASSERT(installing_configuration_, "no configuration was being installed");
  current_ = std::exchange(installing_configuration_, nullptr);
  paxos_->advance_to(current_);
  update_displacement(turn);
  notify_shards(ConfigurationChosen{current_}, turn);
  if (is_chosen_locally) {
    for (const Member& m : current_->members) {
      if (m.node != self_ && m.status != MemberStatus::kRemoved)
        send(m.node, make_config_update(false), turn);
    }
  }
  apply_effects(change_queue_.on_installed(*current_, turn.env.clock.monotonic_us()), turn);
  for (const auto& [from, message] : std::exchange(deferred_paxos_requests_, {}))
    receive_paxos_message(from, message, turn);
  if (!is_member()) apply_effects(change_queue_.reject_queued(kHasLeft), turn);
}

void Membership::notify_shards(const Message& message, Turn& turn) {
  for (uint16_t shard = 0; shard < options_.shards; ++shard) {
    turn.outbox.push_back(Envelope{ActorId{ActorKind::kCoordinator, shard, {}}, message});
  }
}

void Membership::set_service_level(ServiceLevel service, Turn& turn) {
  clone_detector_.set_service(service);
  if (is_displaced() && !has_no_vnodes(service)) service = ServiceLevel::kDisplaced;
  if (service == ServiceLevel::kNormal && is_quarantined()) service = ServiceLevel::kQuarantined;
  notify_shards(ServiceLevelChanged{service}, turn);
}

void Membership::step(ConfigurationInUse in_use, Turn& turn) {
  apply_effects(
      change_queue_.on_shard_epoch(in_use.shard, in_use.epoch, turn.env.clock.monotonic_us()),
      turn);
}

// Recovers from the permanent loss of a majority (C10). Creates a new cluster ID with this node as
// the only member. Data that only the other members hold is lost.
void Membership::force(const ClusterChange& change, Turn& turn) {
  if (installing_configuration_) {
    const ClientError busy{ErrorCode::kUnavailable, Outcome::kRejected,
                           "the node is storing a new configuration", "try again"};
    return reply_operator(change.request, busy, turn);
  }
  std::string cluster_id = current_->cluster_id;
  const uint64_t generation = turn.env.random.next();
  for (size_t i = 0; i < 8 && i < cluster_id.size(); ++i) {
    cluster_id[i] = char(uint8_t(generation >> (8 * i)));
  }
  change_queue_.wait_for(current_->epoch + 1, {Requester::Kind::kOperator, change.request});
  install(std::make_shared<const Configuration>(
              force_single_member(*current_, self_, std::move(cluster_id))),
          false, turn);
}

void Membership::tick(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  check_for_pause(turn);
  if (clone_detector_.service() == ServiceLevel::kNoData && !join_) begin_rejoin(turn);
  if (clone_detector_.service() == ServiceLevel::kClone &&
      clone_detector_.detect_restored_backup(options_.address, now_us, timeouts(turn)))
    discard_disk("this disk is a stale backup that replaced the member's current disk", turn);
  if (join_) tick_join(turn);
  tick_bootstrap(turn);
  check_own_health(turn);
  if (current_->epoch == 0) return;
  log_removal(turn);
  tick_rebuild(turn);
  outsiders_.expire(now_us, timeouts(turn).wait_us);
  update_displacement(turn);
  send_heartbeats(turn);
  run_clone_check(turn);
  publish_suspects(turn);
  if (!is_waiting_to_serve(clone_detector_.service())) check_clock(turn);
  if (turn.env.buggify(MembershipFaultPoint::kAbandonBallot)) paxos_->abandon();
  if (paxos_->is_proposing()) {
    PaxosEffects effects;
    paxos_->tick({now_us, turn.env.random.next(), turn.env.knobs.membership}, effects);
    apply_effects(std::move(effects), turn);
  }
  apply_effects(change_queue_.expire(now_us), turn);
  run_guards(turn);
  run_maintenance(turn);
  propose_next(turn);
  deliver_to_self(turn);
}

bool Membership::is_idle() const {
  return pending_writes_.empty() && !change_queue_.has_client_changes();
}

void Membership::check() const {
  change_queue_.check();
  failure_detector_.check();
  rebuild_.check();
  move_tracker_.check();
  outsiders_.check();
  if (join_) join_->check();
  if (paxos_) paxos_->check();
  VORDB_ASSERT(!paxos_ || paxos_->epoch() == current_->epoch + 1,
               "Paxos is not deciding the next epoch (C5)");
  VORDB_ASSERT(!paxos_ || self(), "the configuration does not contain this node");
  VORDB_ASSERT(!paxos_ || !installing_configuration_ || !paxos_->is_proposing(),
               "a proposal is in progress for an epoch that is already decided");
  VORDB_ASSERT(!paxos_ == bootstrap_.has_value(),
               "a node must be able to bootstrap if and only if it is not in a cluster (C28)");
  VORDB_ASSERT(paxos_ || (change_queue_.is_empty() && guarded_changes_.empty() && !is_displaced()),
               "a node that is not in a cluster has pending changes, or is displaced");
  VORDB_ASSERT(change_queue_.min_shard_epoch() <= current_->epoch,
               "the shards use a configuration that is not durable (C6)");
  VORDB_ASSERT((current_->epoch == 0) == !paxos_,
               "Paxos must be active if and only if the node is in a cluster");
  VORDB_ASSERT(!installing_configuration_ || !pending_writes_.empty(),
               "a configuration is being installed without a pending write");
  const ProcessHistory& history = clone_detector_.history();
  VORDB_ASSERT(
      !paxos_ || !clone_detector_.is_serving() || history.last_serving.id == history.current.id,
      "a serving node has not recorded this process as the last to serve");
}

}  // namespace vordb::cluster

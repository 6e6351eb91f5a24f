// Membership: messages and health. Covers message dispatch, heartbeats, configuration updates for
// lagging members, failure detection and clock checks. Any of these messages may be lost, so all
// are repeated.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/membership.h"
#include "core/env/membership_fault_points.h"
#include "core/env/membership_knobs.h"

namespace vordb::cluster {

namespace {

// A write may wait for several disk operations in a row, so a disk is slow if one takes this
// fraction of the request timeout.
constexpr uint64_t kSlowDiskDivisor = 4;
// A slow disk gets little traffic, so a moment without a backlog does not show that it has
// recovered.
constexpr uint64_t kSlowDiskPenaltyUs = 30'000'000;

// Whether the message belongs to bootstrap or discovery, whose senders need not be members.
bool is_bootstrap_message(const pb::ClusterMessage& body) {
  return body.has_bootstrap_hello() || body.has_bootstrap_entry() || body.has_bootstrap_stored() ||
         body.has_bootstrap_rejection() || body.has_discovery_probe();
}

std::string describe_clock_error(ClockMonitor::State state, int64_t error_ms, uint64_t drift_ms) {
  const char* effect = "the node uses the cluster time instead";
  if (state == ClockMonitor::State::kAhead) effect = "the node rejects writes";
  if (state == ClockMonitor::State::kUnverified)
    effect =
        "the clock has jumped and no peer is reachable to confirm the new time, so the node "
        "ignores the jump";
  return absl::StrCat("the local clock is ", std::abs(error_ms), " ms ",
                      error_ms > 0 ? "ahead of" : "behind",
                      " the cluster time (max_clock_drift_ms is ", drift_ms, "): ", effect,
                      "; check the time synchronization of the hosts");
}

}  // namespace

pb::PeerMessage Membership::with_header(pb::ClusterMessage body) const {
  pb::PeerMessage message;
  message.set_from_node(self_);
  message.set_cluster(current_->cluster_hash());
  message.set_epoch(current_->epoch);
  *message.mutable_cluster_message() = std::move(body);
  return message;
}

void Membership::send(NodeNumber to, pb::ClusterMessage body, Turn& turn) {
  if (to == self_) {
    messages_to_self_.push_back(std::move(body));
    return;
  }
  turn.env.network.send(to, with_header(std::move(body)));
}

void Membership::send_to(const std::string& address, pb::ClusterMessage body, Turn& turn) {
  const uint64_t wall_ms = turn.env.clock.wall_ms();
  if (body.has_join_reply()) {
    const int64_t own_ms = clock_offset_ms(turn.env.clock.now());
    const int64_t error_ms = own_ms - clock_monitor_.cluster_offset_ms().value_or(own_ms);
    body.mutable_join_reply()->set_wall_ms(wall_ms - uint64_t(error_ms));
  }
  if (body.has_bootstrap_hello()) body.mutable_bootstrap_hello()->set_wall_ms(wall_ms);
  if (!address.empty()) turn.env.network.send_to(address, with_header(std::move(body)));
}

void Membership::step(const IncomingMessage& incoming, Turn& turn) {
  using Body = pb::ClusterMessage::BodyCase;
  const pb::PeerMessage& message = incoming.message;
  const pb::ClusterMessage& body = message.cluster_message();
  if (join_ || bootstrap_) record_clock_before_joining(message, turn);
  if (body.body_case() == Body::kJoin) return receive_join(body.join(), turn);
  if (body.body_case() == Body::kJoinReply) {
    if (join_)
      apply_effects(
          join_->receive(body.join_reply(), {*current_, bootstrap_, !pending_writes_.empty()}),
          turn);
    return;
  }
  if (is_bootstrap_message(body)) return receive_bootstrap(body, turn);
  const NodeNumber from = message.from_node();
  if (current_->epoch == 0 || from == 0) return;
  if (message.cluster() != current_->cluster_hash()) return receive_foreign_message(incoming, turn);
  if (body.has_handshake()) return receive_handshake(message, turn);
  if (is_from_outsider(message)) return receive_from_outsider(message, turn);
  if (from == self_) return;
  if (body.config_update().rejected_node() != 0) {
    if (body.config_update().rejected_node() == self_) receive_rejection(from, turn);
    return;
  }
  record_message(incoming.addressing, from, message.epoch(), turn);
  // A chosen configuration is valid regardless of its sender. All other messages are ignored if
  // they were meant for a previous member at this address, or come from a process that is not
  // accepted.
  if (body.has_config_update())
    receive_config_update(body.config_update(), message.epoch(), from, turn);
  if (incoming.addressing.to != self_ ||
      !peer_processes_.accepts(from, incoming.addressing.start_id))
    return;
  if (body.body_case() == Body::kHeartbeat) {
    receive_heartbeat(from, body.heartbeat(), turn);
  } else if (body.body_case() == Body::kMoves) {
    if (current_->is_member(from)) move_tracker_.receive(from, body.moves(), current_->ring_size);
  } else {
    receive_paxos_message(from, body, turn);
  }
  propose_next(turn);
  deliver_to_self(turn);
}

ReceiverState Membership::state_for(const IncomingMessage& incoming) const {
  const pb::PeerMessage& message = incoming.message;
  const pb::ClusterMessage& body = message.cluster_message();
  if (body.has_join() || body.has_join_reply() || is_bootstrap_message(body))
    return receiver_state();
  const NodeNumber from = message.from_node();
  if (current_->epoch == 0) return ReceiverState::kNoCluster;
  if (message.cluster() != current_->cluster_hash()) return ReceiverState::kWrongCluster;
  if (from == 0) return ReceiverState::kFromSelf;
  if (body.has_handshake()) return receiver_state();
  if (from == self_) return ReceiverState::kFromSelf;
  if (!current_->member(from)) return ReceiverState::kUnknownSender;
  if (incoming.addressing.to != self_) return ReceiverState::kWrongMember;
  return peer_processes_.accepts(from, incoming.addressing.start_id)
             ? receiver_state()
             : ReceiverState::kUnacceptedSender;
}

ReceiverState Membership::receiver_state() const {
  if (installing_configuration_ && (current_->epoch == 0 || is_joining()))
    return ReceiverState::kStoring;
  if (current_->epoch == 0)
    return is_bootstrapping() && !join_ ? ReceiverState::kBootstrapping
                                        : ReceiverState::kRequestingJoin;
  if (is_joining())
    return join_->is_rejoin() ? ReceiverState::kRejoining : ReceiverState::kSwitchingCluster;
  const Member* member = self();
  if (!member) return ReceiverState::kRemoved;
  switch (member->status) {
    case MemberStatus::kJoining:
      return ReceiverState::kJoining;
    case MemberStatus::kUp:
      return ReceiverState::kUp;
    case MemberStatus::kLeaving:
      return ReceiverState::kLeaving;
    case MemberStatus::kDown:
      return ReceiverState::kDown;
    case MemberStatus::kRemoved:
      break;
  }
  return ReceiverState::kRemoved;
}

// A sender that addresses a previous member at this address does not know where this node is. It is
// treated as missing, which triggers a handshake.
void Membership::record_message(const Addressing& addressing, NodeNumber from, uint64_t epoch,
                                Turn& turn) {
  if (current_->epoch == 0 || from == self_ || !current_->member(from)) return;
  const bool is_verified =
      addressing.to == self_ && peer_processes_.accepts(from, addressing.start_id);
  failure_detector_.record_message(from, epoch, is_verified, turn.env.clock.monotonic_us());
  if (epoch > current_->epoch) {
    if (!installing_configuration_ && try_acquire_update_permit(from, turn))
      send(from, make_config_update(true), turn);
  } else if (epoch < current_->epoch) {
    if (try_acquire_update_permit(from, turn)) send(from, make_config_update(false), turn);
  } else if (!current_->is_member(from) && try_acquire_update_permit(from, turn)) {
    // The sender was removed, and is waiting for confirmation that the others have stored that
    // (C9).
    send_heartbeat(from, turn);
  }
}

bool Membership::try_acquire_update_permit(NodeNumber to, Turn& turn) {
  return failure_detector_.try_acquire_update_permit(to, turn.env.clock.monotonic_us(),
                                                     turn.env.knobs.membership.config_update_us);
}

pb::ClusterMessage Membership::make_config_update(bool is_request) const {
  pb::ClusterMessage body;
  body.mutable_config_update()->set_is_request(is_request);
  if (!is_request) to_pb(*current_, body.mutable_config_update()->mutable_configuration());
  return body;
}

void Membership::receive_config_update(const pb::ConfigurationUpdate& update, uint64_t epoch,
                                       NodeNumber from, Turn& turn) {
  if (update.is_request() && epoch < current_->epoch) send(from, make_config_update(false), turn);
  if (!update.has_configuration() || update.configuration().epoch() <= current_->epoch) return;
  std::shared_ptr<const Configuration> received = decode_update(update, turn);
  if (!received) return;
  if (!can_follow(*current_, *received)) {
    turn.env.telemetry.log(
        LogLevel::kError,
        absl::StrCat("rejected the configuration of ", current_->member(from)->node_id,
                     ": it does not descend from this node's configuration; check whether only "
                     "some members were restored from a backup"));
    return;
  }
  install(std::move(received), false, turn);
}

std::shared_ptr<const Configuration> Membership::decode_update(
    const pb::ConfigurationUpdate& update, Turn& turn) const {
  absl::StatusOr<Configuration> received = vordb::from_pb(update.configuration());
  if (received.ok()) return std::make_shared<const Configuration>(*std::move(received));
  turn.env.telemetry.log(LogLevel::kWarning, "rejected a malformed configuration update");
  return nullptr;
}

// An acceptor that already has the chosen configuration responds with it. A lagging acceptor first
// fetches the preceding configuration, and votes once that is durable (C5).
void Membership::receive_paxos_message(NodeNumber from, const pb::ClusterMessage& message,
                                       Turn& turn) {
  uint64_t epoch = 0;
  if (message.has_prepare()) epoch = message.prepare().epoch();
  if (message.has_accept()) epoch = message.accept().epoch();
  const bool is_request = epoch != 0;
  if (message.has_promise()) epoch = message.promise().epoch();
  if (message.has_accepted()) epoch = message.accepted().epoch();
  if (epoch == 0 || !clone_detector_.can_vote()) return;
  if (is_request && health_.disk_stalled)
    return;  // the votes would pile up behind the stalled commit
  if (is_request && epoch > (installing_configuration_ ? current_->epoch : current_->epoch + 1)) {
    deferred_paxos_requests_[from] = message;
    return;
  }
  if (installing_configuration_) return;
  if (is_request && epoch <= current_->epoch && try_acquire_update_permit(from, turn)) {
    send(from, make_config_update(false), turn);
  }
  if (epoch != current_->epoch + 1 || !current_->is_member(from)) return;
  PaxosEffects effects;
  paxos_->step(from, message, effects);
  apply_effects(std::move(effects), turn);
}

void Membership::receive_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, Turn& turn) {
  const ProcessRecord start{heartbeat.start_id(), heartbeat.boot(), heartbeat.position()};
  if (peer_processes_.record_heartbeat(from, start, heartbeat.serving()))
    store_process_history(std::nullopt, turn);
  record_clock(from, heartbeat, turn);
  failure_detector_.record_health(from, {heartbeat.disk_stalled(),
                                         heartbeat.slow(),
                                         {heartbeat.silent().begin(), heartbeat.silent().end()},
                                         heartbeat.quarantined()});
}

pb::Heartbeat Membership::heartbeat(NodeNumber to, Turn& turn) const {
  pb::Heartbeat heartbeat;
  heartbeat.set_wall_ms(turn.env.clock.wall_ms());
  heartbeat.set_boot(clone_detector_.history().current.boot);
  heartbeat.set_start_id(clone_detector_.history().current.id);
  heartbeat.set_position(turn.env.disk.position());
  const uint64_t now_us = turn.env.clock.monotonic_us();
  heartbeat.set_sent_us(now_us);
  if (const Member* receiver = current_->member(to))
    heartbeat.set_echo_us(clock_monitor_.echo_us(receiver->node_id, now_us));
  heartbeat.set_hlc_ms(clock_monitor_.hlc_ms(now_us));
  heartbeat.set_hlc_confirmed(clock_monitor_.verdict() == ClockMonitor::Verdict::kConfirmed);
  heartbeat.set_quarantined(is_quarantined());
  heartbeat.set_disk_stalled(health_.disk_stalled);
  heartbeat.set_slow(health_.is_slow || is_waiting_to_serve(clone_detector_.service()));
  heartbeat.mutable_silent()->Assign(health_.unresponsive_nodes.begin(),
                                     health_.unresponsive_nodes.end());
  return heartbeat;
}

void Membership::send_heartbeat(NodeNumber to, Turn& turn) {
  pb::ClusterMessage body;
  *body.mutable_heartbeat() = heartbeat(to, turn);
  body.mutable_heartbeat()->set_serving(clone_detector_.is_serving());
  send(to, std::move(body), turn);
}

void Membership::send_heartbeats(Turn& turn) {
  if (!failure_detector_.try_begin_heartbeat_round(turn.env.clock.monotonic_us(), timeouts(turn)))
    return;
  if (!is_member() && !change_queue_.has_pending_leaves()) return;
  // A heartbeat would make other members wait for this node to accept their processes.
  if (has_no_vnodes(clone_detector_.service())) return probe_missing_members(turn);
  for (const Member& m : current_->members) {
    if (m.node == self_ || m.status == MemberStatus::kRemoved) continue;
    // A silent member may have been down for so long that all members known to it are gone.
    const bool send_update =
        is_unresponsive(m.node, turn) && try_acquire_update_permit(m.node, turn);
    if (send_update || turn.env.buggify(MembershipFaultPoint::kSendExtraConfigUpdate))
      send(m.node, make_config_update(false), turn);
    if (turn.env.buggify(MembershipFaultPoint::kRequestExtraConfigUpdate))
      send(m.node, make_config_update(true), turn);
    if (!turn.env.buggify(MembershipFaultPoint::kSkipHeartbeat)) send_heartbeat(m.node, turn);
  }
  probe_missing_members(turn);
}

bool Membership::is_unresponsive(NodeNumber node, const Turn& turn) const {
  if (turn.env.buggify(MembershipFaultPoint::kSuspectMember)) return true;
  return failure_detector_.is_unresponsive(node, turn.env.clock.monotonic_us(), timeouts(turn));
}

void Membership::check_own_health(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const DiskBacklog backlog = turn.env.disk.backlog();
  const uint64_t timeout_ms =
      std::min(options_.write_quorum_timeout_ms, options_.read_quorum_timeout_ms);
  if (backlog.is_stalled() || backlog.age_us >= timeout_ms * 1000 / kSlowDiskDivisor)
    slow_until_us_ = now_us + kSlowDiskPenaltyUs;
  HealthReport health{backlog.is_stalled(), now_us < slow_until_us_, {}};
  for (const Member& m : current_->members) {
    if (m.node != self_ && m.status != MemberStatus::kRemoved && is_unresponsive(m.node, turn))
      health.unresponsive_nodes.push_back(m.node);
  }
  if (health == health_) return;
  if (health.disk_stalled && !health_.disk_stalled) {
    turn.env.telemetry.log(LogLevel::kError,
                           absl::StrCat("the disk is stalled: an operation has been pending for ",
                                        backlog.age_us / 1000,
                                        " ms. This node's replicas reject requests until the "
                                        "operation completes; check the data_dir volume"));
  } else if (!health.disk_stalled && health_.disk_stalled) {
    turn.env.telemetry.log(LogLevel::kWarning, "the disk has recovered from its stall");
  }
  health_ = std::move(health);
  failure_detector_.schedule_heartbeats_now();
}

void Membership::publish_suspects(Turn& turn) {
  if (failure_detector_.update_suspects(*current_, self_, health_.unresponsive_nodes))
    notify_shards(failure_detector_.peer_health(), turn);
}

void Membership::record_clock(NodeNumber from, const pb::Heartbeat& heartbeat, Turn& turn) {
  if (!current_->is_member(from)) return;
  clock_monitor_.record(current_->member(from)->node_id,
                        {heartbeat.wall_ms(), heartbeat.sent_us(), heartbeat.echo_us(),
                         heartbeat.hlc_ms(), heartbeat.hlc_confirmed()},
                        turn.env.clock.now());
}

// A new member serves requests before it receives its first heartbeat.
void Membership::record_clock_before_joining(const pb::PeerMessage& message, Turn& turn) {
  const pb::BootstrapHello& hello = message.cluster_message().bootstrap_hello();
  if (hello.wall_ms() != 0)
    clock_monitor_.record(hello.node_id(), {hello.wall_ms()}, turn.env.clock.now());
  const pb::JoinReply& reply = message.cluster_message().join_reply();
  for (const pb::MemberRecord& member : reply.configuration().members()) {
    if (member.node() == message.from_node() && reply.wall_ms() != 0)
      clock_monitor_.record(member.node_id(), {reply.wall_ms()}, turn.env.clock.now());
  }
}

std::vector<std::pair<NodeNumber, int64_t>> Membership::clock_skews_ms() const {
  std::vector<std::pair<NodeNumber, int64_t>> leads;
  for (const Member& m : current_->members) {
    if (m.node == self_ || m.status == MemberStatus::kRemoved) continue;
    if (const auto lead_ms = clock_monitor_.lead_ms(m.node_id))
      leads.emplace_back(m.node, *lead_ms);
  }
  return leads;
}

void Membership::check_clock(Turn& turn) {
  using State = ClockMonitor::State;
  std::vector<std::string_view> peers;
  for (const Member& m : current_->members) {
    if (m.node != self_ && m.status != MemberStatus::kRemoved) peers.push_back(m.node_id);
  }
  const Instant now = turn.env.clock.now();
  const State before = clock_monitor_.state();
  const bool was_quarantined = is_quarantined();
  if (!clock_monitor_.update(peers, options_.max_clock_drift_ms, now)) return;
  const State state = clock_monitor_.state();
  notify_shards(ClockStatus{state == State::kAhead, clock_monitor_.cluster_offset_ms(),
                            state == State::kAwaitingPeer,
                            clock_monitor_.verdict() != ClockMonitor::Verdict::kConfirmed},
                turn);
  if (is_quarantined() != was_quarantined) report_quarantine(turn);
  if (state == before || state == State::kAwaitingPeer) return;
  if (state == State::kInSync)
    return turn.env.telemetry.log(LogLevel::kInfo, "the local clock agrees with the cluster time");
  const int64_t error_ms = clock_offset_ms(now) - *clock_monitor_.cluster_offset_ms();
  turn.env.telemetry.log(LogLevel::kError,
                         describe_clock_error(state, error_ms, options_.max_clock_drift_ms));
}

void Membership::report_quarantine(Turn& turn) {
  if (has_no_vnodes(clone_detector_.service())) return;
  if (clone_detector_.service() == ServiceLevel::kNormal)
    set_service_level(ServiceLevel::kNormal, turn);
  failure_detector_.schedule_heartbeats_now();
  if (!is_quarantined()) {
    const bool confirmed = clock_monitor_.verdict() == ClockMonitor::Verdict::kConfirmed;
    return turn.env.telemetry.log(
        LogLevel::kWarning,
        confirmed ? "the quarantine has ended: a member has confirmed the node's timestamps"
                  : "the quarantine is suspended: no member is reachable, so the node serves "
                    "requests on its own");
  }
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const int64_t lead_ms = clock_offset_ms({clock_monitor_.hlc_ms(now_us), now_us}) -
                          *clock_monitor_.cluster_offset_ms();
  turn.env.telemetry.log(
      LogLevel::kError,
      absl::StrCat(
          "the node is quarantined: its timestamps are too far ahead of all reachable members and "
          "could make keys expire early. Its logical clock (HLC) is at Unix time ",
          clock_monitor_.hlc_ms(now_us), " ms, which is ", lead_ms,
          " ms ahead of the cluster time. The node rejects data requests and replicates nothing "
          "until the cluster time catches up. Correct the system clock and restart the node. If "
          "the error remains, start the node once with --fresh-start and seed_nodes. Warning: "
          "--fresh-start deletes this node's data, so writes stored only on this node are lost"));
}

}  // namespace vordb::cluster

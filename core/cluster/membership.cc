#include "core/cluster/membership.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/cluster/join/admission.h"
#include "core/cluster/node_startup.h"

namespace vordb::cluster {

namespace {

// Restored members may have removed this node while it was away. It must then stop serving.
bool is_removal_of(NodeNumber node, const pb::ConfigurationUpdate& update) {
  return std::ranges::any_of(update.configuration().members(), [&](const pb::MemberRecord& m) {
    return m.node() == node && MemberStatus(m.status()) == MemberStatus::kRemoved;
  });
}

}  // namespace

Membership::Membership(const StartupState& start, const NodeOptions& options)
    : node_(options, start.node, start.nonce, start.configuration),
      clone_detector_(start.history, start.service, start.hlc_upper_bound.ms()),
      rebuild_(start.has_corruption),
      clock_check_(start.hlc_upper_bound.ms(), start.service == ServiceLevel::kNormal),
      config_log_(node_, start.history.current.boot, start.votes),
      handshakes_(options, start.peer_processes),
      outsiders_(start.displaced_by, start.superseded_cluster),
      join_(node_),
      bootstrap_(node_, start.bootstrap),
      maintenance_(node_) {
  node_.set_displaced(outsiders_.is_displaced());
  node_.set_epoch_in_use(start.configuration->epoch);
}

Context Membership::context(Turn& turn) {
  return {turn.env,     turn.outbox, node_,       clone_detector_, rebuild_, liveness_,
          clock_check_, config_log_, handshakes_, outsiders_,      join_,    bootstrap_};
}

// ---- Time

void Membership::announce_start(Turn& turn) {
  Context ctx = context(turn);
  clock_check_.start(ctx.now_us());
  handshakes_.check_for_pause(ctx);
  send_heartbeats(ctx);
}

void Membership::tick(Turn& turn) {
  Context ctx = context(turn);
  handshakes_.check_for_pause(ctx);
  join_.tick(ctx);
  bootstrap_.tick(ctx);
  liveness_.update_own_health(handshakes_.offline_members(ctx), ctx);
  if (!node_.has_cluster()) return;
  maintenance_.log_removal(ctx);
  maintenance_.tick_rebuild(ctx);
  outsiders_.tick(ctx);
  send_heartbeats(ctx);
  if (!join_.attempt()) handshakes_.run_clone_check(ctx);
  liveness_.publish_suspects(ctx);
  if (!is_waiting_to_serve(ctx.service())) clock_check_.update(ctx);
  config_log_.tick(ctx);
  commands_.run_guards(ctx);
  commands_.run_unchecked(ctx);
  commands_.run_flushes(ctx);
  commands_.forced_recovery().tick(maintenance_.shard_reports(), ctx);
  maintenance_.tick(ctx);
  config_log_.make_progress(ctx);
}

void Membership::send_heartbeats(Context& ctx) {
  if (!liveness_.try_begin_heartbeat_round(ctx)) return;
  if (!node_.is_member() && !config_log_.queue().has_pending_leaves() && !rebuild_.is_leaving())
    return;
  // A heartbeat from a node without vnodes would make other members wait for it to accept their
  // processes.
  if (!has_no_vnodes(ctx.service())) liveness_.send_heartbeats(ctx);
  handshakes_.probe_missing_members(ctx);
}

// ---- Messages from this node

void Membership::step(BucketChange change, Turn& turn) {
  Context ctx = context(turn);
  commands_.receive(std::move(change), ctx);
}

void Membership::step(ClusterChange change, Turn& turn) {
  Context ctx = context(turn);
  const Requester requester{Requester::Kind::kOperator, change.request};
  if (change.kind == ClusterChange::Kind::kStop) return maintenance_.begin_stop(requester, ctx);
  if (change.kind == ClusterChange::Kind::kResume) return maintenance_.cancel_stop(requester, ctx);
  commands_.receive(std::move(change), ctx);
}

// The shards learn of a crashed peer at once, because requests to it would have an unknown outcome.
void Membership::step(LinkChanged link, Turn& turn) {
  Context ctx = context(turn);
  handshakes_.record_link(std::move(link));
  if (!node_.has_cluster() || liveness_.detector().started_us() == 0) return;
  handshakes_.check_for_pause(ctx);
  liveness_.update_own_health(handshakes_.offline_members(ctx), ctx);
  liveness_.publish_suspects(ctx);
}

void Membership::step(ConfigurationInUse in_use, Turn& turn) {
  Context ctx = context(turn);
  config_log_.on_shard_epoch(in_use, ctx);
  const uint64_t epoch = config_log_.queue().min_shard_epoch();
  if (epoch == node_.epoch_in_use()) return;
  node_.set_epoch_in_use(epoch);
  // Other members may be waiting for this epoch, to complete a handover or a flush (H5, H9).
  if (!ctx.config().has_database()) return;
  liveness_.schedule_heartbeats_now();
  send_heartbeats(ctx);
  config_log_.make_progress(ctx);
}

void Membership::step(ShardReport report, Turn& turn) {
  Context ctx = context(turn);
  join_.receive_shard_report(report, ctx);
  maintenance_.receive_shard_report(std::move(report));
  if (ctx.service() == ServiceLevel::kNormal && !join_.attempt()) record_lags(ctx);
}

void Membership::record_lags(Context& ctx) {
  std::map<NodeNumber, uint64_t> lags_ms;
  for (const ShardReport& report : maintenance_.shard_reports()) {
    if (report.epoch == 0) return;  // the shard has not reported yet
    for (const auto& [node, lag_ms] : report.lags_ms)
      lags_ms[node] = std::max(lags_ms[node], lag_ms);
  }
  handshakes_.record_lags(lags_ms, ctx);
  liveness_.set_lags(std::move(lags_ms));
}

// ---- Messages from other nodes

void Membership::step(const IncomingMessage& incoming, Turn& turn) {
  Context ctx = context(turn);
  const pb::PeerMessage& message = incoming.message;
  const pb::ClusterMessage& body = message.cluster_message();
  const NodeNumber from = message.from_node();

  // Messages between nodes that need not be members.
  if (join_.attempt() || !node_.has_cluster()) clock_check_.record_before_joining(message, ctx);
  if (body.has_join()) return receive_join_request(body.join(), ctx);
  if (body.has_join_reply()) return join_.receive_reply(body.join_reply(), ctx);
  if (is_bootstrap_message(body)) return bootstrap_.receive(body, ctx);
  if (!node_.has_cluster() || from == 0) return;

  // Messages from nodes whose identity is in question.
  if (body.has_force_request())
    return commands_.forced_recovery().receive(from, body.force_request(),
                                               maintenance_.shard_reports(), ctx);
  if (body.has_force_report())
    return commands_.forced_recovery().receive(from, body.force_report(), ctx);
  if (body.has_force_notice()) return outsiders_.receive_notice(from, body.force_notice(), ctx);
  if (message.cluster() != ctx.config().cluster_hash())
    return outsiders_.receive_foreign(message, incoming.addressing.to, ctx);
  if (body.has_handshake()) return receive_handshake(message, ctx);
  if (is_from_outsider(message, ctx.config())) return outsiders_.receive(message, ctx);
  if (from == ctx.self()) return;
  if (const NodeNumber rejected = body.config_update().rejected_node(); rejected != 0) {
    if (rejected == ctx.self()) outsiders_.receive_rejection(from, ctx);
    return;
  }

  // Messages from members. Those of a process that is not accepted are ignored, because a majority
  // of clones chooses configurations of its own. Only a configuration is valid even if it was meant
  // for a previous member at this address.
  record_message(incoming.addressing, from, message.epoch(), turn);
  if (body.has_config_update() && (handshakes_.accepts(from, incoming.addressing.start_id) ||
                                   is_removal_of(ctx.self(), body.config_update())))
    config_log_.receive_update(from, message.epoch(), body.config_update(), ctx);
  if (!handshakes_.is_verified(from, incoming.addressing, node_)) return;
  if (body.has_heartbeat()) {
    handshakes_.record_heartbeat(from, body.heartbeat(), ctx);
    liveness_.receive_heartbeat(from, body.heartbeat(), ctx);
    commands_.run_flushes(ctx);
  } else if (body.has_moves()) {
    maintenance_.receive_move_report(from, body.moves(), ctx);
  } else {
    config_log_.receive_paxos(from, body, ctx);
  }
  config_log_.make_progress(ctx);
}

void Membership::receive_handshake(const pb::PeerMessage& message, Context& ctx) {
  const pb::Handshake& handshake = message.cluster_message().handshake();
  // A probe may reach the process that sent it.
  if (handshake.heartbeat().start_id() == clone_detector_.history().current.id) return;
  handshakes_.check_for_pause(ctx);
  // Treating a response that matches no nonce as a new request would make two nodes respond to each
  // other indefinitely.
  if (handshake.step() > 1 &&
      !handshakes_.is_valid_echo(handshake.address(), handshake.echo_nonce(), ctx))
    return;
  if (is_from_outsider(message, ctx.config())) {
    outsiders_.record_handshake(message, ctx);
    handshakes_.receive_from_outsider(message, ctx);
  } else if (message.from_node() == ctx.self()) {
    return handshakes_.receive_from_duplicate(handshake, ctx);
  } else {
    handshakes_.receive_from_member(message, ctx);
  }
  if (!is_waiting_to_serve(ctx.service()) && !clock_check_.is_confirmed()) clock_check_.update(ctx);
  if (!join_.attempt()) handshakes_.run_clone_check(ctx);
}

// A sender that addresses a previous member at this address does not know where this node is. It is
// treated as missing, which triggers a handshake.
void Membership::record_message(const Addressing& addressing, NodeNumber from, uint64_t epoch,
                                Turn& turn) {
  if (!node_.has_cluster() || from == node_.number() || !node_.configuration()->member(from))
    return;
  Context ctx = context(turn);
  liveness_.record_message(from, epoch, handshakes_.is_verified(from, addressing, node_), ctx);
}

ReceiverState Membership::state_for(const IncomingMessage& incoming) const {
  const pb::PeerMessage& message = incoming.message;
  const pb::ClusterMessage& body = message.cluster_message();
  if (body.has_join() || body.has_join_reply() || is_bootstrap_message(body))
    return receiver_state();
  const NodeNumber from = message.from_node();
  const Configuration& current = *node_.configuration();
  if (!node_.has_cluster()) return ReceiverState::kNoCluster;
  if (from != 0 && (body.has_force_request() || body.has_force_report() || body.has_force_notice()))
    return receiver_state();
  if (message.cluster() != current.cluster_hash()) return ReceiverState::kWrongCluster;
  if (from == 0) return ReceiverState::kFromSelf;
  if (body.has_handshake()) return receiver_state();
  if (from == node_.number()) return ReceiverState::kFromSelf;
  if (!current.member(from)) return ReceiverState::kUnknownSender;
  if (incoming.addressing.to != node_.number()) return ReceiverState::kWrongMember;
  return handshakes_.is_verified(from, incoming.addressing, node_)
             ? receiver_state()
             : ReceiverState::kUnacceptedSender;
}

ReceiverState Membership::receiver_state() const {
  if (node_.is_installing() && (!node_.has_cluster() || join_.is_joining()))
    return ReceiverState::kStoring;
  if (!node_.has_cluster())
    return join_.attempt() ? ReceiverState::kRequestingJoin : ReceiverState::kBootstrapping;
  if (join_.is_joining()) {
    return join_.attempt()->is_rejoin() ? ReceiverState::kRejoining
                                        : ReceiverState::kSwitchingCluster;
  }
  switch (node_.member()->status) {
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

// ---- Commits

void Membership::step(const DiskEvent& event, Turn& turn) {
  VORDB_ASSERT(event.kind == DiskEvent::Kind::kCommitted, "the membership actor starts no reads");
  Context ctx = context(turn);
  const WriteKind kind = node_.finish_write(event.op);
  switch (kind) {
    case WriteKind::kInstall:
      node_.finish_install();
      outsiders_.update_displacement(ctx);
      config_log_.on_installed(ctx);
      break;
    case WriteKind::kAdmission:
      config_log_.abort_all(ctx);
      commands_.abort_all(ctx);
      join_.on_admitted(node_);
      bootstrap_ = {};
      rebuild_ = RebuildController(false);
      become_member(node_.installing_configuration().cluster_id != ctx.config().cluster_id, ctx);
      break;
    case WriteKind::kBootstrapRecord:
      bootstrap_.on_record_durable(ctx);
      break;
    case WriteKind::kBootstrapEntry:
      bootstrap_.on_entry_durable();
      join_ = {};
      become_member(false, ctx);
      break;
    case WriteKind::kServing:
      begin_serving(ctx);
      break;
    case WriteKind::kOther:
    case WriteKind::kVotes:
    case WriteKind::kProcessHistory:
      break;
  }
  handshakes_.on_durable(event.op, ctx);
  config_log_.on_durable(event.op, kind, ctx);
}

// Other members must learn that this process is serving before they rely on its writes, so that
// they can recognize an earlier clone of the disk as stale.
void Membership::begin_serving(Context& ctx) {
  if (!is_waiting_to_serve(ctx.service())) return;
  clock_check_.update(ctx);
  ctx.set_service(ServiceLevel::kNormal);
  liveness_.schedule_heartbeats_now();
  send_heartbeats(ctx);
}

// Assumes a new member number, once it is durable together with its configuration.
void Membership::become_member(bool defers_to_peer_clocks, Context& ctx) {
  node_.finish_install();
  clone_detector_ = CloneDetector(clone_detector_.history(), ServiceLevel::kNormal, 0);
  liveness_.reset(ctx.now_us());
  clock_check_.reset(defers_to_peer_clocks, ctx);
  config_log_.reset(ctx);
  handshakes_.reset(ctx.options());
  outsiders_ = {};
  node_.set_displaced(false);
  maintenance_.reset(ctx.self());

  clock_check_.update(ctx);
  ctx.notify_shards(NodeRejoined{node_.configuration(), ctx.self()});
  ctx.notify_shards(PeerHealth{});
  ctx.set_service(ServiceLevel::kNormal);
}

void Membership::check() const {
  node_.check();
  rebuild_.check();
  liveness_.detector().check();
  config_log_.check(node_);
  outsiders_.check(node_);
  if (join_.attempt()) join_.attempt()->check();
  maintenance_.check();
  commands_.check(node_);
  VORDB_ASSERT(node_.has_cluster() != bootstrap_.protocol().has_value(),
               "a node must be able to bootstrap if and only if it is not in a cluster (C28)");
  const ProcessHistory& history = clone_detector_.history();
  VORDB_ASSERT(!node_.has_cluster() || !clone_detector_.is_serving() ||
                   history.last_serving.id == history.current.id,
               "a serving node has not recorded this process as the last to serve");
}

}  // namespace vordb::cluster

// The dispatch layer of a shard: it counts each event and passes it to the responsible actor.
// Messages between actors go through one FIFO queue.
#include "core/shard/shard.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/tick.h"
#include "core/env/shard_fault_points.h"
#include "core/env/shard_knobs.h"
#include "core/shard/corrected_clock.h"
#include "core/shard/cut_off.h"
#include "core/shard/home_report.h"
#include "core/shard/muted_network.h"
#include "core/shard/shard_impl.h"
#include "core/storage/codec.h"
#include "core/vnode/common/replies.h"
#include "core/wire/peer_check.h"
#include "core/wire/peer_codec.h"
#include "core/wire/peer_wire.h"
#include "proto/peer.pb.h"

namespace vordb {

namespace {

// Telemetry tags for driver events. The tags for messages between actors start at kTagMessages.
enum Tag : uint8_t { kTagRequest, kTagCommitted, kTagRead, kTagPeer, kTagTick, kTagMessages };

// Peers send data at their own pace, so a disk that falls behind must drop it to bound the node's
// memory. Anti-entropy resends it. A burst that the disk absorbs quickly has a higher limit.
bool pauses_replication(const DiskBacklog& backlog) {
  constexpr uint64_t kBurstUs = 500'000;
  constexpr uint64_t kMaxBurstBytes = 256 << 20;
  constexpr uint64_t kMaxSustainedBytes = 16 << 20;
  return backlog.is_stalled() ||
         backlog.bytes >= (backlog.age_us < kBurstUs ? kMaxBurstBytes : kMaxSustainedBytes);
}

}  // namespace

uint64_t Shard::Impl::cluster_time_ms(uint64_t wall_ms) const {
  if (clock.cluster_offset_ms) return last_tick_us / 1000 + uint64_t(*clock.cluster_offset_ms);
  return wall_ms;
}

std::map<NodeNumber, uint64_t> Shard::Impl::remote_lags_ms(uint64_t wall_ms) const {
  if (site.is_only_site) return {};
  uint64_t now_ms = cluster_time_ms(wall_ms);
  // Without peers that outvote a wrong clock, this bound remains.
  now_ms = std::max(now_ms, start_state.hlc_upper_bound.ms() + ticks * kTickMs);
  return vnodes.remote_lags_ms(start_state, *configuration, {now_ms, last_tick_us},
                               options->sync_interval_ms);
}

// The context of one call from the driver: the shard's state and the Env for that call.
// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): the class is final
struct Shard::Call final : LocalVnodes {
  Call(Impl& shard, Env& call_env) : s(shard), env(call_env) {}

  Impl& s;
  Env& env;
  std::optional<MutedEnv> muted;
  std::optional<CorrectedEnv> corrected;

  // The Env for actors that have an HLC. The wall clock is checked at every use, since a single
  // wrong reading would spread to all replicas (C33).
  Env& checked_env() {
    if (!s.clock.cluster_offset_ms) return env;
    const Instant now = env.clock.now();
    const int64_t error_ms = cluster::clock_offset_ms(now) - *s.clock.cluster_offset_ms;
    if (uint64_t(std::abs(error_ms)) <= s.options->max_clock_drift_ms) return env;
    return corrected.emplace(env, now.wall_ms - uint64_t(error_ms)).env;
  }
  // Until the wall clock has been compared with a peer's, vnodes get a wall time of 0, so that
  // their HLCs continue from the stored upper bound.
  Env& vnode_env() {
    const bool held = is_waiting_to_serve(s.service);
    Env& timed = held || s.clock.awaits_peer_clock ? corrected.emplace(env, 0).env : checked_env();
    return held || s.clock.awaits_hlc_confirmation ? muted.emplace(timed).env : timed;
  }

  // ---- actors
  coordinator::Turn coordinator_turn() {
    return {checked_env(),          *s.configuration, *s.options,   s.cache,          s.outbox,
            s.start_state.node,     s.peer_health,    s.service,    s.clock.is_ahead, *this,
            s.backlog.is_stalled(), s.site,           &s.endpoints, s.pause};
  }
  cluster::Turn membership_turn() { return {env, s.outbox}; }
  vnode::Turn vnode_turn() {
    return {vnode_env(),
            *s.configuration,
            *s.options,
            s.cache,
            s.index,
            s.outbox,
            s.vnodes.unflushed_vnodes,
            s.vnodes.hlc_upper_bound,
            s.vnodes.journal,
            s.vnodes.active_fetches,
            s.vnodes.metrics,
            s.vnodes.background_limits,
            s.clock.is_ahead,
            s.backlog.is_stalled(),
            s.peer_health.blocked_nodes,
            s.peer_health.suspected_nodes,
            s.peer_health.offline_nodes,
            s.is_stopping,
            s.pause,
            s.peer_health.round_trips,
            s.peer_health.clock_offsets};
  }

  void update_peers() {
    const Configuration& configuration = *s.configuration;
    PeerDirectory peers;
    peers.cluster = configuration.epoch == 0 ? 0 : configuration.cluster_hash();
    peers.epoch = configuration.epoch;
    peers.self = s.start_state.node;
    peers.incarnation = s.start_state.incarnation;
    peers.start_id = s.start_state.history.current.id;
    for (const auto& [node, found] : s.endpoints) peers.addresses[node] = found.address;
    for (const Member& member : configuration.members)
      peers.addresses.try_emplace(member.node, member.address);
    // If another member is listed at this node's address, that address is stale.
    std::erase_if(peers.addresses, [&](const auto& peer) {
      return peer.second == s.options->address && peer.first != s.start_state.node;
    });
    for (const Member& member : configuration.members) {
      if (member.site != s.options->site ||
          round_trip_us(s.peer_health.round_trips, member.node) != 0)
        peers.distant_nodes.push_back(member.node);
    }
    env.network.set_peers(peers);
  }

  void apply_configuration(std::shared_ptr<const Configuration> configuration) {
    s.configuration = std::move(configuration);
    s.site = LocalSite::of(*s.configuration, s.start_state.node);
    s.is_cut_off =
        vordb::is_cut_off(*s.configuration, s.start_state.node, *s.options, s.peer_health);
    s.last_config_tick = s.ticks;
    update_peers();
    vnode::Turn turn = vnode_turn();
    s.vnodes.configuration_changed(turn);
    coordinator::Turn coordinator = coordinator_turn();
    s.coordinator.edit().configuration_changed(coordinator);
  }

  // ---- dispatch
  void drain() {
    if (s.is_dispatching) return;
    s.is_dispatching = true;
    for (;;) {
      if (s.next_outbox_index < s.outbox.size()) {
        Envelope envelope = std::move(s.outbox[s.next_outbox_index++]);
        deliver(envelope.to, std::move(envelope.message), envelope.node);
      } else if (s.coordinator->has_ready()) {
        coordinator::Turn turn = coordinator_turn();
        s.coordinator.edit().run_ready(turn);
      } else if (s.next_request == s.requests.size()) {
        break;
      } else {
        ClientRequest request = std::move(s.requests[s.next_request++]);
        accept(std::move(request));
      }
    }
    s.outbox.clear();
    s.requests.clear();
    s.next_outbox_index = s.next_request = 0;
    s.is_dispatching = false;
  }

  void submit(ClientRequest&& request) {
    if (s.is_dispatching) {
      // A reentrant call, made while a reply is being delivered: queue the request.
      s.requests.push_back(std::move(request));
      return;
    }
    s.is_dispatching = true;
    accept(std::move(request));
    s.is_dispatching = false;
    drain();
  }

  void accept(ClientRequest&& request) {
    if (s.service == ServiceLevel::kStarting)
      return s.queued_requests.push_back(std::move(request));
    env.telemetry.record_received(ActorKind::kCoordinator, kTagRequest);
    coordinator::Turn turn = coordinator_turn();
    s.coordinator.edit().submit(std::move(request), turn);
  }

  void send_remote(const ActorId& to, const Message& message, NodeNumber node) {
    pb::PeerMessage out;
    if (s.clock.awaits_hlc_confirmation || !to_peer(message, to, &out)) return;
    if (is_waiting_to_serve(s.service) && !out.has_cluster_message()) return;
    out.set_from_node(s.start_state.node);
    out.set_cluster(s.configuration->cluster_hash());
    out.set_epoch(s.configuration->epoch);
    env.telemetry.record_sent(to.kind, uint8_t(kTagMessages + message.index()));
    convert_to_form(wire_form(*s.configuration, node), &out);
    env.network.send(node, out);
  }

  void deliver(ActorId to, Message&& message, NodeNumber node) {
    const uint16_t shard = to.kind == ActorKind::kVnode        ? s.shard_of(to.placement)
                           : to.kind == ActorKind::kMembership ? 0
                                                               : to.shard;
    const bool is_remote = node != 0 && node != s.start_state.node;
    KeyMutation* mutation = std::get_if<KeyMutation>(&message);
    const bool via_key_shard = mutation && mutation->uses_node_context;
    if (via_key_shard && shard == s.index)
      s.node_context.attach(*mutation, s.vnodes.peek(to.placement), is_remote);
    if (is_remote && (!via_key_shard || shard == s.index)) return send_remote(to, message, node);
    if (shard >= s.options->shards) return;  // a peer's request named an invalid reply shard
    if (shard != s.index) {
      env.telemetry.record_sent(to.kind, uint8_t(kTagMessages + message.index()));
      to.shard = shard;
      env.network.send_local({to, std::move(message), node});
      return;
    }
    // Another shard has learned first that the node serves. The vnode's clock is still held.
    if ((s.service == ServiceLevel::kStarting || s.service == ServiceLevel::kUnconfirmed) &&
        (mutation || std::holds_alternative<KeyRead>(message) ||
         std::holds_alternative<KeyList>(message)))
      return s.queued_messages.push_back({to, std::move(message), node});
    env.telemetry.record_received(to.kind, uint8_t(kTagMessages + message.index()));
    std::visit([&](auto& body) { handle(to, std::move(body)); }, message);
  }

  void handle(ActorId to, KeyMutation&& m) { step_vnode(to.placement, std::move(m)); }
  void handle(ActorId to, KeyRead&& m) { step_vnode(to.placement, std::move(m)); }
  void handle(ActorId to, KeyList&& m) { step_vnode(to.placement, std::move(m)); }
  void handle(ActorId to, KeyPush&& m) { step_vnode(to.placement, std::move(m)); }
  void handle(ActorId to, const HomeProbe& m) {
    // Before that epoch, this node may still be a home. A node without vnodes has lost its writes.
    if (s.configuration->epoch >= m.home_epoch && !has_no_vnodes(s.service))
      step_vnode(to.placement, m);
  }
  void handle(ActorId to, HomeStatus&& m) {
    vnode::Turn turn = vnode_turn();
    if (vnode::Vnode* vnode = s.vnodes.find(to.placement)) vnode->step(std::move(m), turn);
  }
  void handle(ActorId, KeyMutationReply&& m) { step_coordinator(std::move(m)); }
  void handle(ActorId, KeyReadReply&& m) { step_coordinator(std::move(m)); }
  void handle(ActorId, KeyListReply&& m) { step_coordinator(std::move(m)); }
  void handle(ActorId, const KeyAck& m) { step_coordinator(m); }
  void handle(ActorId, const KeyWake& m) { step_coordinator(m); }
  void handle(ActorId to, Observation&& m) {
    if (to.kind == ActorKind::kCoordinator) return step_coordinator(m);
    s.node_context.add(m);
    const ActorId coordinator{ActorKind::kCoordinator, m.shard, {}};
    s.outbox.push_back(Envelope{coordinator, std::move(m)});
  }
  void handle(ActorId, Broadcast&& m) { step_coordinator(std::move(m)); }
  void handle(ActorId, BroadcastReply&& m) { step_coordinator(std::move(m)); }
  void handle(ActorId, BucketChangeReply&& m) { step_coordinator(std::move(m)); }
  void handle(ActorId, BucketChange&& m) { step_membership(std::move(m)); }
  void handle(ActorId, const ConfigurationInUse& m) { step_membership(m); }
  void handle(ActorId, ShardReport&& m) { step_membership(std::move(m)); }
  void handle(ActorId, LinkChanged&& m) { step_membership(std::move(m)); }
  void handle(ActorId, const NodeStopping& m) {
    s.is_stopping = m.is_stopping;
    send_report();
  }
  void handle(ActorId, const ScrubCommand& m) {
    vnode::Turn turn = vnode_turn();
    s.vnodes.announce_all(turn);
    s.vnodes.scrub_all(m.trusted_node, turn);
  }
  void handle(ActorId, PeerHealth&& m) {
    const PeerHealth before = std::exchange(s.peer_health, std::move(m));
    s.is_cut_off =
        vordb::is_cut_off(*s.configuration, s.start_state.node, *s.options, s.peer_health);
    if (before.round_trips != s.peer_health.round_trips) update_peers();
    vnode::Turn turn = vnode_turn();
    for (const Member& member : s.configuration->members) {
      if (!before.is_available(member.node) && s.peer_health.is_available(member.node))
        s.vnodes.repeat_home_barriers(member.node, turn);
    }
  }
  void handle(ActorId, MemberEndpoints&& m) {
    s.endpoints = std::move(m.members);
    update_peers();
    coordinator::Turn turn = coordinator_turn();
    if (s.index == 0) s.coordinator.edit().endpoints_changed(turn);
  }
  void handle(ActorId, ClockStatus&& m) { s.clock = m; }
  void handle(ActorId, ServiceLevelChanged&& m) {
    const bool was_waiting = is_waiting_to_serve(std::exchange(s.service, m.service));
    // No probe has been sent yet, so the time for the barriers starts now.
    if (was_waiting && !is_waiting_to_serve(s.service)) {
      vnode::Turn turn = vnode_turn();
      s.vnodes.repeat_home_barriers(std::nullopt, turn);
    }
    std::move(s.queued_requests.begin(), s.queued_requests.end(), std::back_inserter(s.requests));
    s.queued_requests.clear();
    std::ranges::move(std::exchange(s.queued_messages, {}), std::back_inserter(s.outbox));
    if (!has_no_vnodes(s.service)) return;
    s.cache.clear();
    s.vnodes.reset({});
  }
  void handle(ActorId, ConfigurationChosen&& m) {
    VORDB_SLOW_ASSERT(m.configuration->epoch >= s.configuration->epoch ||
                          m.configuration->cluster_id != s.configuration->cluster_id,
                      "a shard's configuration must not go back (C6)");
    apply_configuration(std::move(m.configuration));
    send_to_membership(ConfigurationInUse{s.index, s.configuration->epoch});
  }
  // The node has rejoined as a new member with an empty store: discard all state of the old
  // identity.
  void handle(ActorId, NodeRejoined&& m) {
    s.cache.clear();
    s.endpoints.clear();
    s.coordinator.edit().reset_clock();  // its HLC may never have been confirmed (C35)
    s.node_context = {};
    s.start_state.node = m.node;
    s.start_state.incarnation = m.configuration->member(m.node)->admission_epoch;
    s.vnodes.reset(s.start_state);
    apply_configuration(std::move(m.configuration));
    send_to_membership(ConfigurationInUse{s.index, s.configuration->epoch});
  }

  void send_to_membership(Message message) {
    s.outbox.push_back(Envelope{ActorId{ActorKind::kMembership, 0, {}}, std::move(message)});
  }

  std::optional<CachedKey> find_cached(const CachedRead& read) override {
    vnode::Vnode* vnode = s.vnodes.find(read.placement);
    if (!vnode) return std::nullopt;
    vnode::Turn turn = vnode_turn();
    return vnode->find_cached(read, turn);
  }

  template <typename M>
  void step_vnode(PlacementId id, M&& message) {
    s.clock.awaits_peer_clock = false;  // a request needs the time, and there is no better clock
    vnode::Turn turn = vnode_turn();
    if (vnode::Vnode* vnode = s.vnodes.find_or_create(id, turn)) {
      vnode->step(std::forward<M>(message), turn);
    } else {
      vnode::reject_without_vnode(message, s.start_state.node, s.outbox);
    }
  }
  template <typename M>
  void step_coordinator(M&& message) {
    coordinator::Turn turn = coordinator_turn();
    s.coordinator.edit().step(std::forward<M>(message), turn);
  }
  template <typename M>
  void step_membership(M&& message) {
    VORDB_ASSERT(s.membership.has_value(), "the membership actor exists only on shard 0");
    cluster::Turn turn = membership_turn();
    s.membership->edit().step(std::forward<M>(message), turn);
    (*s.membership)->check();
    s.has_membership_write = true;
  }

  void handle_peer_message(const Addressing& addressing, const pb::PeerMessage& message) {
    const ActorKind actor = peer_target(message);
    env.telemetry.record_received(actor, kTagPeer);
    if (const absl::Status status = check_peer_message(message); !status.ok()) {
      return reject_invalid(status);
    }
    if (actor == ActorKind::kMembership) {
      if (s.membership) step_membership(cluster::IncomingMessage{addressing, message});
      return;
    }
    const NodeNumber from = message.from_node();
    if (s.membership && from != 0 && message.cluster() == s.configuration->cluster_hash()) {
      cluster::Turn turn = membership_turn();
      s.membership->edit().record_message(addressing, from, message.epoch(), turn);
    }
    if (is_waiting_to_serve(s.service)) return;
    if (const auto reason = s.rejection_reason(addressing, message))
      return reject_sender(from, *reason);
    if (pauses_replication(s.backlog) && (message.has_digest() || is_between_vnodes(message)))
      return;
    if (message.has_digest()) {
      vnode::Turn turn = vnode_turn();
      return s.vnodes.on_digest(message, turn);
    }
    const PlacementId id{uint8_t(message.replication_n()), uint16_t(message.partition())};
    if (actor == ActorKind::kVnode && !s.is_local(id)) return;
    if (is_between_vnodes(message)) {
      if (vnode::Vnode* vnode = s.vnodes.find(id)) {
        vnode::Turn turn = vnode_turn();
        vnode->step(message, turn);
      }
    } else if (absl::StatusOr<Envelope> envelope = from_peer(message); envelope.ok()) {
      envelope->to.shard = s.index;
      s.outbox.push_back(*std::move(envelope));
    } else {
      reject_invalid(envelope.status());
    }
  }

  // Rejected peers are logged with exponential back-off.
  void reject_sender(NodeNumber from, ReceiverState reason) {
    const uint64_t count = ++s.rejected_messages[reason];
    if (reason == ReceiverState::kNoCluster || (count & (count - 1)) != 0) return;
    env.telemetry.log(LogLevel::kWarning, "rejected a message from node " + std::to_string(from) +
                                              ": " + to_string(reason) +
                                              "; total for this reason: " + std::to_string(count));
  }

  void reject_invalid(const absl::Status& reason) {
    const std::string rule(reason.message());
    env.telemetry.record_violation(rule);
    env.telemetry.log(LogLevel::kWarning, "rejected an invalid peer message: " + rule);
  }

  // Reports the state of this shard's vnodes to the membership actor, periodically and on changes.
  void send_report() {
    ShardReport out;
    out.shard = s.index;
    out.epoch = s.configuration->epoch;
    out.shards = s.options->shards;
    const bool quiescent = s.coordinator->unfinished_requests() == 0 && s.vnodes.is_idle();
    const bool rejects_writes =
        s.service == ServiceLevel::kReadOnly || s.service == ServiceLevel::kDisplaced;
    out.is_paused = has_no_vnodes(s.service) || (rejects_writes && quiescent);
    out.has_corruption = env.disk.has_corruption();
    s.vnodes.add_to(out, *s.configuration);
    out.lags_ms = s.remote_lags_ms(env.clock.wall_ms());
    add_homes(s.vnodes, vnode_turn(), s.peer_health, out);
    out.has_passed_barrier &= !has_no_vnodes(s.service) && out.written_databases.empty();
    if (env.buggify(ShardFaultPoint::kDelayShardReport)) return;
    const bool due = s.ticks >= s.last_report_tick + env.knobs.shard.report_ticks ||
                     env.buggify(ShardFaultPoint::kRepeatShardReport);
    if (!due && out == s.last_report) return;
    s.last_report_tick = s.ticks;
    s.last_report = out;
    send_to_membership(std::move(out));
  }
};

Shard::Shard(uint16_t index, NodeOptions options)
    : impl_(std::make_unique<Impl>(index, std::move(options))) {
  const NodeOptions& opts = *impl_->options;
  VORDB_ASSERT(index < opts.shards, "shard index out of range");
  VORDB_ASSERT(opts.sync_interval_ms > 0 && opts.ttl_sweep_interval_ms > 0,
               "sync and TTL sweep intervals must be positive");
}

Shard::~Shard() = default;
Shard::Shard(Shard&&) noexcept = default;
Shard& Shard::operator=(Shard&&) noexcept = default;

Shard::Shard(const Shard& other) : impl_(std::make_unique<Impl>(*other.impl_)) {
  VORDB_ASSERT(!impl_->is_dispatching, "shard copied during a call");
}

Shard& Shard::operator=(const Shard& other) { return *this = Shard(other); }

absl::Status Shard::start(Env& env) {
  Impl& s = *impl_;
  absl::StatusOr<StartupState> started = start_node(s.index, *s.options, env);
  if (!started.ok()) return started.status();
  s.start_state = *std::move(started);
  s.options.edit().column_families = s.start_state.column_families;
  s.configuration = s.start_state.configuration;
  s.site = LocalSite::of(*s.configuration, s.start_state.node);
  s.endpoints = s.start_state.peer_processes.endpoints();
  s.coordinator =
      Cow(coordinator::Coordinator(s.index, env.random.next(), s.start_state.history.current.id));
  Call(s, env).update_peers();
  if (s.index == 0) {
    s.membership.emplace(cluster::Membership(s.start_state, *s.options));
    cluster::Turn startup_turn{env, s.outbox};
    s.membership->edit().announce_start(startup_turn);
  }
  s.service = s.start_state.shard_service();
  if (has_no_vnodes(s.service)) return absl::OkStatus();
  s.vnodes.reset(s.start_state);
  Call call(s, env);
  vnode::Turn turn = call.vnode_turn();
  absl::Status recovered = s.vnodes.recover(s.start_state.hlc_upper_bound, turn);
  if (!recovered.ok()) return recovered;
  end_turn(env);
  return absl::OkStatus();
}

void Shard::submit(ClientRequest&& request, Env& env) {
  Call(*impl_, env).submit(std::move(request));
}

void Shard::on_message(Envelope&& envelope, Env& env) {
  impl_->outbox.push_back(std::move(envelope));
  Call(*impl_, env).drain();
}

void Shard::on_peer_message(const Addressing& addressing, const pb::PeerMessage& message,
                            Env& env) {
  Call call(*impl_, env);
  call.handle_peer_message(addressing, message);
  call.drain();
}

void Shard::change_cluster(const ClusterChange& change, Env& env) {
  Call call(*impl_, env);
  call.step_membership(change);
  call.drain();
}

void Shard::on_disk(DiskEvent event, Env& env) {
  Impl& s = *impl_;
  Call call(s, env);
  const bool committed = event.kind == DiskEvent::Kind::kCommitted;
  env.telemetry.record_received(event.actor.kind, committed ? kTagCommitted : kTagRead);
  if (committed) ++s.commits;
  switch (event.actor.kind) {
    case ActorKind::kVnode:
      // If the vnode no longer exists, the event belongs to an earlier identity of the node.
      if (vnode::Vnode* vnode = s.vnodes.find(event.actor.placement)) {
        vnode::Turn turn = call.vnode_turn();
        vnode->step(std::move(event), turn);
      }
      break;
    case ActorKind::kMembership:
      call.step_membership(event);
      break;
    case ActorKind::kCoordinator:
      VORDB_ASSERT(false, "disk event for a coordinator, which never uses the disk");
  }
  call.drain();
}

void Shard::tick(Env& env) {
  Impl& s = *impl_;
  Call call(s, env);
  env.telemetry.record_received(ActorKind::kCoordinator, kTagTick);
  s.backlog = env.disk.backlog();
  s.last_tick_us = env.clock.monotonic_us();
  if (s.pause.record_tick(s.last_tick_us, s.options->pause_us())) {
    vnode::Turn vnodes = call.vnode_turn();
    s.vnodes.repeat_home_barriers(std::nullopt, vnodes);
  }
  coordinator::Turn turn = call.coordinator_turn();
  s.coordinator.edit().tick(turn);
  if (s.membership) {
    cluster::Turn membership = call.membership_turn();
    s.membership->edit().tick(membership);
    (*s.membership)->check();
    s.has_membership_write = true;
  }
  if (++s.ticks % env.knobs.shard.report_check_ticks == 0 || s.is_stopping) call.send_report();
  // While the node is held, its disk may be a clone, from which nothing may be deleted. Paused
  // vnodes send no announcements, so their peers send no repairs that would be dropped.
  if (!is_waiting_to_serve(s.service) && !pauses_replication(s.backlog)) {
    vnode::Turn vnodes = call.vnode_turn();
    s.vnodes.tick(vnodes);
    if (s.ticks % (1000 / kTickMs) == 0 && s.vnodes.is_converged(*s.configuration))
      s.last_converged_ms = s.cluster_time_ms(env.clock.wall_ms());
  }
  call.drain();
}

void Shard::end_turn(Env& env) {
  Impl& s = *impl_;
  Call call(s, env);
  if (s.coordinator->has_completed_reads()) {
    s.coordinator.edit().release_completed_reads();
    call.drain();
  }
  vnode::Turn turn = call.vnode_turn();
  s.vnodes.flush(turn);
  s.has_membership_write = false;
  env.disk.end_turn();
  call.drain();
}

// The const methods of Shard: stats, state diffs and receiver states.

std::optional<ReceiverState> Shard::Impl::rejection_reason(const Addressing& addressing,
                                                           const pb::PeerMessage& message) const {
  const NodeNumber from = message.from_node();
  if (configuration->epoch == 0) return ReceiverState::kNoCluster;
  if (message.cluster() != configuration->cluster_hash()) return ReceiverState::kWrongCluster;
  if (addressing.to != start_state.node) return ReceiverState::kWrongMember;
  // A node learns of its removal later than the others, and has acknowledged these messages (P1).
  const bool is_publication = message.has_broadcast() && message.broadcast().query() == 0;
  if (is_publication ? !configuration->member(from) : !configuration->is_member(from))
    return ReceiverState::kNonMember;
  if (from == start_state.node) return ReceiverState::kFromSelf;
  const auto member = endpoints.find(from);
  if (addressing.start_id != 0 && member != endpoints.end() &&
      member->second.start_id != addressing.start_id)
    return ReceiverState::kUnacceptedSender;
  return std::nullopt;
}

ReceiverState Shard::receiver_state(const Addressing& addressing,
                                    const pb::PeerMessage& message) const {
  const Impl& s = *impl_;
  const ActorKind actor = peer_target(message);
  if (actor == ActorKind::kMembership) {
    return s.membership ? (*s.membership)->state_for({addressing, message})
                        : ReceiverState::kInvalidTarget;
  }
  if (is_waiting_to_serve(s.service)) return ReceiverState::kStarting;
  if (const auto reason = s.rejection_reason(addressing, message)) return *reason;
  const Configuration& configuration = *s.configuration;
  if (message.has_digest()) return ReceiverState::kShard;
  if (actor == ActorKind::kCoordinator) return s.coordinator->state_for(message);
  const PlacementId id{uint8_t(message.replication_n()), uint16_t(message.partition())};
  if (!s.is_local(id)) return ReceiverState::kInvalidTarget;
  if (const vnode::Vnode* vnode = s.vnodes.peek(id)) {
    return vnode->state_for(message, configuration);
  }
  return s.vnodes.serves(id, configuration) ? ReceiverState::kNotCreated : ReceiverState::kAbsent;
}

std::shared_ptr<const Configuration> Shard::configuration() const { return impl_->configuration; }

ServiceLevel Shard::service() const { return impl_->service; }

bool Shard::is_ready() const {
  const std::shared_ptr<const Configuration> current = configuration();
  return current->is_member(node()) && current->member(node())->status != MemberStatus::kJoining &&
         !is_waiting_to_serve(service()) && !has_no_vnodes(service()) &&
         !impl_->backlog.is_stalled() && impl_->site.has_replicas && !is_cut_off();
}

bool Shard::is_cut_off() const { return impl_->is_cut_off; }

NodeNumber Shard::node() const { return impl_->start_state.node; }

bool Shard::turn_has_work() const {
  return !impl_->vnodes.unflushed_vnodes.empty() || impl_->has_membership_write ||
         impl_->coordinator->has_completed_reads();
}

bool Shard::is_saturated() const { return impl_->coordinator->is_saturated(); }

bool Shard::is_idle() const {
  const Impl& s = *impl_;
  if (!s.queued_requests.empty() || s.coordinator->unfinished_requests() > 0 ||
      (s.membership && !(*s.membership)->is_idle()))
    return false;
  return s.vnodes.is_idle();
}

ShardStats Shard::stats(uint64_t now_ms) const {
  const Impl& s = *impl_;
  ShardStats stats;
  stats.cache_hits = s.cache.hits();
  stats.cache_misses = s.cache.misses();
  stats.cache_bytes = s.cache.bytes();
  stats.commits = s.commits;
  stats.service = s.service;
  stats.waiting_operations = s.coordinator->unfinished_requests();
  stats.queued_requests = s.coordinator->admission().size();
  stats.shed_requests = s.coordinator->shed_requests();
  stats.deferred_retries = s.coordinator->deferred_retries();
  stats.omitted_contexts = s.coordinator->omitted_contexts();
  stats.read_repairs = s.coordinator->read_repairs();
  stats.rejected_messages = s.rejected_messages;
  stats.suspected_members = s.peer_health.suspected_nodes;
  stats.disk = s.backlog;
  stats.has_site_replicas = s.site.has_replicas;
  stats.lost_members = s.configuration->lost_members;
  const Configuration& at_start = *s.start_state.configuration;
  stats.started_after_failure =
      at_start.has_database() &&
      at_start.site_members(at_start.site_of(s.start_state.node)).size() > 1 &&
      !s.start_state.history.has_handed_over;
  stats.is_cut_off = s.is_cut_off;
  stats.is_isolated = s.configuration->has_other_members(s.start_state.node) &&
                      std::all_of(s.configuration->members.begin(), s.configuration->members.end(),
                                  [&](const Member& member) {
                                    return member.node == s.start_state.node ||
                                           member.status == MemberStatus::kRemoved ||
                                           s.peer_health.is_suspected(member.node);
                                  });
  if (s.membership) {
    stats.is_rebuilding = (*s.membership)->is_rebuilding();
    stats.joining_reason = (*s.membership)->join_wait_reason();
    stats.unresponsive_members = (*s.membership)->unresponsive_members();
    stats.outsiders = (*s.membership)->outsider_problems();
    stats.displacement_reason = (*s.membership)->displacement_reason();
    if (is_waiting_to_serve(s.service)) stats.awaited_members = (*s.membership)->awaited_members();
    for (const auto& [node, ahead_ms] : (*s.membership)->clock_skews_ms())
      stats.peers[node].clock_ahead_ms = ahead_ms;
    for (const Member& m : s.configuration->members) {
      const uint64_t epoch = (*s.membership)->epoch_of(m.node);
      if (m.status == MemberStatus::kRemoved || m.node == s.start_state.node) continue;
      PeerStats& peer = stats.peers[m.node];
      peer.epoch = epoch;
      peer.reverse_lag_ms = (*s.membership)->lag_ms_of(m.node);
      peer.silence_ms = (*s.membership)->silence_us(m.node, s.last_tick_us) / 1000;
      peer.round_trip_us = round_trip_us(s.peer_health.round_trips, m.node);
      // The peer read its clock about half a round trip before the reading arrived.
      if (peer.clock_ahead_ms) *peer.clock_ahead_ms -= int64_t(peer.round_trip_us / 2000);
    }
  }
  const uint64_t cluster_time_ms = s.cluster_time_ms(now_ms);
  // Must follow the assignment of suspected_members, which it reads.
  s.vnodes.add_to(stats, *s.configuration, {now_ms, s.last_tick_us}, cluster_time_ms,
                  (s.ticks - s.last_config_tick) * kTickMs);
  for (const auto& [node, lag_ms] : s.remote_lags_ms(now_ms))
    stats.peers[node].lag_ms = std::max(stats.peers[node].lag_ms, lag_ms);
  // The stable time stands still while the shard is idle, which is not lag.
  if (s.last_converged_ms != 0 && s.last_converged_ms <= cluster_time_ms)
    stats.stable_lag_ms = std::min(stats.stable_lag_ms, cluster_time_ms - s.last_converged_ms);
  // Vnodes that were created later are filled by a handoff, or have no earlier writes.
  if (s.last_converged_ms != 0) stats.unsynchronized_vnodes = 0;
  return stats;
}

uint64_t Shard::scrub_time_ms(uint64_t now_ms) const {
  // The HLC follows the local clock, unless that is far from the cluster time.
  return std::min(now_ms, impl_->cluster_time_ms(now_ms));
}

std::vector<ScrubReport> Shard::scrub_reports() const {
  std::vector<ScrubReport> reports;
  impl_->vnodes.for_each([&](const vnode::Vnode& vnode) {
    if (!vnode.roles().is_owner || vnode.roles().all_owners.size() < 2) return;
    reports.push_back({vnode.id(), vnode.state().status.verified_ms,
                       vnode.is_scrubbing() || vnode.features().scrub.is_delegate_active(),
                       vnode.features().scrub.findings()});
  });
  return reports;
}

uint64_t Shard::keys_purged() const { return impl_->vnodes.metrics.keys_purged; }
const vnode::ScrubStats& Shard::scrub_stats() const { return impl_->vnodes.metrics.scrub; }

}  // namespace vordb

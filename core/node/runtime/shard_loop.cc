#include "core/node/runtime/shard_loop.h"

#include <algorithm>
#include <utility>

#include "core/node/redis/turn_budget.h"
#include "proto/peer.pb.h"

namespace vordb {
namespace {

// The limit on peer messages queued for this shard's thread.
constexpr uint64_t kMaxPeerMessagesWaiting = 100000;
// The minimum interval between writes to peers that carry only deferrable deltas (H10).
constexpr uint64_t kDeltaIntervalUs = 2000;
// The ID of no protocol, for the reply to end_publications().
constexpr ClientId kExitClient = UINT64_MAX;

}  // namespace

ShardLoop::ShardLoop(const Options& options, const ShardPlatform& platform, Shared shared)
    : index_(options.index),
      shared_(std::move(shared)),
      loop_(platform.loop),
      runner_(platform.runner),
      network_(options.shards, {[this](uint16_t shard, std::vector<Envelope> messages) {
                                  shared_.shards[shard]->deliver(std::move(messages));
                                },
                                [this](ClientId client, ClientReply&& reply) {
                                  on_reply(client, std::move(reply));
                                },
                                shared_.to_operator, &shared_.peers,
                                [this](const Broadcast& message) {
                                  inbox_.add(message, steady_us());
                                  schedule_inbox();
                                }}),
      access_{shared_.audit, platform.encryption, shared_.activity},
      peer_outboxes_(options.shards) {
  servers_ = {
      std::make_unique<HttpServer>(loop_, *this, shared_.admin, options.http, metrics_, access_),
      std::make_unique<FrameServer>(loop_, *this, options.frames, metrics_, access_),
      std::make_unique<RedisServer>(loop_, *this, options.redis, metrics_, access_, shared_.redis)};
  receiver_ = std::make_unique<PeerReceiver>(
      loop_, shared_.peer_state,
      PeerReceiver::Routes{
          options.shards,
          [this](uint16_t shard, ReceivedMessage& received) { on_peer_message(shard, received); },
          [this] { end_peer_batch(); }});
  runner_.attach(network_, [this] { open_turn(); });
}

absl::Status ShardLoop::start() {
  runner_.sample_clock();
  if (absl::Status status = runner_.start(); !status.ok()) return status;
  end_turn();
  schedule_tick();
  return absl::OkStatus();
}

void ShardLoop::adopt(std::optional<Protocol> protocol, StreamPtr stream) {
  protocol ? server(*protocol).adopt(std::move(stream)) : receiver_->adopt(std::move(stream));
}

size_t ShardLoop::connection_count(std::optional<Protocol> protocol) const {
  return protocol ? server(*protocol).occupied_slots() : receiver_->connection_count();
}

void ShardLoop::deliver(std::vector<Envelope> messages) {
  loop_.post([this, messages = std::move(messages)]() mutable {
    runner_.sample_clock();
    for (Envelope& envelope : messages) {
      // A fallback may follow, and should see the failed home's last deltas.
      if (std::holds_alternative<LinkChanged>(envelope.message) ||
          std::holds_alternative<PeerHealth>(envelope.message))
        release_deferred();
      runner_.on_message(std::move(envelope));
    }
    open_turn();
  });
}

void ShardLoop::deliver_peer_messages(std::vector<ReceivedMessage> messages) {
  // Shed load if the shard has fallen behind. Peers retransmit.
  if (peer_messages_waiting_ > kMaxPeerMessagesWaiting) {
    shared_.peer_state->counters.dropped_inbound += messages.size();
    return;
  }
  peer_messages_waiting_ += messages.size();
  loop_.post([this, messages = std::move(messages)]() mutable {
    peer_messages_waiting_ -= messages.size();
    runner_.sample_clock();
    for (ReceivedMessage& received : messages) receive(received);
  });
}

void ShardLoop::on_peer_message(uint16_t shard, ReceivedMessage& received) {
  if (shard != index_) return peer_outboxes_[shard].push_back(std::move(received));
  runner_.sample_clock();
  receive(received);
}

void ShardLoop::receive(ReceivedMessage& received) {
  const pb::ReadRequest& read = received.message->read();
  if (!read.program().empty() && read.home_role() == uint32_t(HomeRole::kNone))
    shared_.redis->record_replica_read();
  if (!drain_ && !shared_.redis->has_replica_reads() && deferred_.try_add(received)) {
    if (deferred_.is_full()) release_deferred();
    return;
  }
  if (deferred_.precedes(*received.message)) release_deferred();
  runner_.on_peer_message(received);
  open_turn();
}

void ShardLoop::release_deferred() {
  if (deferred_.empty()) return;
  deferred_.release([this](ReceivedMessage& received) { runner_.on_peer_message(received); });
  open_turn();
}

// The first delta after a pause is sent at once.
void ShardLoop::flush_deltas() {
  if (!network_.has_deferred()) return;
  const uint64_t now_us = steady_us();
  if (now_us >= next_delta_flush_us_ || drain_) {
    next_delta_flush_us_ = now_us + kDeltaIntervalUs;
    network_.flush_deferred();
  } else if (!std::exchange(is_delta_flush_scheduled_, true)) {
    delta_timer_.start((next_delta_flush_us_ - now_us + 999) / 1000, [this] {
      is_delta_flush_scheduled_ = false;
      next_delta_flush_us_ = 0;
      flush_deltas();
    });
  }
}

void ShardLoop::end_peer_batch() {
  for (size_t shard = 0; shard < peer_outboxes_.size(); ++shard) {
    if (!peer_outboxes_[shard].empty())
      shared_.shards[shard]->deliver_peer_messages(std::exchange(peer_outboxes_[shard], {}));
  }
}

void ShardLoop::schedule_inbox() {
  if (std::exchange(is_inbox_scheduled_, true)) return;
  loop_.post([this] {
    is_inbox_scheduled_ = false;
    std::vector<Envelope> messages;
    bool has_work = true;
    for (const uint64_t end_us = steady_us() + TurnBudget::kSliceUs;
         has_work && steady_us() < end_us;) {
      shared_.redis->with_services(
          [&](redis::NodeServices& services) { has_work = inbox_.advance(services, &messages); });
    }
    if (std::optional<Envelope> change = inbox_.take_load_change())
      messages.push_back(*std::move(change));
    if (!messages.empty()) deliver(std::move(messages));
    if (has_work) schedule_inbox();
  });
}

void ShardLoop::set_admin_secrets(const std::vector<std::string>& secrets) {
  access_.authenticator.set_admin_secrets(secrets);
  receiver_->close_revoked();
  close_revoked_clients();
}

void ShardLoop::close_revoked_clients() {
  for (const auto& each : servers_) each->finish_revoked_connections();
}

void ShardLoop::change_cluster(const ClusterChange& change) {
  runner_.sample_clock();
  runner_.change_cluster(change);
  open_turn();
}

void ShardLoop::drain(DrainObserver observer, bool keeps_serving_probes) {
  loop_.post([this, keeps_serving_probes, observer = std::move(observer)]() mutable {
    drain_ = Drain{std::move(observer)};
    runner_.sample_clock();
    release_deferred();
    for (const auto& each : servers_) each->stop(keeps_serving_probes);
    open_turn();
  });
}

void ShardLoop::end_publications(std::function<void()> done) {
  post([this, done = std::move(done)] { on_publications_ended_ = done; });
  deliver({{{ActorKind::kCoordinator, 0, {}}, Broadcast{.is_last = true, .client = kExitClient}}});
}

void ShardLoop::Drain::record(const ClientReply& reply, uint64_t now_us) {
  const bool has_failed = reply.kind == ClientReply::Kind::kError;
  if (!has_failed || failing_since_us == 0) failing_since_us = has_failed ? now_us : 0;
  keeps_failing = has_failed && now_us - failing_since_us >= observer.max_failing_ms * 1000;
}

void ShardLoop::submit(ClientRequest&& request) {
  runner_.sample_clock();
  if (request.allows_stale) shared_.redis->record_replica_read();
  runner_.submit(std::move(request));
  // A read that was served from memory does not need a turn.
  if (shard_.turn_has_work() || network_.has_messages() || drain_) open_turn();
}

void ShardLoop::on_reply(ClientId client, ClientReply&& reply) {
  if (client == kExitClient) return on_publications_ended_();
  if (drain_) drain_->record(reply, steady_us());
  const bool is_delivered =
      server(parse_client_id(client).protocol).deliver(client, std::move(reply));
  // The generation of a slot wraps around, so a late reply could reach another client.
  VORDB_SLOW_ASSERT(is_delivered, "a connection must keep its slot until all replies have arrived");
}

void ShardLoop::open_turn() {
  if (is_turn_open_) return;
  is_turn_open_ = true;
  loop_.post([this] { end_turn(); });
}

void ShardLoop::end_turn() {
  is_turn_open_ = false;
  runner_.sample_clock();
  runner_.end_turn();
  // Must precede the flush, which notifies the other shards of a new configuration.
  if (auto configuration = shard_.configuration(); configuration != last_configuration_) {
    last_configuration_ = configuration;
    if (index_ == 0) shared_.platform.on_configuration(configuration, shard_.node());
    if (access_.authenticator.set_configuration(std::move(configuration))) close_revoked_clients();
  }
  access_.authenticator.set_cut_off(shard_.is_cut_off());
  network_.flush();
  flush_deltas();
  runner_.after_turn();
  if (shard_.turn_has_work()) open_turn();
  if (drain_ && is_drained()) std::exchange(drain_, std::nullopt)->observer.on_drained();
}

void ShardLoop::schedule_tick() {
  tick_timer_.start(kTickMs, [this] {
    runner_.sample_clock();
    release_deferred();
    runner_.tick();
    if (drain_ && !drain_->keeps_failing && is_executing_requests()) drain_->observer.on_progress();
    if (index_ == 0) schedule_inbox();  // it also collects the broker's garbage
    open_turn();
    schedule_tick();
  });
}

// A Redis command can be between two of its requests. Admin requests, which have no timeout, and
// the work for other nodes, which never ends, do not count.
bool ShardLoop::is_executing_requests() {
  return server(Protocol::kRedis).has_in_flight() || stats().waiting_operations > 0;
}

bool ShardLoop::is_drained() const {
  return shard_.is_idle() && std::all_of(servers_.begin(), servers_.end(),
                                         [](const auto& each) { return each->is_drained(); });
}

}  // namespace vordb

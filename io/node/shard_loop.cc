#include "io/node/shard_loop.h"

#include <algorithm>
#include <utility>

#include "io/net/steady_time.h"
#include "io/redis/turn_budget.h"

namespace vordb::io {
namespace {

using recorder::RecordKind;

// If a shard's initial writes take longer than this, the disk is considered unresponsive.
constexpr std::chrono::seconds kShardStartTimeout{60};
// The limit on peer messages queued for this shard's thread.
constexpr uint64_t kMaxPeerMessagesWaiting = 100000;
// The ID of no protocol, for the reply to end_publications().
constexpr ClientId kExitClient = UINT64_MAX;

}  // namespace

ShardLoop::ShardLoop(Options options, RocksStore& store, NodeAdmin& admin, PeerLinkPool& peers,
                     std::shared_ptr<SharedPeerState> peer_shared, Routes routes,
                     std::shared_ptr<spdlog::logger> logger, AuditLog& audit)
    : options_(std::move(options)),
      routes_(std::move(routes)),
      work_guard_(boost::asio::make_work_guard(loop_)),
      tick_timer_(loop_),
      telemetry_(options_.index, logger),
      network_(options_.node.shards, {routes_.to_shard,
                                      [this](ClientId client, ClientReply&& reply) {
                                        on_reply(client, std::move(reply));
                                      },
                                      routes_.to_operator, &peers,
                                      [this](const Broadcast& message) {
                                        inbox_.add(message, steady_us());
                                        schedule_inbox();
                                      }}),
      disk_(std::make_unique<RocksDisk>(store,
                                        [this, &store](std::vector<DiskEvent> events) {
                                          post_disk_events(std::move(events), store.read_pool());
                                        })),
      env_{clock_, network_, *disk_, random_, telemetry_},
      shard_(options_.index, options_.node),
      access_(loop_, options_.tls, audit, options_.activity),
      peer_outboxes_(options_.node.shards),
      peer_shared_(std::move(peer_shared)) {
  if (options_.recorder.directory != nullptr)
    recorder_ =
        std::make_unique<FlightRecorder>(options_.recorder, shard_, env_, std::move(logger));
  servers_ = {std::make_unique<HttpServer>(loop_, *this, admin, options_.http, metrics_, access_),
              std::make_unique<FrameServer>(loop_, *this, options_.frames, metrics_, access_),
              std::make_unique<RedisServer>(loop_, *this, options_.redis, metrics_, access_,
                                            options_.redis_node)};
  receiver_ = std::make_unique<PeerReceiver>(
      loop_, peer_shared_,
      PeerReceiver::Routes{
          options_.node.shards,
          [this](uint16_t shard, ReceivedMessage& received) { on_peer_message(shard, received); },
          [this] { end_peer_batch(); }});
}

ShardLoop::~ShardLoop() { join(); }

absl::Status ShardLoop::start() {
  clock_.refresh();
  if (absl::Status status = shard_.start(env_for(RecordKind::kStart)); !status.ok()) return status;
  end_turn();
  const auto deadline = std::chrono::steady_clock::now() + kShardStartTimeout;
  while (!shard_.is_idle()) {
    if (loop_.run_one_until(deadline) == 0) {
      return absl::DeadlineExceededError(
          "shard " + std::to_string(options_.index) +
          ": timed out waiting for its initial writes to become durable");
    }
  }
  return absl::OkStatus();
}

void ShardLoop::run() {
  schedule_tick();
  thread_ = std::thread([this] { loop_.run(); });
}

void ShardLoop::join() {
  loop_.stop();
  if (thread_.joinable()) thread_.join();
}

void ShardLoop::post(std::function<void()> task) { boost::asio::post(loop_, std::move(task)); }

void ShardLoop::deliver(std::vector<Envelope> messages) {
  boost::asio::post(loop_, [this, messages = std::move(messages)]() mutable {
    clock_.refresh();
    for (Envelope& envelope : messages) {
      Env& env = env_for(envelope);
      shard_.on_message(std::move(envelope), env);
    }
    open_turn();
  });
}

void ShardLoop::deliver_peer_messages(std::vector<ReceivedMessage> messages) {
  // Shed load if the shard has fallen behind. Peers retransmit.
  if (peer_messages_waiting_ > kMaxPeerMessagesWaiting) {
    peer_shared_->counters.dropped_inbound += messages.size();
    return;
  }
  peer_messages_waiting_ += messages.size();
  boost::asio::post(loop_, [this, messages = std::move(messages)] {
    peer_messages_waiting_ -= messages.size();
    clock_.refresh();
    for (const ReceivedMessage& received : messages) handle_peer_message(received);
    open_turn();
  });
}

void ShardLoop::handle_peer_message(const ReceivedMessage& received) {
  shard_.on_peer_message(received.addressing, *received.message,
                         env_for(received.addressing, *received.message));
}

void ShardLoop::on_peer_message(uint16_t shard, ReceivedMessage& received) {
  if (shard != options_.index) return peer_outboxes_[shard].push_back(std::move(received));
  clock_.refresh();
  handle_peer_message(received);
}

void ShardLoop::end_peer_batch() {
  for (size_t shard = 0; shard < peer_outboxes_.size(); ++shard) {
    if (!peer_outboxes_[shard].empty())
      routes_.peers_to_shard(uint16_t(shard), std::exchange(peer_outboxes_[shard], {}));
  }
  open_turn();
}

void ShardLoop::schedule_inbox() {
  if (std::exchange(is_inbox_scheduled_, true)) return;
  boost::asio::post(loop_, [this] {
    is_inbox_scheduled_ = false;
    std::vector<Envelope> messages;
    bool has_work = true;
    for (const uint64_t end_us = steady_us() + TurnBudget::kSliceUs;
         has_work && steady_us() < end_us;) {
      options_.redis_node->with_services(
          [&](redis::NodeServices& services) { has_work = inbox_.advance(services, &messages); });
    }
    if (std::optional<Envelope> change = inbox_.take_load_change())
      messages.push_back(*std::move(change));
    if (!messages.empty()) deliver(std::move(messages));
    if (has_work) schedule_inbox();
  });
}

void ShardLoop::set_secrets(const NodeSecrets& secrets) {
  access_.tls.set_context(secrets.tls);
  certificate_ = secrets.certificate;
  access_.authenticator.set_admin_secrets(secrets.admin);
  receiver_->close_revoked();
  close_revoked_clients();
}

void ShardLoop::close_revoked_clients() {
  for (const auto& each : servers_) each->finish_revoked_connections();
}

void ShardLoop::change_cluster(const ClusterChange& change) {
  clock_.refresh();
  shard_.change_cluster(change, env_for(change));
  open_turn();
}

void ShardLoop::post_disk_events(std::vector<DiskEvent> events, ReadPool& read_pool) {
  // Admission control bounds the number of smaller results.
  constexpr size_t kMinHeldBytes = 16 << 10;
  size_t bytes = 0;
  for (const DiskEvent& event : events) {
    for (const Record& record : event.result.records)
      bytes += record.key.size() + record.value.size();
  }
  std::shared_ptr<void> hold = bytes >= kMinHeldBytes ? read_pool.hold(bytes) : nullptr;
  boost::asio::post(loop_, [this, events = std::move(events), hold = std::move(hold)]() mutable {
    clock_.refresh();
    for (DiskEvent& event : events) {
      Env& env = env_for(event);
      shard_.on_disk(std::move(event), env);
    }
    open_turn();
  });
}

void ShardLoop::drain(DrainObserver observer, bool keeps_serving_probes) {
  boost::asio::post(loop_, [this, keeps_serving_probes, observer = std::move(observer)]() mutable {
    drain_ = Drain{std::move(observer)};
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
  clock_.refresh();
  Env& env = env_for(request);
  shard_.submit(std::move(request), env);
  // A read that was served from memory does not need a turn.
  if (shard_.turn_has_work() || network_.has_messages() || drain_) open_turn();
}

void ShardLoop::on_reply(ClientId client, ClientReply&& reply) {
  if (client == kExitClient) return on_publications_ended_();
  if (drain_) drain_->record(reply, clock_.monotonic_us());
  // The reply is dropped if the client has disconnected.
  server(parse_client_id(client).protocol).deliver(client, std::move(reply));
}

void ShardLoop::open_turn() {
  if (is_turn_open_) return;
  is_turn_open_ = true;
  boost::asio::post(loop_, [this] { end_turn(); });
}

void ShardLoop::end_turn() {
  is_turn_open_ = false;
  clock_.refresh();
  shard_.end_turn(env_for(RecordKind::kEndTurn));
  // Must precede the flush, which notifies the other shards of a new configuration.
  if (auto configuration = shard_.configuration(); configuration != last_configuration_) {
    last_configuration_ = configuration;
    if (options_.keyspace) options_.keyspace->set_configuration(configuration, shard_.node());
    if (access_.authenticator.set_configuration(std::move(configuration))) close_revoked_clients();
  }
  network_.flush();
  if (recorder_) recorder_->poll();
  if (shard_.turn_has_work()) open_turn();
  if (drain_ && is_drained()) std::exchange(drain_, std::nullopt)->observer.on_drained();
}

void ShardLoop::schedule_tick() {
  tick_timer_.expires_after(std::chrono::milliseconds(kTickMs));
  tick_timer_.async_wait([this](boost::system::error_code error) {
    if (error) return;
    clock_.refresh();
    shard_.tick(env_for(RecordKind::kTick));
    if (drain_ && !drain_->keeps_failing && is_executing_requests()) drain_->observer.on_progress();
    if (options_.index == 0) schedule_inbox();  // it also collects the broker's garbage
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

}  // namespace vordb::io

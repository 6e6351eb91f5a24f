#include "io/node/runtime.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <future>
#include <latch>
#include <mutex>
#include <optional>
#include <vector>

#include "io/metrics/logging.h"
#include "io/net/listener.h"
#include "io/net/steady_time.h"
#include "io/node/admin_service.h"
#include "io/node/shard_loop.h"
#include "io/peer/peer_link_pool.h"
#include "io/rocks/rocks_store.h"

namespace vordb::io {
namespace {

uint32_t per_shard(uint64_t total, uint16_t shards) {
  return uint32_t((total + shards - 1) / shards);
}

PeerOptions peer_options(const RuntimeOptions& options) {
  PeerOptions peers;
  // A delta or a snapshot page may hold several values of the maximum size.
  peers.max_message_bytes = 4 * uint64_t{options.max_frame_bytes};
  peers.max_connections = per_shard(options.descriptors.peer_connections, options.node.shards);
  peers.max_queue_bytes = std::max(peers.max_queue_bytes, peers.max_message_bytes);
  peers.features = options.node.features;
  peers.accept_plaintext = options.accept_plaintext;
  return peers;
}

ShardLoop::Options loop_options(const RuntimeOptions& options, uint16_t index,
                                RecorderDirectory* recordings,
                                std::shared_ptr<RedisNodeState> redis_node) {
  const uint16_t shards = options.node.shards;
  ShardLoop::Options loop{index, options.node, {}, {}, {}};
  loop.recorder = {.directory = recordings,
                   .version = options.version,
                   .node_id = options.node.node_id,
                   .shards = shards,
                   .shard = index,
                   .max_bytes = (options.recorder_mb << 20) / shards,
                   .min_free_bytes = options.min_free_mb << 20};
  loop.frames.max_connections = per_shard(options.descriptors.tcp_connections, shards);
  loop.frames.max_frame_bytes = options.max_frame_bytes;
  loop.frames.idle_timeout_ms = options.idle_timeout_ms;
  loop.redis = {.max_connections = per_shard(options.descriptors.redis_connections, shards),
                .max_request_bytes = options.max_frame_bytes,
                .idle_timeout_ms = options.idle_timeout_ms};
  loop.redis_node = std::move(redis_node);
  loop.http.max_connections = per_shard(options.descriptors.http_connections, shards);
  loop.http.idle_timeout_ms = options.idle_timeout_ms;
  loop.http.metrics_enabled = options.metrics_enabled;
  loop.http.host_names = options.host_names;
  loop.tls.accept_plaintext = options.accept_plaintext;
  // A plaintext client may connect long before it sends its first request.
  if (options.accept_plaintext)
    loop.tls.first_byte_timeout = std::chrono::milliseconds(options.idle_timeout_ms);
  return loop;
}

}  // namespace

struct Runtime::Impl {
  Impl(RuntimeOptions runtime_options, std::shared_ptr<spdlog::logger> log)
      : options(std::move(runtime_options)),
        logger(std::move(log)),
        peer_shared(
            std::make_shared<SharedPeerState>(peer_options(options), options.node.node_id, logger)),
        audit(*logger),
        files(options.security, *logger, audit),
        peers(peer_shared),
        admin_service(options.node,
                      {options.version, options.missing_protections, options.descriptors}, peers,
                      *activity) {
    activity->set_slow_threshold_us(options.slow_request_ms * 1000);
  }

  // The loops must stop before the shards are destroyed, and the shards must be destroyed before
  // the store.
  ~Impl() {
    for (const auto& shard : shards) shard->join();
    keyspace.reset();
    listeners.clear();
    peers.stop();
    admin_service.detach();
    shards.clear();
  }

  bool drain(bool keeps_serving_probes, uint64_t timeout_ms,
             const std::function<void()>& on_extended, const std::function<bool()>& is_interrupted);
  void use_cluster_secrets();
  absl::Status open_store();
  void open_recorder_directory();
  void make_shards();
  // Passes the port's connections to the servers of `protocol`, or else to the peer receivers.
  absl::Status listen_on(uint16_t port, std::optional<Protocol> protocol);
  absl::Status listen_for_redis();
  absl::Status listen();

  RuntimeOptions options;
  std::shared_ptr<spdlog::logger> logger;
  std::shared_ptr<SharedPeerState> peer_shared;
  AuditLog audit;
  SecurityFileLoader files;
  PeerLinkPool peers;
  std::shared_ptr<NodeActivity> activity = std::make_shared<NodeActivity>();
  AdminService admin_service;
  std::shared_ptr<RedisNodeState> redis_node =
      std::make_shared<RedisNodeState>(options.version, options.node.node_id, logger);
  std::unique_ptr<RecorderDirectory> recordings;  // null if the recorder is off or failed to start
  std::unique_ptr<RocksStore> store;
  std::unique_ptr<KeyspaceMonitor> keyspace;
  std::vector<std::unique_ptr<ShardLoop>> shards;
  std::vector<std::unique_ptr<Listener>> listeners;  // the first is that of HTTP
};

void Runtime::Impl::use_cluster_secrets() {
  if (files.secrets().cluster.empty()) return;
  peer_shared->security.set_secrets(files.secrets().cluster);
  logger->info("accepted cluster secrets: {}", peer_shared->security.accepted_key_names());
  peers.reconnect_revoked();
}

absl::Status Runtime::Impl::open_store() {
  RocksStoreOptions store_options;
  store_options.directory = options.store_path;
  store_options.column_families = options.node.column_families;
  store_options.cf_write_buffer_size_mb = options.write_buffer_mb;
  store_options.block_cache_size_mb = options.block_cache_mb;
  store_options.max_open_files = options.descriptors.store_files;
  store_options.cpus = options.cpus;
  store_options.min_free_mb = options.min_free_mb;
  store_options.stall_timeout_ms = options.disk_stall_timeout_ms;
  store_options.buffered = options.node.durability_buffered;
  store_options.accept_log_loss = options.accept_log_loss;
  store_options.log = [log = logger](std::string_view text) { log->warn("store: {}", text); };
  absl::StatusOr<std::unique_ptr<RocksStore>> opened =
      RocksStore::open(store_options, [log = logger](std::string_view reason) {
        log->critical("exiting after a disk failure: {}", reason);
        finish_logging(*log);
      });
  if (!opened.ok()) return opened.status();
  store = *std::move(opened);
  keyspace = std::make_unique<KeyspaceMonitor>(*store);
  redis_node->set_keyspace(keyspace.get());
  return absl::OkStatus();
}

void Runtime::Impl::open_recorder_directory() {
  if (options.recorder_mb == 0) return;
  auto opened = RecorderDirectory::open(options.recorder_dir, *logger);
  if (!opened.ok()) {
    return logger->warn("flight recorder: disabled until the next start: {}; check recorder_dir",
                        std::string(opened.status().message()));
  }
  recordings = *std::move(opened);
  logger->info("flight recorder: recording up to {} MiB in {}", options.recorder_mb,
               recordings->current().string());
}

void Runtime::Impl::make_shards() {
  ShardLoop::Routes routes;
  routes.to_shard = [this](uint16_t shard, std::vector<Envelope> messages) {
    shards[shard]->deliver(std::move(messages));
  };
  routes.peers_to_shard = [this](uint16_t shard, std::vector<ReceivedMessage> messages) {
    shards[shard]->deliver_peer_messages(std::move(messages));
  };
  routes.to_operator = [this](ClusterChangeReply reply) {
    admin_service.complete_command(std::move(reply));
  };
  std::vector<ShardLoop*> loops;
  std::vector<boost::asio::io_context*> contexts;
  const BufferBudget frame_budget(options.max_held_bytes, options.node.shards);
  const BufferBudget redis_budget(options.max_held_bytes, options.node.shards);
  for (uint16_t index = 0; index < options.node.shards; ++index) {
    ShardLoop::Options loop = loop_options(options, index, recordings.get(), redis_node);
    loop.frames.budget = frame_budget.for_shard(index);
    loop.redis.budget = redis_budget.for_shard(index);
    loop.activity = activity;
    if (index == 0) loop.keyspace = keyspace.get();
    shards.push_back(std::make_unique<ShardLoop>(std::move(loop), *store, admin_service, peers,
                                                 peer_shared, routes, logger, audit));
    shards.back()->set_secrets(files.secrets());
    loops.push_back(shards.back().get());
    contexts.push_back(&shards.back()->loop());
  }
  admin_service.attach(std::move(loops), *store, *keyspace, recordings.get());
  peer_shared->report_source = [this](auto done) { admin_service.report(std::move(done)); };
  peer_shared->on_link_change = [this](const std::string& address, bool is_open, uint64_t id) {
    if (is_open) peers.reconnect_data_link(address);
    shards.front()->deliver(
        {Envelope{ActorId{ActorKind::kMembership, 0, {}}, LinkChanged{address, is_open, id}}});
  };
  peers.attach(std::move(contexts));
}

absl::Status Runtime::Impl::listen_on(uint16_t port, std::optional<Protocol> protocol) {
  std::vector<Listener::Target> targets;
  for (const auto& shard : shards) {
    const auto adopt = [loop = shard.get(), protocol](boost::asio::ip::tcp::socket socket) {
      protocol ? loop->server(*protocol).adopt(std::move(socket))
               : loop->peers().adopt(std::move(socket));
    };
    const auto connection_count = [loop = shard.get(), protocol] {
      return protocol ? loop->server(*protocol).occupied_slots() : loop->peers().connection_count();
    };
    targets.push_back({&shard->loop(), adopt, connection_count});
  }
  auto listener = std::make_unique<Listener>(shards.front()->loop(), std::move(targets));
  absl::Status status = listener->listen(options.host, port);
  if (status.ok()) listeners.push_back(std::move(listener));
  return status;
}

absl::Status Runtime::Impl::listen_for_redis() {
  const std::vector<uint16_t>& ports = options.redis_ports;
  for (const uint16_t port : ports) {
    absl::Status status = listen_on(port, Protocol::kRedis);
    if (status.ok()) {
      redis_node->set_port(port);
      admin_service.set_redis_port(port);
    }
    if (status.ok() || ports.size() == 1) return status;
  }
  if (!ports.empty()) {
    logger->warn("the Redis listener is disabled: ports {} to {} are all in use; set redis_port",
                 ports.front(), ports.back());
  }
  return absl::OkStatus();
}

absl::Status Runtime::Impl::listen() {
  absl::Status status = listen_on(options.http_port, Protocol::kHttp);
  if (status.ok()) status = listen_on(options.tcp_port, Protocol::kTcp);
  if (status.ok()) status = listen_on(options.cluster_port, std::nullopt);
  if (status.ok()) status = listen_for_redis();
  return status;
}

Runtime::Runtime(RuntimeOptions options, std::shared_ptr<spdlog::logger> logger)
    : impl_(std::make_unique<Impl>(std::move(options), std::move(logger))) {}

Runtime::~Runtime() = default;

absl::Status Runtime::start() {
  if (absl::Status status = impl_->files.load(); !status.ok()) return status;
  impl_->use_cluster_secrets();
  impl_->files.log_changes();
  impl_->open_recorder_directory();
  if (absl::Status status = impl_->open_store(); !status.ok()) return status;
  impl_->make_shards();
  for (const auto& shard : impl_->shards) {
    if (absl::Status status = shard->start(); !status.ok()) return status;
  }
  // Bind the ports before the threads start, so that a port conflict fails startup without a race.
  if (absl::Status status = impl_->listen(); !status.ok()) return status;
  for (const auto& shard : impl_->shards) shard->run();
  return absl::OkStatus();
}

uint16_t Runtime::redis_port() const { return impl_->redis_node->port(); }

void Runtime::reload_secrets() {
  if (!impl_->files.reload()) return;
  impl_->use_cluster_secrets();
  // Shared, since count_down() may still run when wait() has returned.
  const auto in_use = std::make_shared<std::latch>(impl_->shards.size());
  for (const auto& shard : impl_->shards) {
    shard->post([loop = shard.get(), secrets = impl_->files.secrets(), in_use] {
      loop->set_secrets(secrets);
      in_use->count_down();
    });
  }
  in_use->wait();
  impl_->files.log_changes();
}

uint64_t Runtime::begin_draining(uint64_t delay_ms) {
  NodeActivity& activity = *impl_->activity;
  activity.set_draining(true);
  const uint64_t since_us = activity.draining_since_us();
  if (!activity.is_probed(Protocol::kHttp, since_us) &&
      !activity.is_probed(Protocol::kRedis, since_us))
    return 0;
  ShardLoop& first = *impl_->shards.front();
  const auto has_others = std::make_shared<std::promise<bool>>();
  std::future<bool> result = has_others->get_future();
  first.post([&first, has_others] {
    has_others->set_value(first.configuration()->has_other_members(first.node()));
  });
  if (result.wait_for(std::chrono::seconds(1)) != std::future_status::ready || !result.get())
    return 0;
  return delay_ms - std::min(delay_ms, (steady_us() - since_us) / 1000);
}

absl::Status Runtime::hand_over(const std::function<void()>& on_extended,
                                const std::function<bool()>& is_interrupted) {
  // The membership actor responds when the handover ends or stalls, unless its shard is blocked.
  constexpr int kPollsPerCheck = 200;
  constexpr std::chrono::milliseconds kPollInterval{20};
  const auto promise = std::make_shared<std::promise<AdminOutcome>>();
  std::future<AdminOutcome> outcome = promise->get_future();
  impl_->admin_service.hand_over(
      [promise](AdminOutcome result) { promise->set_value(std::move(result)); });
  for (;;) {
    const auto has_run = std::make_shared<std::atomic<bool>>(false);
    impl_->shards.front()->post([has_run] { *has_run = true; });
    for (int poll = 0; poll < kPollsPerCheck; ++poll) {
      if (is_interrupted()) return absl::CancelledError("the handover was interrupted");
      if (outcome.wait_for(kPollInterval) != std::future_status::ready) continue;
      const std::optional<ClientError> error = outcome.get().error;
      if (!error) return absl::OkStatus();
      return error->code == ErrorCode::kNotReady ? absl::FailedPreconditionError(error->message)
                                                 : absl::UnavailableError(error->message);
    }
    if (!*has_run) return absl::DeadlineExceededError("the first server thread is blocked");
    on_extended();
  }
}

bool Runtime::drain(uint64_t timeout_ms, const std::function<void()>& on_extended,
                    const std::function<bool()>& is_interrupted) {
  impl_->store->watchdog().begin_shutdown();
  // A load balancer whose probes are refused may cut the connections that still await responses.
  const NodeActivity& activity = *impl_->activity;
  const bool is_drained =
      (!activity.is_probed(Protocol::kHttp, activity.draining_since_us()) ||
       impl_->drain(/*keeps_serving_probes=*/true, timeout_ms, on_extended, is_interrupted)) &&
      impl_->drain(/*keeps_serving_probes=*/false, timeout_ms, on_extended, is_interrupted);
  const auto promise = std::make_shared<std::promise<void>>();
  const std::future<void> ended = promise->get_future();
  impl_->shards.front()->end_publications([promise] { promise->set_value(); });
  // The broadcaster gives up on silent members itself. This limit is for a blocked shard.
  for (int poll = 0; poll < 500 && !is_interrupted(); ++poll) {
    if (ended.wait_for(std::chrono::milliseconds(20)) == std::future_status::ready) break;
  }
  return is_drained;
}

bool Runtime::Impl::drain(bool keeps_serving_probes, uint64_t timeout_ms,
                          const std::function<void()>& on_extended,
                          const std::function<bool()>& is_interrupted) {
  using std::chrono::steady_clock;
  constexpr std::chrono::milliseconds kPollInterval{50};
  // Shared with the shards, because one may finish draining after the timeout.
  struct Progress {
    std::mutex mutex;
    std::condition_variable changed;
    size_t remaining = 0;
    steady_clock::time_point latest = steady_clock::now();
  };
  const auto progress = std::make_shared<Progress>();
  progress->remaining = shards.size();
  shards.front()->post([this, keeps_serving_probes] {
    for (const auto& listener : listeners) {
      if (!keeps_serving_probes || listener != listeners.front()) listener->stop();
    }
  });
  const auto on_progress = [progress] {
    const std::lock_guard<std::mutex> lock(progress->mutex);
    progress->latest = steady_clock::now();
  };
  const auto on_drained = [progress] {
    const std::lock_guard<std::mutex> lock(progress->mutex);
    --progress->remaining;
    progress->changed.notify_one();
  };
  for (const auto& shard : shards)
    shard->drain({on_progress, on_drained, timeout_ms}, keeps_serving_probes);
  std::unique_lock<std::mutex> lock(progress->mutex);
  steady_clock::time_point since = progress->latest;
  while (
      !progress->changed.wait_for(lock, kPollInterval, [&] { return progress->remaining == 0; })) {
    const bool has_expired = steady_clock::now() >= since + std::chrono::milliseconds(timeout_ms);
    if (has_expired && std::exchange(since, progress->latest) == progress->latest) return false;
    lock.unlock();
    if (is_interrupted()) return false;
    if (has_expired) on_extended();
    lock.lock();
  }
  return true;
}

}  // namespace vordb::io

#include "io/node/runtime.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <chrono>
#include <latch>
#include <optional>
#include <vector>

#include "core/node/runtime/shutdown.h"
#include "io/keyspace/keyspace_monitor.h"
#include "io/metrics/logging.h"
#include "io/metrics/metrics_text.h"
#include "io/net/listener.h"
#include "io/node/host_system.h"
#include "io/node/shard_thread.h"
#include "io/peer/peer_security.h"
#include "io/rocks/rocks_store.h"
#include "io/rocks/space_reclaimer.h"

namespace vordb::io {
namespace {

ShardThread::Options thread_options(const RuntimeOptions& options, uint16_t index,
                                    RecorderDirectory* recordings) {
  ShardThread::Options thread{options.node, {.accept_plaintext = options.accept_plaintext}, {}};
  thread.recorder = {.directory = recordings,
                     .version = options.version,
                     .node_id = options.node.node_id,
                     .shards = options.node.shards,
                     .shard = index,
                     .max_bytes = (options.recorder_mb << 20) / options.node.shards,
                     .min_free_bytes = options.min_free_mb << 20};
  // A plaintext client may connect long before it sends its first request.
  if (options.accept_plaintext)
    thread.tls.first_byte_timeout = std::chrono::milliseconds(options.idle_timeout_ms);
  return thread;
}

AdminOutcome keep_error(const absl::Status& status) {
  return {ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                      "cannot save the recording: " + std::string(status.message()),
                      "check recorder_dir and the node's log"}};
}

}  // namespace

struct Runtime::Impl final : NodePlatform {
  Impl(RuntimeOptions runtime_options, std::shared_ptr<spdlog::logger> log)
      : options(std::move(runtime_options)), logger(std::move(log)) {}

  // The loops must stop before the node is destroyed, and the shards must be destroyed before the
  // store.
  ~Impl() override {
    for (const auto& thread : threads) thread->join();
    keyspace.reset();
    listeners.clear();
    node.reset();
    threads.clear();
  }

  // ---- NodePlatform
  StoreStats store_stats() override { return store->stats(); }
  CompactionStatus compaction(bool start) override {
    if (start) store->reclaimer().request_full_compaction();
    return store->reclaimer().full_compaction();
  }
  LargestKeys largest_keys(bool start) override {
    if (start) keyspace->start_search();
    return keyspace->largest_keys();
  }
  std::optional<pb::UsageReport> usage() override { return keyspace->usage(); }
  bool is_usage_fresh() override { return keyspace->is_fresh(); }
  void await_usage(EventLoop& loop, EventLoop::Task done) override {
    keyspace->await_usage(loop, std::move(done));
  }
  void on_configuration(std::shared_ptr<const Configuration> configuration,
                        NodeNumber self) override {
    keyspace->set_configuration(std::move(configuration), self);
  }
  std::optional<int64_t> certificate_seconds_left() override {
    return certificate ? std::optional(certificate->seconds_left()) : std::nullopt;
  }
  std::string render_metrics(const std::vector<ShardSample>& samples, NodeStats stats) override {
    stats.is_recording = recordings != nullptr && recordings->stopped_shards == 0;
    stats.recorder_errors = recordings != nullptr ? recordings->errors.load() : 0;
    return io::render_metrics(samples, stats);
  }
  bool save_recording(const AdminCallback<AdminOutcome>& done) override;
  void stop_listening(bool keeps_http) override {
    for (size_t i = keeps_http ? 1 : 0; i < listeners.size(); ++i) listeners[i]->stop();
  }

  // Saves the flight recordings of `shard` and all later shards in `outcome.directory`, one shard
  // at a time, and then calls `done`.
  void save_shard_recordings(size_t shard, AdminOutcome outcome,
                             const AdminCallback<AdminOutcome>& done);
  void use_cluster_secrets();
  // Must be called on the shard's thread, or before that starts.
  void use_client_secrets(size_t shard, const NodeSecrets& secrets);
  absl::Status open_store();
  void open_recorder_directory();
  absl::Status start_shards();
  // Passes the port's connections to the servers of `protocol`, or else to the peer receivers.
  absl::Status listen_on(uint16_t port, std::optional<Protocol> protocol);
  absl::Status listen_for_redis();
  absl::Status listen();

  RuntimeOptions options;
  std::shared_ptr<spdlog::logger> logger;
  HostSystem system{*logger};
  AuditLog audit{system};
  SecurityFileLoader files{options.security, *logger, audit};
  PeerSecurity peer_security;
  std::optional<CertificateInfo> certificate;     // used on the thread of shard 0
  std::unique_ptr<RecorderDirectory> recordings;  // null if the recorder is off or failed to start
  std::unique_ptr<RocksStore> store;
  std::unique_ptr<KeyspaceMonitor> keyspace;
  std::vector<std::unique_ptr<ShardThread>> threads;
  std::optional<NodeRuntime> node;
  std::vector<std::unique_ptr<Listener>> listeners;  // the first is that of HTTP
  uint16_t redis_port = 0;
  AsioLoop shutdown_loop{system};
  std::optional<Shutdown> shutdown;
};

bool Runtime::Impl::save_recording(const AdminCallback<AdminOutcome>& done) {
  if (!recordings) return false;
  const absl::StatusOr<std::string> directory = recordings->create_kept_directory();
  directory.ok() ? save_shard_recordings(0, {.directory = *directory}, done)
                 : done(keep_error(directory.status()));
  return true;
}

void Runtime::Impl::save_shard_recordings(size_t shard, AdminOutcome outcome,
                                          const AdminCallback<AdminOutcome>& done) {
  if (shard == threads.size()) return done(std::move(outcome));
  threads[shard]->loop().post([this, shard, outcome = std::move(outcome), done]() mutable {
    FlightRecorder& recorder = *threads[shard]->recorder();
    if (!recorder.stop_reason().empty()) {
      outcome.warnings.push_back(
          "the recording of shard " + std::to_string(shard) +
          " ends early, because the recorder has stopped: " + recorder.stop_reason());
    }
    const absl::Status status = recorder.save(outcome.directory);
    if (status.ok()) return save_shard_recordings(shard + 1, std::move(outcome), done);
    std::ignore = RecorderDirectory::remove_recording(outcome.directory);
    done(keep_error(status));
  });
}

void Runtime::Impl::use_cluster_secrets() {
  if (files.secrets().cluster.empty()) return;
  peer_security.set_secrets(files.secrets().cluster);
  logger->info(fmt::format("accepted cluster secrets: {}", peer_security.accepted_key_names()));
  if (node) node->peers().reconnect_revoked();
}

void Runtime::Impl::use_client_secrets(size_t shard, const NodeSecrets& secrets) {
  if (shard == 0) certificate = secrets.certificate;
  threads[shard]->tls().set_context(secrets.tls);
  node->shards()[shard]->set_admin_secrets(secrets.admin);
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
  store_options.log = [log = logger](std::string_view text) {
    log->warn(fmt::format("store: {}", text));
  };
  absl::StatusOr<std::unique_ptr<RocksStore>> opened =
      RocksStore::open(store_options, [log = logger](std::string_view reason) {
        log->critical(fmt::format("exiting after a disk failure: {}", reason));
        finish_logging(*log);
      });
  if (!opened.ok()) return opened.status();
  store = *std::move(opened);
  keyspace = std::make_unique<KeyspaceMonitor>(*store);
  return absl::OkStatus();
}

void Runtime::Impl::open_recorder_directory() {
  if (options.recorder_mb == 0) return;
  auto opened = RecorderDirectory::open(options.recorder_dir, *logger);
  if (!opened.ok()) {
    return logger->warn(
        fmt::format("flight recorder: disabled until the next start: {}; check recorder_dir",
                    std::string(opened.status().message())));
  }
  recordings = *std::move(opened);
  logger->info(fmt::format("flight recorder: recording up to {} MiB in {}", options.recorder_mb,
                           recordings->current().string()));
}

absl::Status Runtime::Impl::start_shards() {
  std::vector<ShardPlatform> platforms;
  for (uint16_t index = 0; index < options.node.shards; ++index) {
    threads.push_back(std::make_unique<ShardThread>(
        thread_options(options, index, recordings.get()), *store, system, audit, logger));
    platforms.push_back(threads.back()->platform());
  }
  node.emplace(options, *this, peer_security, audit, platforms);
  for (size_t shard = 0; shard < threads.size(); ++shard) {
    use_client_secrets(shard, files.secrets());
    absl::Status status = node->shards()[shard]->start();
    if (status.ok()) status = threads[shard]->await_initial_writes();
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status Runtime::Impl::listen_on(uint16_t port, std::optional<Protocol> protocol) {
  std::vector<Listener::Target> targets;
  for (const auto& thread : threads) {
    ShardLoop& shard = *node->shards()[targets.size()];
    targets.push_back(
        {&thread->loop().context,
         [&shard, protocol](StreamPtr stream) { shard.adopt(protocol, std::move(stream)); },
         [&shard, protocol] { return shard.connection_count(protocol); }});
  }
  auto listener = std::make_unique<Listener>(threads.front()->loop().context, std::move(targets));
  absl::Status status = listener->listen(options.host, port);
  if (status.ok()) listeners.push_back(std::move(listener));
  return status;
}

absl::Status Runtime::Impl::listen_for_redis() {
  const std::vector<uint16_t>& ports = options.redis_ports;
  for (const uint16_t port : ports) {
    absl::Status status = listen_on(port, Protocol::kRedis);
    if (status.ok()) node->set_redis_port(redis_port = port);
    if (status.ok() || ports.size() == 1) return status;
  }
  if (!ports.empty()) {
    logger->warn(
        fmt::format("the Redis listener is disabled: ports {} to {} are all in use; set redis_port",
                    ports.front(), ports.back()));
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
  if (absl::Status status = impl_->start_shards(); !status.ok()) return status;
  // Bind the ports before the threads start, so that a port conflict fails startup without a race.
  if (absl::Status status = impl_->listen(); !status.ok()) return status;
  for (const auto& thread : impl_->threads) thread->run();
  return absl::OkStatus();
}

uint16_t Runtime::redis_port() const { return impl_->redis_port; }

void Runtime::reload_secrets() {
  if (!impl_->files.reload()) return;
  impl_->use_cluster_secrets();
  // Shared, since count_down() may still run when wait() has returned.
  const auto in_use = std::make_shared<std::latch>(impl_->threads.size());
  for (size_t shard = 0; shard < impl_->threads.size(); ++shard) {
    impl_->threads[shard]->loop().post([this, shard, secrets = impl_->files.secrets(), in_use] {
      impl_->use_client_secrets(shard, secrets);
      in_use->count_down();
    });
  }
  in_use->wait();
  impl_->files.log_changes();
}

bool Runtime::shut_down(uint64_t delay_ms, const std::function<void(uint64_t ms)>& on_extended,
                        const std::function<const char*()>& interruption) {
  std::optional<bool> result;
  Shutdown& shutdown = impl_->shutdown.emplace(
      *impl_->node, impl_->shutdown_loop,
      Shutdown::Observer{on_extended,
                         [this](const auto&) { impl_->store->watchdog().begin_shutdown(); },
                         [&](bool is_complete) { result = is_complete; }});
  shutdown.begin(delay_ms);
  while (!result) {
    impl_->shutdown_loop.context.run_one_for(std::chrono::milliseconds(20));
    if (const char* const signal = result ? nullptr : interruption()) shutdown.interrupt(signal);
  }
  return *result;
}

}  // namespace vordb::io

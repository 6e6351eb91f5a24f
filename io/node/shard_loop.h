// Runs one shard. A node has several shards, each a thread with an event loop that serves some of
// the node's connections and partition replicas. This class connects the shard's deterministic
// logic (Shard) to the real clock, network and disk (Env), and to the protocol servers.
//
// Events (requests, messages, disk completions and ticks) are processed in batches called turns.
// The writes of a turn are committed together. The first event opens a turn and posts a handler
// that ends it, which runs after the handlers that are already queued. All events from one loop
// iteration thus share one commit, without any batching delay.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "core/redis/inbox.h"
#include "core/shard/shard.h"
#include "io/http/http_server.h"
#include "io/keyspace/keyspace_monitor.h"
#include "io/metrics/log_telemetry.h"
#include "io/metrics/metrics.h"
#include "io/net/asio.h"
#include "io/net/backend.h"
#include "io/node/security_file_loader.h"
#include "io/node/shard_network.h"
#include "io/node/system_clock.h"
#include "io/node/system_random.h"
#include "io/peer/peer_link_pool.h"
#include "io/peer/peer_receiver.h"
#include "io/recorder/flight_recorder.h"
#include "io/redis/redis_server.h"
#include "io/rocks/read_pool.h"
#include "io/rocks/rocks_disk.h"
#include "io/tcp/frame_server.h"

namespace vordb::io {

class ShardLoop final : public Backend {
 public:
  struct Options {
    uint16_t index = 0;
    NodeOptions node;
    FrameServerOptions frames;
    HttpServerOptions http;
    TlsAcceptorOptions tls;
    // The flight recorder is disabled if `recorder.directory` is null.
    FlightRecorder::Options recorder;
    RedisServerOptions redis = {};
    std::shared_ptr<RedisNodeState> redis_node = {};
    std::shared_ptr<NodeActivity> activity = std::make_shared<NodeActivity>();
    KeyspaceMonitor* keyspace = nullptr;  // receives this shard's configurations, if not null
  };
  // Callbacks from this shard to the rest of the node.
  struct Routes {
    // Delivers messages to another shard of this node.
    std::function<void(uint16_t shard, std::vector<Envelope> messages)> to_shard;
    // Forwards messages from other nodes to their destination shard.
    std::function<void(uint16_t shard, std::vector<ReceivedMessage> messages)> peers_to_shard;
    // Delivers the reply to an admin command.
    std::function<void(ClusterChangeReply reply)> to_operator;
  };

  // `store`, `admin`, `peers` and `audit` must outlive the loop.
  ShardLoop(Options options, RocksStore& store, NodeAdmin& admin, PeerLinkPool& peers,
            std::shared_ptr<SharedPeerState> peer_shared, Routes routes,
            std::shared_ptr<spdlog::logger> logger, AuditLog& audit);
  ~ShardLoop() override;
  ShardLoop(const ShardLoop&) = delete;
  ShardLoop& operator=(const ShardLoop&) = delete;

  // Starts the shard on the calling thread and waits until its initial writes are durable. Call it
  // before run(). Returns the error of Shard::start(), or DeadlineExceeded after 60 seconds.
  absl::Status start();

  // Starts the thread. join() or the destructor stops it.
  void run();
  void join();

  // Thread-safe. These queue a task, or messages from other shards or nodes, for this shard.
  void post(std::function<void()> task);
  void deliver(std::vector<Envelope> messages);
  void deliver_peer_messages(std::vector<ReceivedMessage> messages);

  // The callbacks of drain(), which run on the loop's thread.
  struct DrainObserver {
    // Called on every tick while requests are executing, unless they have only failed for
    // `max_failing_ms`. A request that makes no progress fails, because it times out.
    std::function<void()> on_progress;
    std::function<void()> on_drained;  // called once nothing is in flight
    uint64_t max_failing_ms = 0;
  };
  // Stops accepting requests, and completes those in flight; see ProtocolServer::stop().
  // Thread-safe.
  void drain(DrainObserver observer, bool keeps_serving_probes);
  // Ends the node's stream of pub/sub messages, and calls `done` once the other members have all of
  // it or do not respond. Call it only on shard 0. Thread-safe.
  void end_publications(std::function<void()> done);

  boost::asio::io_context& loop() { return loop_; }

  // The remaining public methods must be called on the loop's thread.
  void submit(ClientRequest&& request) override;
  bool is_saturated() const override { return shard_.is_saturated(); }
  bool is_ready() const override { return shard_.is_ready(); }
  void on_schema_violation(std::string_view constraint) override {
    telemetry_.record_violation(constraint);
  }
  ProtocolServer& server(Protocol protocol) { return *servers_[size_t(protocol)]; }
  PeerReceiver& peers() { return *receiver_; }
  // Installs new secrets and the TLS certificate, and closes the connections that were
  // authenticated with a secret that is now revoked.
  void set_secrets(const NodeSecrets& secrets);
  const std::optional<CertificateInfo>& certificate() const { return certificate_; }
  // Submits an admin command. Call it only on shard 0. The reply is delivered through
  // Routes::to_operator.
  void change_cluster(const ClusterChange& change);
  std::vector<ScrubReport> scrub_reports() const { return shard_.scrub_reports(); }
  FlightRecorder* recorder() { return recorder_.get(); }  // null if there is none
  std::shared_ptr<const Configuration> configuration() const { return shard_.configuration(); }
  NodeNumber node() const { return shard_.node(); }
  const ShardMetrics& metrics() const { return metrics_; }
  ShardStats stats() { return shard_.stats(SystemClock().wall_ms()); }
  const TelemetryCounts& telemetry() const { return telemetry_.counts(); }

 private:
  // Called on the store's threads.
  void post_disk_events(std::vector<DiskEvent> events, ReadPool& read_pool);
  void on_reply(ClientId client, ClientReply&& reply);
  void on_peer_message(uint16_t shard, ReceivedMessage& received);
  void handle_peer_message(const ReceivedMessage& received);
  void end_peer_batch();
  void schedule_inbox();
  // Returns the Env to use for a call into shard_. If the flight recorder is enabled, it first
  // records the call's arguments.
  template <typename... T>
  Env& env_for(const T&... arguments) {
    return recorder_ ? recorder_->record_call(arguments...) : env_;
  }
  void close_revoked_clients();
  void open_turn();
  void end_turn();
  void schedule_tick();
  bool is_drained() const;
  bool is_executing_requests();

  Options options_;
  Routes routes_;
  boost::asio::io_context loop_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_guard_;
  boost::asio::steady_timer tick_timer_;
  SystemClock clock_;
  SystemRandom random_;
  LogTelemetry telemetry_;
  ShardMetrics metrics_;
  ShardNetwork network_;
  std::unique_ptr<RocksDisk> disk_;
  Env env_;
  Shard shard_;
  std::unique_ptr<FlightRecorder> recorder_;
  ClientAccess access_;
  std::optional<CertificateInfo> certificate_;
  std::array<std::unique_ptr<ProtocolServer>, kProtocols> servers_;  // indexed by Protocol
  std::unique_ptr<PeerReceiver> receiver_;
  // Received peer messages that must be forwarded to other shards, indexed by destination.
  std::vector<std::vector<ReceivedMessage>> peer_outboxes_;
  // The number of peer messages that other shards have forwarded here and that are still queued.
  std::atomic<uint64_t> peer_messages_waiting_{0};
  std::shared_ptr<SharedPeerState> peer_shared_;
  redis::Inbox inbox_;  // used only on shard 0
  bool is_inbox_scheduled_ = false;
  std::function<void()> on_publications_ended_;
  struct Drain {
    DrainObserver observer;
    uint64_t failing_since_us = 0;  // the first failure after the latest success; 0: none
    bool keeps_failing = false;

    void record(const ClientReply& reply, uint64_t now_us);
  };
  std::optional<Drain> drain_;  // set from drain() until nothing is in flight
  bool is_turn_open_ = false;
  std::shared_ptr<const Configuration> last_configuration_;  // as of the previous turn
  std::thread thread_;
};

}  // namespace vordb::io

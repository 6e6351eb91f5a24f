// Runs one shard. A node has several shards, each a thread with an event loop that serves some of
// the node's connections and partition replicas. This class connects the shard's logic (Shard) to
// the protocol servers, the peer connections and the other shards.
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
#include <optional>
#include <string>
#include <vector>

#include "core/node/admin/node_platform.h"
#include "core/node/http/http_server.h"
#include "core/node/peer/peer_link_pool.h"
#include "core/node/peer/peer_receiver.h"
#include "core/node/redis/redis_server.h"
#include "core/node/runtime/deferred_messages.h"
#include "core/node/runtime/shard_network.h"
#include "core/node/runtime/shard_runner.h"
#include "core/node/tcp/frame_server.h"
#include "core/redis/inbox.h"

namespace vordb {

// What the server or the simulator provides for one shard.
struct ShardPlatform {
  EventLoop& loop;
  ShardRunner& runner;
  ClientEncryption& encryption;
};

class ShardLoop final : public Backend {
 public:
  struct Options {
    uint16_t index = 0;
    uint16_t shards = 1;
    FrameServerOptions frames = {};
    HttpServerOptions http = {};
    RedisServerOptions redis = {};
  };
  // The parts of the node that all shards share. They must outlive the shards.
  struct Shared {
    NodePlatform& platform;
    NodeAdmin& admin;
    PeerLinkPool& peers;
    AuditLog& audit;
    NodeActivity& activity;
    std::shared_ptr<SharedPeerState> peer_state;
    std::shared_ptr<RedisNodeState> redis;
    const std::vector<std::unique_ptr<ShardLoop>>& shards;
    std::function<void(ClusterChangeReply reply)> to_operator;
  };

  ShardLoop(const Options& options, const ShardPlatform& platform, Shared shared);
  ShardLoop(const ShardLoop&) = delete;
  ShardLoop& operator=(const ShardLoop&) = delete;

  // Starts the shard and its ticks. Returns the error of Shard::start().
  absl::Status start();

  // Thread-safe. These queue a task, or messages from other shards or nodes, for this shard.
  void post(EventLoop::Task task) { loop_.post(std::move(task)); }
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

  EventLoop& loop() { return loop_; }

  // The remaining public methods must be called on the loop's thread.
  void submit(ClientRequest&& request) override;
  bool is_saturated() const override { return shard_.is_saturated(); }
  bool is_ready() const override { return shard_.is_ready(); }
  void on_schema_violation(std::string_view constraint) override {
    runner_.telemetry().record_violation(constraint);
  }
  // Serves a connection to the port of `protocol`, or else to the cluster port.
  void adopt(std::optional<Protocol> protocol, StreamPtr stream);
  // The connections that count towards that port's limit. Thread-safe.
  size_t connection_count(std::optional<Protocol> protocol) const;
  ProtocolServer& server(Protocol protocol) const { return *servers_[size_t(protocol)]; }

  // Call after the secrets have changed. Closes the connections that were authenticated with a
  // secret that is now revoked.
  void set_admin_secrets(const std::vector<std::string>& secrets);

  // Submits an admin command. Call it only on shard 0. The reply is delivered through
  // Shared::to_operator.
  void change_cluster(const ClusterChange& change);
  const Shard& shard() const { return shard_; }
  std::shared_ptr<const Configuration> configuration() const { return shard_.configuration(); }
  NodeNumber node() const { return shard_.node(); }
  ShardStats stats() const { return shard_.stats(loop_.system.unix_us() / 1000); }
  ShardSample sample() const { return {metrics_, stats(), runner_.telemetry_counts()}; }

 private:
  uint64_t steady_us() const { return loop_.system.steady_us(); }
  void on_reply(ClientId client, ClientReply&& reply);
  void on_peer_message(uint16_t shard, ReceivedMessage& received);
  void end_peer_batch();
  void receive(ReceivedMessage& received);
  void release_deferred();
  void flush_deltas();
  void schedule_inbox();
  void close_revoked_clients();
  void open_turn();
  void end_turn();
  void schedule_tick();
  bool is_drained() const;
  bool is_executing_requests();

  const uint16_t index_;
  const Shared shared_;
  EventLoop& loop_;
  ShardRunner& runner_;
  const Shard& shard_ = runner_.shard();
  Timer tick_timer_{loop_};
  uint64_t next_delta_flush_us_ = 0;  // the earliest time to send deferrable deltas
  bool is_delta_flush_scheduled_ = false;
  Timer delta_timer_{loop_};
  DeferredMessages deferred_;
  ShardMetrics metrics_;
  ShardNetwork network_;
  ClientAccess access_;
  std::array<std::unique_ptr<ProtocolServer>, kProtocols> servers_;  // indexed by Protocol
  std::unique_ptr<PeerReceiver> receiver_;
  // Received peer messages that must be forwarded to other shards, indexed by destination.
  std::vector<std::vector<ReceivedMessage>> peer_outboxes_;
  // The number of peer messages that other shards have forwarded here and that are still queued.
  std::atomic<uint64_t> peer_messages_waiting_{0};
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
};

}  // namespace vordb

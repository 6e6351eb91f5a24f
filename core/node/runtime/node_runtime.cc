#include "core/node/runtime/node_runtime.h"

#include <algorithm>
#include <utility>

namespace vordb {
namespace {

uint32_t per_shard(uint64_t total, uint16_t shards) {
  return uint32_t((total + shards - 1) / shards);
}

PeerOptions peer_options(const NodeRuntimeOptions& options) {
  PeerOptions peers = options.peers;
  // A delta or a snapshot page may hold several values of the maximum size. Stored values can be
  // larger than a frame, so a small frame limit must not lower the default.
  peers.max_message_bytes =
      std::max(peers.max_message_bytes, 4 * uint64_t{options.max_frame_bytes});
  peers.max_connections = per_shard(options.descriptors.peer_connections, options.node.shards);
  peers.max_queue_bytes = std::max(peers.max_queue_bytes, peers.max_message_bytes);
  peers.features = options.node.features;
  peers.accept_plaintext = options.accept_plaintext;
  return peers;
}

ShardLoop::Options loop_options(const NodeRuntimeOptions& options) {
  const uint16_t shards = options.node.shards;
  ShardLoop::Options loop{.shards = shards};
  loop.frames.max_connections = per_shard(options.descriptors.tcp_connections, shards);
  loop.frames.max_frame_bytes = options.max_frame_bytes;
  loop.frames.idle_timeout_ms = options.idle_timeout_ms;
  loop.frames.budget = BufferBudget(options.max_held_bytes, shards);
  loop.redis = {.max_connections = per_shard(options.descriptors.redis_connections, shards),
                // A stopping worker pushes all its jobs back with one command.
                .max_request_bytes = std::min(4 * options.max_frame_bytes, 64u << 20),
                .idle_timeout_ms = options.idle_timeout_ms,
                .budget = BufferBudget(options.max_held_bytes, shards)};
  loop.http.max_connections = per_shard(options.descriptors.http_connections, shards);
  loop.http.idle_timeout_ms = options.idle_timeout_ms;
  loop.http.metrics_enabled = options.metrics_enabled;
  loop.http.host_names = options.host_names;
  return loop;
}

}  // namespace

NodeRuntime::NodeRuntime(const NodeRuntimeOptions& options, NodePlatform& platform,
                         const PeerEncryption& encryption, AuditLog& audit,
                         const std::vector<ShardPlatform>& shards)
    : system_(shards.front().loop.system),
      platform_(platform),
      peer_state_(std::make_shared<SharedPeerState>(peer_options(options), options.node.node_id,
                                                    system_, encryption)),
      redis_(std::make_shared<RedisNodeState>(options.version, options.node.node_id, system_,
                                              platform)),
      admin_(options.node, {options.version, options.missing_protections, options.descriptors},
             system_, platform, peers_, activity_, shards_) {
  activity_.set_slow_threshold_us(options.slow_request_ms * 1000);
  const ShardLoop::Shared shared{
      platform,
      admin_,
      peers_,
      audit,
      activity_,
      peer_state_,
      redis_,
      shards_,
      [this](ClusterChangeReply reply) { admin_.complete_command(std::move(reply)); }};
  ShardLoop::Options loop = loop_options(options);
  std::vector<EventLoop*> loops;
  for (const ShardPlatform& shard : shards) {
    loop.index = uint16_t(shards_.size());
    loop.frames.budget = loop.frames.budget.for_shard(loop.index);
    loop.redis.budget = loop.redis.budget.for_shard(loop.index);
    shards_.push_back(std::make_unique<ShardLoop>(loop, shard, shared));
    loops.push_back(&shard.loop);
  }
  peer_state_->report_source = [this](auto done) { admin_.report(std::move(done)); };
  peer_state_->on_link_change = [this](const std::string& address, bool is_open, uint64_t id) {
    if (is_open) peers_.reconnect_data_link(address);
    shards_.front()->deliver(
        {Envelope{ActorId{ActorKind::kMembership, 0, {}}, LinkChanged{address, is_open, id}}});
  };
  peers_.attach(std::move(loops));
}

NodeRuntime::~NodeRuntime() {
  peers_.stop();
  admin_.detach();
  shards_.clear();
}

void NodeRuntime::set_redis_port(uint16_t port) {
  redis_->set_port(port);
  admin_.set_redis_port(port);
}

}  // namespace vordb

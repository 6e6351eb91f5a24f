// A whole node, as the server and the simulator run it: its shards with their client connections,
// its links to the other nodes, and its admin service. The caller provides the event loops, the
// disk and the listening sockets.
//
// Each shard's thread runs its own connections, timers and node logic. Shards communicate by
// posting messages. The statistics, the Redis subscriptions and the peer links are shared, and
// protected by locks, which no thread holds across two tasks.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "core/api/node_options.h"
#include "core/node/runtime/admin_service.h"
#include "core/node/runtime/shard_loop.h"

namespace vordb {

struct NodeRuntimeOptions {
  NodeOptions node;              // includes the number of shards
  std::string version;           // of the binary
  DescriptorBudget descriptors;  // total for all shards
  // The memory budget for client connections (see BufferBudget). The binary protocol and the Redis
  // protocol each have a budget of this size.
  uint64_t max_held_bytes = 256ull << 20;
  uint32_t max_frame_bytes = 16u << 20;
  uint64_t idle_timeout_ms = 60000;
  bool metrics_enabled = true;
  uint64_t slow_request_ms = 100;
  HostNames host_names;
  bool accept_plaintext = false;
  PeerOptions peers;  // its limits and features are derived from the fields above
  std::vector<std::string> missing_protections;  // see NodeStatus
};

class NodeRuntime {
 public:
  // `shards` has an element for each shard. All references must outlive the runtime. The caller
  // then starts each shard, in order, with ShardLoop::start().
  NodeRuntime(const NodeRuntimeOptions& options, NodePlatform& platform,
              const PeerEncryption& encryption, AuditLog& audit,
              const std::vector<ShardPlatform>& shards);
  // The event loops must have stopped, and must not run their remaining tasks.
  ~NodeRuntime();
  NodeRuntime(const NodeRuntime&) = delete;
  NodeRuntime& operator=(const NodeRuntime&) = delete;

  // Call before the event loops start.
  void set_redis_port(uint16_t port);

  const std::vector<std::unique_ptr<ShardLoop>>& shards() const { return shards_; }
  NodePlatform& platform() { return platform_; }
  NodeActivity& activity() { return activity_; }
  PeerLinkPool& peers() { return peers_; }
  AdminService& admin() { return admin_; }
  const RedisNodeState& redis() const { return *redis_; }

 private:
  System& system_;
  NodePlatform& platform_;
  const std::shared_ptr<SharedPeerState> peer_state_;
  PeerLinkPool peers_{peer_state_};
  NodeActivity activity_{system_};
  const std::shared_ptr<RedisNodeState> redis_;
  std::vector<std::unique_ptr<ShardLoop>> shards_;
  AdminService admin_;
};

}  // namespace vordb

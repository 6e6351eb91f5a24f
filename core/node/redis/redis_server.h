// A shard's server for the Redis protocol. It handles I/O and limits, and passes the commands of
// each connection to a session (core/redis/session.h).
//
// Replies are written in the order of the commands. Many clients send a whole pipeline before they
// read, so a Redis connection may buffer far more replies than a binary protocol connection. All
// methods except the constructor must be called on the event loop's thread.
#pragma once

#include <cstdint>
#include <memory>

#include "core/node/connection/buffer_budget.h"
#include "core/node/connection/protocol_server.h"
#include "core/node/redis/redis_node_state.h"

namespace vordb {

struct RedisServerOptions {
  uint32_t max_connections = 1000;
  uint32_t max_request_bytes = 16u << 20;
  // Closes a connection that has not logged in, or does not read its replies; 0 = never.
  uint64_t idle_timeout_ms = 60000;
  BufferBudget budget{256ull << 20};  // for the buffers of all connections
};

class RedisServer final : public ProtocolServer {
 public:
  // All references must outlive the server.
  RedisServer(EventLoop& loop, Backend& backend, const RedisServerOptions& options,
              ShardMetrics& metrics, ClientAccess& access, std::shared_ptr<RedisNodeState> node);

 private:
  std::shared_ptr<ServerConnection> make_connection(StreamPtr socket,
                                                    ConnectionSlotId slot_id) override;
  std::string encode_rejection(Rejection reason) override;
};

}  // namespace vordb

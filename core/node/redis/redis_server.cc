#include "core/node/redis/redis_server.h"

#include <utility>

#include "core/node/redis/redis_connection.h"

namespace vordb {

namespace {

ConnectionLimits redis_limits(const RedisServerOptions& options) {
  return {.max_connections = options.max_connections,
          .max_frame_bytes = options.max_request_bytes,
          .idle_timeout_ms = options.idle_timeout_ms,
          .max_retained_buffer_bytes = 256u << 10,
          .max_in_flight = 1000,
          .max_request_bytes = 16u << 20,
          .max_response_bytes = 8u << 20,
          .max_unsent_bytes = 64u << 20,
          .budget = options.budget};
}

}  // namespace

RedisServer::RedisServer(EventLoop& loop, Backend& backend, const RedisServerOptions& options,
                         ShardMetrics& metrics, ClientAccess& access,
                         std::shared_ptr<RedisNodeState> node)
    : ProtocolServer(std::make_shared<SharedRedisState>(loop, backend, metrics, access,
                                                        redis_limits(options), std::move(node))) {}

std::shared_ptr<ServerConnection> RedisServer::make_connection(StreamPtr socket,
                                                               ConnectionSlotId slot_id) {
  return std::make_shared<RedisConnection>(
      std::move(socket), std::static_pointer_cast<SharedRedisState>(shared_), slot_id);
}

std::string RedisServer::encode_rejection(Rejection reason) {
  if (reason == Rejection::kStopping)
    return "-LOADING this node is shutting down; retry on another node\r\n";
  return reason == Rejection::kTooManyConnections
             ? "-ERR max number of clients reached\r\n"
             : "-ERR this port requires TLS; for redis-cli, use --tls --cacert FILE\r\n";
}

}  // namespace vordb

#include "core/node/tcp/frame_server.h"

#include <utility>

#include "core/node/tcp/frame_connection.h"

namespace vordb {

namespace {

ConnectionLimits frame_limits(const FrameServerOptions& options) {
  return {.max_connections = options.max_connections,
          .max_frame_bytes = options.max_frame_bytes,
          .idle_timeout_ms = options.idle_timeout_ms,
          .max_retained_buffer_bytes = 256u << 10,
          .max_in_flight = options.max_in_flight,
          .max_request_bytes = 16u << 20,
          .max_response_bytes = 8u << 20,
          .max_unsent_bytes = options.max_unsent_bytes,
          .budget = options.budget};
}

}  // namespace

FrameServer::FrameServer(EventLoop& loop, Backend& backend, const FrameServerOptions& options,
                         ShardMetrics& metrics, ClientAccess& access)
    : ProtocolServer(std::make_shared<SharedFrameState>(loop, backend, metrics, access,
                                                        frame_limits(options), options)) {}

std::shared_ptr<ServerConnection> FrameServer::make_connection(StreamPtr socket,
                                                               ConnectionSlotId slot_id) {
  return std::make_shared<FrameConnection>(
      std::move(socket), std::static_pointer_cast<SharedFrameState>(shared_), slot_id);
}

std::string FrameServer::encode_rejection(Rejection reason) {
  ClientError error =
      reason == Rejection::kTooManyConnections
          ? ClientError{ErrorCode::kUnavailable, Outcome::kRejected, "too many connections",
                        "close unused connections, or raise tcp_max_connections and the open file "
                        "limit"}
      : reason == Rejection::kStopping
          ? shutting_down_error()
          : ClientError{ErrorCode::kBadRequest, Outcome::kRejected, "this port requires TLS",
                        "connect with TLS; for vordb-cli, use --ca-file or --tls"};
  std::string frame;
  shared_->codec.encode(0, {}, ClientReply::from_error(std::move(error)), &frame);
  return frame;
}

}  // namespace vordb

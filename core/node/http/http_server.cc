#include "core/node/http/http_server.h"

#include <utility>

#include "core/node/http/http_connection.h"

namespace vordb {

namespace {

ConnectionLimits http_limits(const HttpServerOptions& options) {
  return {.max_connections = options.max_connections,
          .has_probe_reserve = true,
          .idle_timeout_ms = options.idle_timeout_ms,
          .request_timeout_ms = options.request_timeout_ms,
          .max_retained_buffer_bytes = 64u << 10,
          .max_in_flight = 100,
          .max_request_bytes = 1u << 20,
          .max_response_bytes = 1u << 20,
          .max_unsent_bytes = 1u << 20};
}

}  // namespace

HttpServer::HttpServer(EventLoop& loop, Backend& backend, NodeAdmin& admin,
                       const HttpServerOptions& options, ShardMetrics& metrics,
                       ClientAccess& access)
    : ProtocolServer(std::make_shared<SharedHttpState>(loop, backend, metrics, access,
                                                       http_limits(options), admin, options)) {}

std::shared_ptr<ServerConnection> HttpServer::make_connection(StreamPtr socket,
                                                              ConnectionSlotId slot_id) {
  return std::make_shared<HttpConnection>(
      std::move(socket), std::static_pointer_cast<SharedHttpState>(shared_), slot_id);
}

std::string HttpServer::encode_rejection(Rejection reason) {
  const HttpResponse response =
      reason == Rejection::kTooManyConnections ? too_many_connections_error()
      : reason == Rejection::kStopping
          ? http_error(503, "not_ready", "this node is shutting down; retry on another node")
          : http_error(
                400, "bad_request",
                "this port requires TLS; use https://, or vordb-cli with --ca-file or --tls");
  std::string bytes;
  append_response(response, false, false, &bytes);
  return bytes;
}

}  // namespace vordb

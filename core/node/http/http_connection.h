// One server-side HTTP connection. It parses requests, submits them to the backend or to NodeAdmin,
// and writes the responses in request order.
//
// Data requests are pipelined; the backend preserves their order where it matters. An admin request
// is a barrier: it starts after all earlier requests have completed, and later requests wait for
// it, because it can change their results.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/node/connection/server_connection.h"
#include "core/node/http/http_routes.h"
#include "core/node/http/http_server.h"

namespace vordb {

struct SharedHttpState : SharedServerState {
  SharedHttpState(EventLoop& io, Backend& node_backend, ShardMetrics& shard_metrics,
                  ClientAccess& client_access, const ConnectionLimits& connection_limits,
                  NodeAdmin& node_admin, const HttpServerOptions& server_options)
      : SharedServerState(io, node_backend, shard_metrics, client_access, Protocol::kHttp,
                          connection_limits),
        admin(node_admin),
        options(server_options) {}

  NodeAdmin& admin;
  const HttpServerOptions options;
};

// Serializes `response` and appends it to `out`. With `head_only`, the body is omitted but
// Content-Length still gives its size.
void append_response(const HttpResponse& response, bool head_only, bool keep_alive,
                     std::string* out);

HttpResponse too_many_connections_error();

struct PendingHttpRequest : PendingRequest {
  HttpEcho echo;
  UserId user = kNoUser;
  bool count_in_metrics = false;  // include the request in the request metrics
  bool head_only = false;
  bool keep_alive = true;
  uint32_t bytes = 0;     // body size
  uint64_t start_us = 0;  // arrival of the first byte

  void reset() {
    completed = count_in_metrics = false;
    bytes = 0;
    clear_for_reuse(echo.key);
    clear_for_reuse(echo.bucket);
    clear_for_reuse(encoded_response);
  }
};

class HttpConnection final : public PipelinedConnection<PendingHttpRequest> {
 public:
  HttpConnection(StreamPtr socket, const std::shared_ptr<SharedHttpState>& shared,
                 ConnectionSlotId slot_id);
  ~HttpConnection() override;

  bool complete(uint32_t number, ClientReply&& reply) override;
  void finish() override;

 private:
  struct Parser;

  void handle_input() override;
  bool prepare_read() override;
  bool check_request_timeout(uint64_t now_us) override;
  size_t parser_bytes() const override;
  void on_closed() override;

  bool parse_some();
  bool validate_head();
  bool authenticate();
  void on_parse_error(boost::system::error_code error);
  void handle_request();
  void start_admin_call();
  void start_probe();
  void start_activity_call();
  void on_admin_response(const HttpResponse& response);
  void respond(uint32_t number, const HttpResponse& response);
  void reject_and_close(const HttpResponse& response);

  template <typename T>
  std::function<void(T)> response_callback(std::function<HttpResponse(const T&)> make_response);
  AdminCallback<AdminOutcome> audited_callback(const char* action);

  const SharedHttpState& http_;     // *shared_, downcast
  std::string authorization_;       // the last Authorization header that login_ accepted
  const bool is_loopback_;          // the client connected to a loopback address
  std::unique_ptr<Parser> parser_;  // null between requests

  // State of the request being parsed.
  bool head_only_ = false;
  bool keep_alive_ = true;
  bool is_over_limit_ = false;     // the connection could not be admitted
  bool continue_pending_ = false;  // send "100 Continue" after all earlier responses
  uint64_t start_us_ = 0;
  std::string context_;
  std::string idempotency_key_;
  std::optional<ClientError> login_error_;

  std::optional<HttpRoute> admin_route_;  // set if the newest request is an admin request
  bool admin_call_started_ = false;
};

}  // namespace vordb

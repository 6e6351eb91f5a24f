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

#include "io/connection/server_connection.h"
#include "io/http/http_routes.h"
#include "io/http/http_server.h"

namespace vordb::io {

struct HttpShared : ServerShared {
  HttpShared(boost::asio::io_context& io, Backend& to, ShardMetrics& counts, ClientAccess& checks,
             const ConnectionLimits& bounds, NodeAdmin& node, const HttpServerOptions& with)
      : ServerShared(io, to, counts, checks, Protocol::kHttp, bounds), admin(node), options(with) {}

  NodeAdmin& admin;
  const HttpServerOptions options;
};

// Serializes `response` and appends it to `out`. With `head_only`, the body is omitted but
// Content-Length still gives its size.
void append_response(const HttpResponse& response, bool head_only, bool keep_alive,
                     std::string* out);

struct HttpWaiting : WaitingRequest {
  HttpEcho echo;
  UserId user = kNoUser;
  bool counted = false;  // whether to count it in the request metrics
  bool head_only = false;
  bool keep_alive = true;
  uint32_t bytes = 0;     // body size
  uint64_t start_us = 0;  // arrival of the first byte

  void forget() {
    answered = counted = false;
    bytes = 0;
    clear_for_reuse(echo.key);
    clear_for_reuse(echo.bucket);
    clear_for_reuse(answer);
  }
};

class HttpConnection final : public PipelinedConnection<HttpWaiting> {
 public:
  HttpConnection(Socket socket, const std::shared_ptr<HttpShared>& shared, ConnectionPlace place);
  ~HttpConnection() override;

  bool complete(uint32_t number, ClientReply&& reply) override;
  void finish() override;

 private:
  struct Parser;

  void handle_input() override;
  bool prepare_read() override;
  bool check_request_time(uint64_t now_us) override;
  size_t parser_bytes() const override;
  void on_closed() override;

  bool parse_some();
  bool accept_head();
  bool authenticate();
  void on_parse_error(boost::system::error_code error);
  void handle_request();
  void ask_node();
  void on_node_answer(const HttpResponse& response);
  void respond(uint32_t number, const HttpResponse& response);
  void refuse(const HttpResponse& response);

  template <typename T>
  std::function<void(T)> answer_as(std::function<HttpResponse(const T&)> make);
  Answer<AdminOutcome> audited_answer(const char* shown_action);

  const HttpShared& http_;          // *shared_
  std::string authorization_;       // the last Authorization header that login_ accepted
  const bool local_;                // the client connected to a loopback address
  std::unique_ptr<Parser> parser_;  // null between requests

  // State of the request being parsed.
  bool head_only_ = false;
  bool keep_alive_ = true;
  bool owes_continue_ = false;  // send "100 Continue" after all earlier responses
  uint64_t start_us_ = 0;
  std::string context_;
  std::string idempotency_key_;
  std::optional<ClientError> login_error_;

  std::optional<HttpRoute> to_node_;  // the newest request, if it is an admin request
  bool node_asked_ = false;
};

}  // namespace vordb::io

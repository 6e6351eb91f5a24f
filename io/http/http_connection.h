// One HTTP connection: bytes in, requests to the backend or the node, answers out in order. Data
// requests are in flight together; the backend carries out those of one connection in their order
// where it matters. A question to the node is asked once all before it are answered, and what the
// client has sent behind it waits, because the node may change what the requests around it see.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/wire/client_codec.h"
#include "io/http/http_routes.h"
#include "io/http/http_server.h"
#include "io/net/connection_table.h"
#include "io/net/frame_buffer.h"
#include "io/net/gentle_closer.h"
#include "io/net/reply_ring.h"
#include "io/net/resume_queue.h"

namespace vordb::io {

class HttpConnection;

// What the connections of one server share.
struct HttpShared {
  HttpShared(boost::asio::io_context& io, Backend& to, NodeAdmin& node,
             const HttpServerOptions& with, ShardMetrics& counts, ClientAccess& checks)
      : loop(io),
        backend(to),
        admin(node),
        options(with),
        metrics(counts),
        access(checks),
        closer(closing_max(with.max_connections)),
        ready(io) {
    codec.observe([this](std::string_view constraint) { backend.violated(constraint); });
  }

  boost::asio::io_context& loop;
  Backend& backend;
  NodeAdmin& admin;
  HttpServerOptions options;
  ShardMetrics& metrics;
  ClientAccess& access;
  ClientCodec codec;
  GentleCloser closer;
  UnauthenticatedPool unauthenticated;
  ConnectionTable<HttpConnection> table;
  ResumeQueue<HttpConnection> ready;
  bool stopped = false;  // the server is gone: handlers that still run do nothing
};

// Appends the bytes of an answer. `head_only`: the body is left out, its length is told.
void append_response(const HttpResponse& response, bool head_only, bool keep_alive,
                     std::string* out);

struct HttpWaiting : WaitingRequest {
  HttpEcho echo;
  UserId user = kNoUser;
  bool counted = false;  // in the metrics: what was asked is known
  bool head_only = false;
  bool keep_alive = true;
  uint32_t bytes = 0;     // of its body
  uint64_t start_us = 0;  // its first byte

  void forget() {
    answered = counted = false;
    bytes = 0;
    clear_for_reuse(echo.key);
    clear_for_reuse(echo.bucket);
    clear_for_reuse(answer);
  }
};

class HttpConnection : public Resumable, public std::enable_shared_from_this<HttpConnection> {
 public:
  HttpConnection(Socket socket, std::shared_ptr<HttpShared> shared,
                 ConnectionTable<HttpConnection>::Place place);
  ~HttpConnection();

  void start();

  // The backend's answer to request `number`. False if it does not wait.
  bool complete(uint32_t number, ClientReply&& reply);

  // Writes what is ready, goes on with what it had stopped for.
  void resume();

  // Answers what was asked, then closes.
  void finish();
  void end_if_revoked() {
    if (!closed_ && login_.revoke_if_withdrawn()) finish();
  }
  void close();

  // Ends what is idle, stuck or too slow.
  void check_time(uint64_t now_us);

 private:
  struct Parser;

  void read();
  void on_read(boost::system::error_code error, size_t bytes);
  void go_on();
  void handle_input();
  bool parse_some();
  bool accept_head();
  bool authenticate();
  void on_parse_error(boost::system::error_code error);
  void handle_request();
  void ask_node();
  void on_node_answer(const HttpResponse& response);
  bool paused() const;
  void respond(uint32_t number, const HttpResponse& response);
  void refuse(const HttpResponse& response);
  void flush();
  void on_written(boost::system::error_code error);
  void update_pool_entry();
  void release_if_unused();

  template <typename T>
  std::function<void(T)> answer_as(std::function<HttpResponse(const T&)> make);
  Answer<AdminOutcome> audited_answer(const char* shown_action);

  Socket socket_;
  const bool plain_ = !socket_.is_encrypted();
  std::shared_ptr<HttpShared> shared_;
  ConnectionTable<HttpConnection>::Place place_;
  Login login_{shared_->access.users, shared_->access.audit, socket_.remote_address()};
  std::string authorization_;            // the header that login_ has accepted
  const bool local_;                     // it came to a loopback address
  UnauthenticatedPool::Id pool_id_ = 0;  // 0: not in the pool
  FrameBuffer in_;
  std::unique_ptr<Parser> parser_;  // null between requests
  std::string out_;
  std::string writing_;

  // Of the request that is being parsed.
  bool head_only_ = false;
  bool keep_alive_ = true;
  bool owes_continue_ = false;  // "100 Continue", once all before it are answered
  uint64_t start_us_ = 0;
  std::string context_;
  std::string idempotency_key_;
  std::optional<ClientError> login_error_;

  ReplyRing<HttpWaiting> ring_;
  uint64_t requests_bytes_ = 0;       // of unanswered requests
  std::optional<HttpRoute> to_node_;  // the newest request, if it is a question to the node
  bool node_asked_ = false;

  uint64_t last_active_us_;
  bool reading_ = false;
  bool write_active_ = false;
  bool handling_ = false;       // input: answers are written when the loop over it ends
  bool no_more_input_ = false;  // the client has shut its side
  bool close_after_ = false;    // once all is answered and written; nothing more is taken
  bool closed_ = false;
  bool released_ = false;
};

}  // namespace vordb::io

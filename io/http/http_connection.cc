#include "io/http/http_connection.h"

#include <algorithm>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <limits>
#include <utility>

#include "absl/strings/escaping.h"
#include "io/access/secret_file.h"
#include "io/http/http_head.h"
#include "io/http/web_page_guard.h"
#include "io/net/asio.h"
#include "io/net/steady_time.h"

namespace vordb::io {

namespace http = boost::beast::http;
using boost::system::error_code;

namespace {

bool is_loopback(const boost::asio::ip::tcp::socket& socket) {
  error_code error;
  const boost::asio::ip::address own = socket.local_endpoint(error).address();
  if (!own.is_v6() || !own.to_v6().is_v4_mapped()) return own.is_loopback();
  return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, own.to_v6()).is_loopback();
}

}  // namespace

struct HttpConnection::Parser {
  explicit Parser(const HttpServerOptions& options) {
    request.header_limit(options.max_head_bytes);
    // Stop after the headers so that they are validated before the body is read. accept_head() sets
    // the body limit.
    request.eager(false);
    request.body_limit(std::numeric_limits<uint64_t>::max());
  }

  // An estimate: each header is a separate allocation with list and tree links.
  size_t memory_bytes() const {
    constexpr size_t kBytesPerHeader = 80;
    return head_bytes + kBytesPerHeader * head_lines + request.get().body().capacity();
  }

  http::request_parser<http::string_body> request;
  size_t head_bytes = 0;  // parsed so far
  size_t head_lines = 0;  // counted only before login
  bool head_accepted = false;
};

HttpConnection::HttpConnection(Socket socket, const std::shared_ptr<HttpShared>& shared,
                               ConnectionPlace place)
    : PipelinedConnection(std::move(socket), shared, place),
      http_(*shared),
      local_(is_loopback(socket_.transport())) {}

HttpConnection::~HttpConnection() = default;

// ---- input ----

size_t HttpConnection::parser_bytes() const {
  return (parser_ ? parser_->memory_bytes() : 0) + context_.capacity();
}

bool HttpConnection::prepare_read() {
  if (to_node_) return false;
  reserve_input(0);
  return true;
}

void HttpConnection::handle_input() {
  while (!closed_) {
    if (to_node_) {
      if (node_asked_ || ring_.size() > 1) return;
      ask_node();
    } else if (close_after_ || paused() || !parse_some()) {
      break;
    }
  }
  if (!owes_continue_ || !ring_.empty()) return;
  owes_continue_ = false;
  out_ += "HTTP/1.1 100 Continue\r\n\r\n";
}

// Returns false if no further progress is possible with the buffered input.
bool HttpConnection::parse_some() {
  if (parser_ == nullptr) {
    // Empty lines between requests are allowed (RFC 9112, 2.2).
    const std::string_view bytes = in_.unused();
    in_.use(std::min(bytes.find_first_not_of("\r\n"), bytes.size()));
    if (in_.unused().empty()) return false;
    parser_ = std::make_unique<Parser>(http_.options);
    start_us_ = last_active_us_;
  }
  const std::string_view bytes = in_.unused();
  if (bytes.empty()) return false;
  error_code error;
  const size_t used = parser_->request.put(boost::asio::buffer(bytes.data(), bytes.size()), error);
  in_.use(used);
  if (!parser_->head_accepted) {
    // Beast applies header_limit() to each put() separately.
    parser_->head_bytes += used;
    if (parser_->head_bytes > http_.options.max_head_bytes) error = http::error::header_limit;
    if (login_.is_restricted())
      parser_->head_lines += size_t(std::count(bytes.begin(), bytes.begin() + used, '\n'));
  }
  if (!error && parser_->request.is_header_done() && !parser_->head_accepted && !accept_head())
    return false;
  if (error == http::error::need_more) {
    if (in_.unused().size() >= http_.options.max_head_bytes) {
      refuse(http_error(431, "too_large",
                        "the request headers, a chunk header or the trailers are too large"));
    }
    return false;
  }
  if (error) {
    on_parse_error(error);
  } else if (parser_->request.is_done()) {
    handle_request();
  }
  return true;
}

bool HttpConnection::accept_head() {
  Parser& parser = *parser_;
  const HttpHead& head = parser.request.get();
  head_only_ = head.method() == http::verb::head;
  std::optional<HeadProblem> problem = check_framing(head);
  if (!problem) problem = check_web_page(head, local_, http_.options.names);
  if (!problem) problem = check_supported(head);
  std::optional<std::string> context, key;
  if (!problem) problem = read_single(head, "X-Vordb-Context", &context);
  if (!problem) problem = read_single(head, "Idempotency-Key", &key);
  context_.clear();
  if (!problem && context &&
      (context->size() > 4096 || !absl::WebSafeBase64Unescape(*context, &context_))) {
    problem = HeadProblem{
        400, "invalid X-Vordb-Context; send the value from an earlier response unchanged"};
  }
  if (!problem && key && (key->empty() || key->size() > 64)) {
    problem = HeadProblem{400, "Idempotency-Key must be 1 to 64 bytes long"};
  }
  if (problem) {
    if (problem->status == 403) login_.record_refusal(kNoUser, "request", "", problem->word);
    refuse(http_error(problem->status, problem->word, problem->message));
    return false;
  }
  if (shared_->access.users.is_on() && !authenticate()) return false;
  const uint64_t max_body_bytes = http_.options.max_body_bytes;
  if (parser.request.content_length().value_or(0) > max_body_bytes) {
    on_parse_error(http::error::body_limit);
    return false;
  }
  parser.request.body_limit(max_body_bytes);
  idempotency_key_ = key ? std::move(*key) : std::string();
  // Decided before the body is parsed, so that trailers cannot change it.
  keep_alive_ =
      head.version() >= 11 && parser.request.keep_alive() && !login_.has_failed_too_often();
  parser.head_accepted = true;
  parser.request.eager(true);
  owes_continue_ = !parser.request.is_done() && expects_continue(head) && in_.unused().empty();
  return true;
}

// Authenticates the request whose headers were just parsed. Returns false if it was rejected and
// the connection is closing. For small requests, a failure is kept in login_error_ instead.
bool HttpConnection::authenticate() {
  const HttpHead& head = parser_->request.get();
  const auto field = head[http::field::authorization];
  const std::string_view shown(field.data(), field.size());
  login_error_.reset();
  if (shown.empty()) {
    authorization_.clear();
    login_.log_out();
  } else if (!equal_in_constant_time(shown, authorization_)) {
    login_error_ = login_.log_in(basic_credentials(shown));
    authorization_ = login_error_ ? "" : shown;
    if (login_error_) shared_->metrics.login_failed(Protocol::kHttp);
  }
  const bool is_long = parser_->request.chunked() ||
                       parser_->request.content_length().value_or(0) > kUnauthenticatedBytesMax;
  if (login_.allows_large_requests() || !is_long) return true;
  refuse(to_http(login_error_ ? *login_error_ : login_.refuse_stranger("request")));
  return false;
}

void HttpConnection::on_parse_error(error_code error) {
  if (error == http::error::header_limit)
    return refuse(http_error(431, "too_large", "the request line and headers are too large"));
  if (error == http::error::body_limit) {
    return refuse(http_error(413, "too_large",
                             "the request body exceeds the limit of " +
                                 std::to_string(http_.options.max_body_bytes) + " bytes"));
  }
  if (error == http::error::bad_version)
    return refuse(http_error(505, "bad_request", "only HTTP/1.0 and HTTP/1.1 are supported"));
  refuse(http_error(400, "bad_request", "malformed HTTP request"));
}

// ---- requests ----

void HttpConnection::handle_request() {
  auto message = parser_->request.release();
  parser_.reset();
  owes_continue_ = false;
  if (!keep_alive_) close_after_ = true;
  const uint32_t number = ring_.push();
  HttpWaiting& waiting = ring_.at(number);
  waiting.head_only = head_only_;
  waiting.keep_alive = keep_alive_;
  waiting.bytes = uint32_t(message.body().size());
  waiting.start_us = start_us_;
  requests_bytes_ += waiting.bytes;
  if (login_error_) return respond(number, to_http(*login_error_));
  waiting.user = login_.user();
  HttpRequest request;
  request.method = head_only_ ? "GET" : std::string(message.method_string());
  request.body = std::move(message.body());
  request.context = std::move(context_);
  request.idempotency_key = std::move(idempotency_key_);
  // "OPTIONS *" addresses the whole server and is treated like "OPTIONS /".
  const bool whole = request.method == "OPTIONS" && message.target() == "*";
  std::optional<HttpTarget> target = parse_target(
      whole ? "/" : std::string_view(message.target().data(), message.target().size()));
  if (!target) {
    return respond(number,
                   http_error(400, "bad_request", "malformed request path or query string"));
  }
  request.target = std::move(*target);

  HttpRoute routed = route(std::move(request), shared_->codec);
  waiting.echo = std::move(routed.echo);
  waiting.counted = routed.counted;
  if (waiting.user == kNoUser && (routed.data || routed.counted))
    routed.answer = to_http(login_.refuse_stranger(to_string(waiting.echo.operation)));
  if (routed.answer) {
    if (waiting.counted) {
      shared_->metrics.count(waiting.echo.operation, Protocol::kHttp, RequestStatus::kError,
                             steady_us() - start_us_);
    }
    return respond(number, *routed.answer);
  }
  if (routed.admin) {
    to_node_ = std::move(routed);
    return;
  }
  routed.data->user = waiting.user;
  submit(number, *std::move(routed.data));
}

bool HttpConnection::complete(uint32_t number, ClientReply&& reply) {
  if (!ring_.waits(number)) return false;
  const HttpWaiting& waiting = ring_.at(number);
  login_.review(waiting.user, waiting.echo.operation, waiting.echo.bucket, &reply);
  if (waiting.counted) {
    const HttpEcho& echo = waiting.echo;
    shared_->metrics.count(counted_operation(echo.operation, echo.by_bucket_type, reply),
                           Protocol::kHttp, status_of(reply), steady_us() - waiting.start_us);
  }
  last_active_us_ = steady_us();
  respond(number, closed_ ? HttpResponse{} : to_http(waiting.echo, std::move(reply)));
  after_complete();
  return true;
}

// ---- output ----

void HttpConnection::respond(uint32_t number, const HttpResponse& response) {
  ring_.answer(number, &out_, [&](const HttpWaiting& waiting, std::string* out) {
    requests_bytes_ -= waiting.bytes;
    if (!closed_) append_response(response, waiting.head_only, waiting.keep_alive, out);
  });
}

// Responds and closes the connection, because the end of the rejected request cannot be located in
// the input.
void HttpConnection::refuse(const HttpResponse& response) {
  close_after_ = true;
  owes_continue_ = false;
  const uint32_t number = ring_.push();
  HttpWaiting& waiting = ring_.at(number);
  waiting.head_only = head_only_ && parser_->request.is_header_done();
  waiting.keep_alive = false;
  parser_.reset();
  respond(number, response);
}

// ---- shutdown ----

void HttpConnection::finish() {
  close_after_ = true;
  if (!ring_.empty()) ring_.at(ring_.newest()).keep_alive = false;
  cancel_read();
  go_on();
}

void HttpConnection::on_closed() {
  if (!to_node_) return;
  // The admin call may never complete.
  to_node_.reset();
  respond(ring_.newest(), {});
}

bool HttpConnection::check_request_time(uint64_t now_us) {
  if (parser_ == nullptr) return false;
  if (has_expired(start_us_, shared_->limits.request_timeout_ms, now_us)) {
    refuse(http_error(408, "timeout", "the request took too long to arrive"));
    flush();
    // Ends the pending read. The connection closes once the response has been written.
    no_more_input_ = true;
    socket_.end_receiving();
  }
  return true;
}

}  // namespace vordb::io

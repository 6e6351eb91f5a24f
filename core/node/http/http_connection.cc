#include "core/node/http/http_connection.h"

#include <algorithm>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/beast/http/string_body.hpp>
#include <limits>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "core/node/access/remaining_access.h"
#include "core/node/access/secret_hash.h"
#include "core/node/http/http_head.h"
#include "core/node/http/static_files.h"
#include "core/node/http/web_page_guard.h"
#include "core/storage/causal_token.h"

namespace vordb {

namespace http = boost::beast::http;
using boost::system::error_code;

HttpResponse too_many_connections_error() {
  return http_error(503, "unavailable",
                    "too many connections; close unused connections, or raise tcp_max_connections");
}

struct HttpConnection::Parser {
  explicit Parser(const HttpServerOptions& options) {
    request.header_limit(options.max_head_bytes);
    // Stop after the headers so that they are validated before the body is read. validate_head()
    // sets the body limit.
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

HttpConnection::HttpConnection(StreamPtr socket, const std::shared_ptr<SharedHttpState>& shared,
                               ConnectionSlotId slot_id)
    : PipelinedConnection(std::move(socket), shared, slot_id),
      http_(*shared),
      is_loopback_(socket_->is_loopback()) {}

HttpConnection::~HttpConnection() = default;

// ---- input ----

size_t HttpConnection::parser_bytes() const {
  return (parser_ ? parser_->memory_bytes() : 0) + context_.capacity();
}

bool HttpConnection::prepare_read() {
  if (admin_route_) return false;
  reserve_input(0);
  return true;
}

void HttpConnection::handle_input() {
  while (!is_closed_) {
    if (admin_route_) {
      if (admin_call_started_ || ring_.size() > 1) return;
      start_admin_call();
    } else if (close_when_done_ || is_paused() || !parse_some()) {
      break;
    }
  }
  if (!continue_pending_ || !ring_.empty()) return;
  continue_pending_ = false;
  out_ += "HTTP/1.1 100 Continue\r\n\r\n";
}

// Returns false if no further progress is possible with the buffered input.
bool HttpConnection::parse_some() {
  if (parser_ == nullptr) {
    // Empty lines between requests are allowed (RFC 9112, 2.2).
    const std::string_view bytes = in_.unread();
    in_.consume(std::min(bytes.find_first_not_of("\r\n"), bytes.size()));
    if (in_.unread().empty()) return false;
    parser_ = std::make_unique<Parser>(http_.options);
    start_us_ = last_active_us_;
  }
  const std::string_view bytes = in_.unread();
  if (bytes.empty()) return false;
  error_code error;
  const size_t used = parser_->request.put(boost::asio::buffer(bytes.data(), bytes.size()), error);
  in_.consume(used);
  if (!parser_->head_accepted) {
    // Beast applies header_limit() to each put() separately.
    parser_->head_bytes += used;
    if (parser_->head_bytes > http_.options.max_head_bytes) error = http::error::header_limit;
    if (login_.is_restricted())
      parser_->head_lines += size_t(std::count(bytes.begin(), bytes.begin() + used, '\n'));
  }
  if (!error && parser_->request.is_header_done() && !parser_->head_accepted && !validate_head())
    return false;
  if (error == http::error::need_more) {
    if (in_.unread().size() >= http_.options.max_head_bytes) {
      reject_and_close(http_error(
          431, "too_large", "the request headers, a chunk header or the trailers are too large"));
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

bool HttpConnection::validate_head() {
  Parser& parser = *parser_;
  const HttpHead& head = parser.request.get();
  head_only_ = head.method() == http::verb::head;
  std::optional<HeadError> problem = check_framing(head);
  if (!problem) problem = check_browser_request(head, is_loopback_, http_.options.host_names);
  if (!problem) problem = check_supported(head);
  std::optional<std::string> context, key;
  if (!problem) problem = read_single_header(head, "X-Vordb-Context", &context);
  if (!problem) problem = read_single_header(head, "Idempotency-Key", &key);
  context_.clear();
  if (!problem && context &&
      (!absl::WebSafeBase64Unescape(*context, &context_) || context_.size() > kMaxTokenBytes)) {
    problem = HeadError{
        400, "invalid X-Vordb-Context; send the value from an earlier response unchanged"};
  }
  if (!problem && key && (key->empty() || key->size() > 64)) {
    problem = HeadError{400, "Idempotency-Key must be 1 to 64 bytes long"};
  }
  if (problem) {
    if (problem->status == 403) login_.record_rejection(kNoUser, "request", "", problem->code);
    reject_and_close(http_error(problem->status, problem->code, problem->message));
    return false;
  }
  if (shared_->access.authenticator.is_enabled() && !authenticate()) return false;
  const uint64_t max_body_bytes = http_.options.max_body_bytes;
  if (parser.request.content_length().value_or(0) > max_body_bytes) {
    on_parse_error(http::error::body_limit);
    return false;
  }
  parser.request.body_limit(max_body_bytes);
  idempotency_key_ = key ? std::move(*key) : std::string();
  // Unauthenticated connections stay evictable, so they need no admission.
  is_over_limit_ = !login_.is_restricted() && !try_admit();
  // Decided before the body is parsed, so that trailers cannot change it.
  keep_alive_ = head.version() >= 11 && parser.request.keep_alive() &&
                !login_.has_failed_too_often() && !is_over_limit_ &&
                activity().draining_since_us() == 0;
  parser.head_accepted = true;
  parser.request.eager(true);
  continue_pending_ = !parser.request.is_done() && expects_continue(head) && in_.unread().empty();
  return true;
}

// Authenticates the request whose headers were just parsed. Returns false if it was rejected and
// the connection is closing. For small requests, a failure is kept in login_error_ instead.
bool HttpConnection::authenticate() {
  const HttpHead& head = parser_->request.get();
  const auto field = head[http::field::authorization];
  const std::string_view authorization(field.data(), field.size());
  login_error_.reset();
  if (authorization.empty()) {
    authorization_.clear();
    login_.log_out();
  } else if (!equal_in_constant_time(authorization, authorization_)) {
    login_error_ = login_.log_in(basic_credentials(authorization));
    authorization_ = login_error_ ? "" : authorization;
    if (login_error_) shared_->metrics.on_login_failed(Protocol::kHttp);
  }
  const bool is_large = parser_->request.chunked() ||
                        parser_->request.content_length().value_or(0) > kMaxUnauthenticatedBytes;
  if (login_.allows_large_requests() || !is_large) return true;
  reject_and_close(
      to_http(login_error_ ? *login_error_ : login_.reject_unauthenticated("request")));
  return false;
}

void HttpConnection::on_parse_error(error_code error) {
  if (error == http::error::header_limit)
    return reject_and_close(
        http_error(431, "too_large", "the request line and headers are too large"));
  if (error == http::error::body_limit) {
    return reject_and_close(http_error(413, "too_large",
                                       "the request body exceeds the limit of " +
                                           std::to_string(http_.options.max_body_bytes) +
                                           " bytes"));
  }
  if (error == http::error::bad_version)
    return reject_and_close(
        http_error(505, "bad_request", "the supported HTTP versions are 1.0 and 1.1"));
  reject_and_close(http_error(400, "bad_request", "malformed HTTP request"));
}

// ---- requests ----

void HttpConnection::handle_request() {
  auto message = parser_->request.release();
  parser_.reset();
  continue_pending_ = false;
  if (!keep_alive_) close_when_done_ = true;
  const uint32_t number = ring_.push();
  PendingHttpRequest& pending = ring_.at(number);
  pending.head_only = head_only_;
  pending.keep_alive = keep_alive_;
  pending.bytes = uint32_t(message.body().size());
  pending.start_us = start_us_;
  in_flight_bytes_ += pending.bytes;
  if (login_error_) return respond(number, to_http(*login_error_));
  pending.user = login_.user();
  HttpRequest request;
  request.method = head_only_ ? "GET" : std::string(message.method_string());
  request.body = std::move(message.body());
  request.context = std::move(context_);
  request.idempotency_key = std::move(idempotency_key_);
  // "OPTIONS *" addresses the whole server and is treated like "OPTIONS /".
  const bool is_asterisk = request.method == "OPTIONS" && message.target() == "*";
  std::optional<HttpTarget> target = parse_target(
      is_asterisk ? "/" : std::string_view(message.target().data(), message.target().size()));
  if (!target) {
    return respond(number,
                   http_error(400, "bad_request", "malformed request path or query string"));
  }
  request.target = std::move(*target);

  HttpRoute routed = route(std::move(request), shared_->codec);
  pending.echo = std::move(routed.echo);
  pending.count_in_metrics = routed.count_in_metrics;
  if (pending.user == kNoUser && (routed.data || routed.count_in_metrics))
    routed.response = to_http(login_.reject_unauthenticated(to_string(pending.echo.operation)));
  // An immediate response, such as that of /healthz, needs nothing from the stopping node.
  if (serves_only_probes() && !routed.response && routed.admin != AdminCall::kReadiness &&
      routed.admin != AdminCall::kHealthProbe) {
    routed.response = to_http(shutting_down_error());
  }
  if (is_over_limit_ && routed.data) {
    shared_->metrics.on_connection_rejected(Protocol::kHttp);
    return respond(number, too_many_connections_error());
  }
  if (routed.response) {
    if (pending.count_in_metrics) {
      shared_->metrics.record_request(pending.echo.operation, Protocol::kHttp,
                                      RequestStatus::kError, steady_us() - start_us_);
    }
    return respond(number, *routed.response);
  }
  if (routed.admin) {
    admin_route_ = std::move(routed);
    return;
  }
  routed.data->user = pending.user;
  submit(number, *std::move(routed.data));
}

bool HttpConnection::complete(uint32_t number, ClientReply&& reply) {
  if (!ring_.is_pending(number)) return false;
  const PendingHttpRequest& pending = ring_.at(number);
  login_.audit_reply(pending.user, pending.echo.operation, pending.echo.bucket, &reply);
  if (pending.count_in_metrics) {
    const HttpEcho& echo = pending.echo;
    record_request({operation_for_metrics(echo.operation, echo.by_bucket_type, reply),
                    classify_reply(reply), pending.start_us, pending.user, reply.timing,
                    echo.bucket, echo.key});
  }
  last_active_us_ = steady_us();
  // NOLINTNEXTLINE(performance-move-const-arg): a false positive; the reply is moved
  respond(number, is_closed_ ? HttpResponse{} : to_http(pending.echo, std::move(reply)));
  after_complete();
  return true;
}

// ---- output ----

void HttpConnection::respond(uint32_t number, const HttpResponse& response) {
  ring_.respond(number, &out_, [&](const PendingHttpRequest& pending, std::string* out) {
    in_flight_bytes_ -= pending.bytes;
    if (!is_closed_) append_response(response, pending.head_only, pending.keep_alive, out);
  });
}

// Responds and closes the connection, because the end of the rejected request cannot be located in
// the input.
void HttpConnection::reject_and_close(const HttpResponse& response) {
  close_when_done_ = true;
  continue_pending_ = false;
  const uint32_t number = ring_.push();
  PendingHttpRequest& pending = ring_.at(number);
  pending.head_only = head_only_ && parser_->request.is_header_done();
  pending.keep_alive = false;
  parser_.reset();
  respond(number, response);
}

// ---- shutdown ----

void HttpConnection::finish() {
  close_when_done_ = true;
  if (!ring_.empty()) ring_.at(ring_.newest_number()).keep_alive = false;
  make_progress();
}

void HttpConnection::on_closed() {
  if (!admin_route_) return;
  // The admin call may never complete.
  admin_route_.reset();
  respond(ring_.newest_number(), {});
}

bool HttpConnection::check_request_timeout(uint64_t now_us) {
  if (parser_ == nullptr) return false;
  if (has_expired(start_us_, shared_->limits.request_timeout_ms, now_us)) {
    reject_and_close(http_error(408, "timeout", "the request took too long to arrive"));
    flush();
  }
  return true;
}

// HttpConnection's handling of admin requests.

namespace {

std::string changed_object(const HttpRoute& routed) {
  const ClusterChange& change = routed.change;
  if (routed.number) return std::to_string(*routed.number);
  if (change.kind == ClusterChange::Kind::kBucket) {
    const BucketUpdate& update = change.bucket;
    std::string text = update.name;
    if (const Quorum w(update.write_quorum, update.write_share); w != 0)
      text += " write_quorum=" + to_string(w);
    if (const Quorum r(update.read_quorum, update.read_share); r != 0)
      text += " read_quorum=" + to_string(r);
    if (update.ttl_seconds) text += " ttl_seconds=" + std::to_string(*update.ttl_seconds);
    return text;
  }
  if (change.kind != ClusterChange::Kind::kUser) {
    std::vector<std::string> words = change.survivors;
    if (!change.node.empty()) words.push_back(change.node);
    if (!change.site.empty()) words.push_back("site=" + change.site);
    if (change.accept_loss) words.emplace_back("accept_loss");
    return absl::StrJoin(words, " ");
  }
  std::map<std::string, uint32_t> merged;
  for (const Grant& grant : change.user.grants) merged[grant.pattern] |= grant.permissions;
  std::string text = change.user.name;
  for (const auto& [pattern, permissions] : merged)
    text += " " + to_string(Grant{permissions, pattern});
  return text;
}

std::optional<std::vector<std::string>> grant_texts(const std::vector<User>& users,
                                                    const std::string& name) {
  for (const User& user : users) {
    if (user.name != name) continue;
    std::vector<std::string> texts;
    texts.reserve(user.grants.size());
    for (const Grant& grant : user.grants) texts.push_back(to_string(grant));
    return texts;
  }
  return std::nullopt;
}

}  // namespace

// Returns a callback for NodeAdmin. It may run on any thread, and dispatches the response to the
// connection's event loop.
template <typename T>
std::function<void(T)> HttpConnection::response_callback(
    std::function<HttpResponse(const T&)> make_response) {
  return [weak = weak_from_this(), shared = shared_,
          make_response = std::move(make_response)](const T& result) {
    shared->loop.dispatch([weak, response = make_response(result)] {
      if (const auto self = weak.lock())
        static_cast<HttpConnection&>(*self).on_admin_response(response);
    });
  };
}

// Returns the callback for the command in admin_route_. The outcome is audited even if the client
// has disconnected.
AdminCallback<AdminOutcome> HttpConnection::audited_callback(const char* action) {
  AdminCallback<AdminOutcome> callback = response_callback<AdminOutcome>(
      [action, change = admin_route_->change.user,
       enabled = shared_->access.authenticator.is_enabled()](AdminOutcome result) {
        for (std::string& warning : remaining_access_warnings(change, result.users, enabled))
          result.warnings.push_back(std::move(warning));
        return to_http(result, action);
      });
  AuditEntry entry =
      login_.audit_entry(login_.user(), admin_route_->action, changed_object(*admin_route_));
  return [callback, entry, name = admin_route_->change.user.name,
          &audit = shared_->access.audit](AdminOutcome result) mutable {
    entry.outcome = result.error ? audit_outcome(*result.error) : "ok";
    entry.grants = grant_texts(result.users, name);
    audit.record(entry);
    callback(std::move(result));
  };
}

// Executes admin_route_. All earlier requests must have completed.
void HttpConnection::start_admin_call() {
  admin_call_started_ = true;
  HttpRoute& routed = *admin_route_;
  if (const auto error = login_.authorize(required_permission(*routed.admin), routed.action,
                                          routed.change.bucket.name))
    return on_admin_response(to_http(*error));
  NodeAdmin& admin = http_.admin;
  const auto as_http = [](const auto& result) { return to_http(result); };
  switch (*routed.admin) {
    case AdminCall::kStatus:
      return admin.status(response_callback<NodeStatus>(as_http));
    case AdminCall::kReadiness:
    case AdminCall::kHealthProbe:
      return start_probe();
    case AdminCall::kHealth:
      return admin.health(response_callback<ClusterHealth>(as_http));
    case AdminCall::kStaticFile:
      return on_admin_response(static_file_response(routed.action));
    case AdminCall::kListMembers:
      return admin.members(response_callback<MembersInfo>(as_http));
    case AdminCall::kRingStatus:
      return admin.ring(response_callback<RingInfo>(as_http));
    case AdminCall::kHandoffStatus:
      return admin.handoff_status(response_callback<HandoffInfo>(as_http));
    case AdminCall::kRepairStatus:
      return admin.repair_status(response_callback<RepairInfo>(as_http));
    case AdminCall::kListUsers:
      return on_admin_response(to_http(shared_->access.authenticator.configuration().users));
    case AdminCall::kPlanChange:
      return admin.preview_change(std::move(routed.plan), response_callback<PlanInfo>(as_http));
    case AdminCall::kUpdateBucket:
    case AdminCall::kChangeCluster:
      return admin.change_cluster(routed.change, audited_callback(""));
    case AdminCall::kStartScrub:
      return admin.start_scrub(routed.change.node, audited_callback("full_sync_triggered"));
    case AdminCall::kSaveRecording:
      return admin.save_recording(audited_callback("recording_kept"));
    case AdminCall::kMetrics:
      break;
    default:
      return start_activity_call();
  }
  if (!http_.options.metrics_enabled) {
    return on_admin_response(http_error(404, "not_found", "metrics are disabled"));
  }
  admin.metrics(response_callback<std::string>([](const std::string& text) {
    HttpResponse response;
    response.content_type = "text/plain; version=0.0.4; charset=utf-8";
    response.body = text;
    return response;
  }));
}

void HttpConnection::start_probe() {
  const HttpRoute& routed = *admin_route_;
  http_.admin.status(response_callback<NodeStatus>(
      [&activity = activity(), &system = shared_->loop.system, max_lag_ms = routed.max_lag_ms,
       draining_status = routed.draining_status,
       has_body = routed.admin == AdminCall::kReadiness](const NodeStatus& status) {
        HttpResponse response = readiness_response(status, max_lag_ms, draining_status);
        if (response.status == 200) activity.record_probe(Protocol::kHttp, system.steady_us());
        if (has_body) return response;
        response.body.clear();
        response.allow = "GET";
        return response;
      }));
}

// Executes the admin calls that concern the stored data and the activity of clients.
void HttpConnection::start_activity_call() {
  NodeAdmin& admin = http_.admin;
  const AdminCall call = *admin_route_->admin;
  const std::optional<uint64_t> number = admin_route_->number;
  const UserId user = login_.user();
  const auto for_user = [user](const auto& result) { return to_http(result, user); };
  switch (call) {
    case AdminCall::kScrubStatus:
      return admin.scrub_status(response_callback<ScrubInfo>(for_user));
    case AdminCall::kLargestKeys:
    case AdminCall::kFindLargestKeys:
      return admin.largest_keys(call == AdminCall::kFindLargestKeys,
                                response_callback<LargestKeys>(for_user));
    case AdminCall::kCompactionStatus:
      return admin.compaction(
          /*start=*/false,
          response_callback<CompactionStatus>([](const auto& status) { return to_http(status); }));
    case AdminCall::kCompact:
      return admin.compaction(/*start=*/true, [done = audited_callback("compaction_started")](
                                                  const CompactionStatus&) { done({}); });
    case AdminCall::kListClients:
      return on_admin_response(
          clients_response(activity().clients(), shared_->access.authenticator.configuration()));
    case AdminCall::kCloseClient:
      if (activity().close_client(*number)) return audited_callback("client_closed")({});
      return on_admin_response(http_error(404, "not_found",
                                          "this node has no client with the ID " +
                                              std::to_string(*number) +
                                              "; IDs are specific to a node"));
    case AdminCall::kResetSlowLog:
      if (number) activity().set_slow_threshold_us(*number * 1000);
      activity().reset_slow_log();
      return audited_callback("slowlog_reset")({});
    default:
      break;
  }
  admin.member_reports(response_callback<MemberReports>([call, user](const MemberReports& members) {
    return call == AdminCall::kUsage     ? usage_response(members)
           : call == AdminCall::kSlowLog ? slow_log_response(members, user)
           : call == AdminCall::kHotKeys ? hot_keys_response(members, user)
                                         : slow_clients_response(members);
  }));
}

void HttpConnection::on_admin_response(const HttpResponse& response) {
  if (!admin_route_) return;  // the connection has been closed
  admin_route_.reset();
  admin_call_started_ = false;
  last_active_us_ = steady_us();
  respond(ring_.newest_number(), response);
  // The shard may be on the call stack, so a pipelined request must not start yet.
  after_complete();
}

// Serialization of HTTP responses (declared in core/node/http/http_connection.h).

void append_response(const HttpResponse& response, bool head_only, bool keep_alive,
                     std::string* out) {
  const auto status = boost::beast::http::int_to_status(unsigned(response.status));
  const auto reason = boost::beast::http::obsolete_reason(status);
  *out += "HTTP/1.1 ";
  *out += std::to_string(response.status);
  *out += ' ';
  out->append(reason.data(), reason.size());
  const auto add_field = [out](std::string_view name, std::string_view value) {
    *out += "\r\n";
    *out += name;
    *out += ": ";
    *out += value;
  };
  add_field("Content-Type", response.content_type);
  add_field("Content-Length", std::to_string(response.body.size()));
  if (!response.context.empty())
    add_field("X-Vordb-Context", absl::WebSafeBase64Escape(response.context));
  if (response.expires_at_ms != 0)
    add_field("X-Vordb-Expires-At", std::to_string(response.expires_at_ms));
  if (!response.allow.empty()) add_field("Allow", response.allow);
  if (response.status == 401) add_field("WWW-Authenticate", R"(Basic realm="VorDB")");
  if (response.status == 503) add_field("Retry-After", "1");
  *out += response.extra_headers;
  if (!keep_alive) add_field("Connection", "close");
  *out += "\r\n\r\n";
  if (!head_only) *out += response.body;
}

}  // namespace vordb

#include "core/node/redis/redis_connection.h"

#include <algorithm>

#include "core/api/caught_errors.h"
#include "core/redis/job.h"
#include "core/redis/unsupported.h"
#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/text.h"
#include "core/types/redis/data/number_text.h"

namespace vordb {

namespace {

// Under memory pressure, only requests and replies above this size are rejected.
constexpr uint64_t kLargeRedisBytes = 64u << 10;
// The reply bytes that one connection may buffer. Beyond this, large results of reads are rejected.
constexpr uint64_t kMaxHeldReplyBytes = 192u << 20;
// A script can cost as much as thousands of other commands, so the coordinator's limit on requests
// would admit more than can run before their timeout. Beyond this many in a shard, a connection has
// one script in flight, and its further ones wait in its socket.
constexpr size_t kMaxPipelinedScripts = 32;

// A web page can make a browser send an HTTP request whose body consists of inline commands.
bool looks_like_http(std::string_view name) {
  return redis::matches_keyword(name, "post") || redis::matches_keyword(name, "host:");
}

// The arguments need not be valid.
std::optional<std::string_view> find_first_key(const redis::Command& command,
                                               redis::Arguments arguments) {
  if (const size_t index = uint8_t(command.keys.first); index != 0)
    return index < arguments.size() ? std::optional(arguments[index]) : std::nullopt;
  std::string error;
  const redis::Command* const resolved = redis::resolve_command(arguments, &error);
  if (!resolved) return std::nullopt;
  const std::vector<std::string_view> keys = redis::keys_of(*resolved, arguments);
  return keys.empty() ? std::nullopt : std::optional(keys[0]);
}

bool is_script(const redis::Command* command) {
  return command && command->has(redis::Command::kScript);
}

// Whether Redis would not have started the command.
bool is_rejection(std::string_view error) {
  return error.starts_with("-NOAUTH") || error.starts_with("-NOPERM") ||
         error.starts_with("-ERR wrong number") || error.starts_with("-ERR unknown subcommand");
}

RequestStatus status_of_reply(std::string_view reply) {
  if (reply == "$-1\r\n" || reply == "_\r\n") return RequestStatus::kNotFound;
  if (!redis::is_error(reply)) return RequestStatus::kOk;
  for (const std::string_view code :
       {"-NOREPLICAS", "-UNCERTAIN", "-CLUSTERDOWN", "-LOADING", "-READONLY", "-OOM"}) {
    if (reply.starts_with(code)) return RequestStatus::kUnavailable;
  }
  return RequestStatus::kError;
}

}  // namespace

RedisConnection::RedisConnection(StreamPtr socket, const std::shared_ptr<SharedRedisState>& shared,
                                 ConnectionSlotId slot_id)
    : PipelinedConnection(std::move(socket), shared, slot_id),
      server_state_(*shared),
      session_(*this, {}) {
  session_.client.id = record_.id;
  session_.client.address = record_.address;
  session_.client.connected_at_us = wall_us();
  session_.update_client_list();
}

uint64_t RedisConnection::wall_us() const { return shared_->loop.system.unix_us(); }

uint64_t RedisConnection::monotonic_us() const { return steady_us(); }

std::function<void()> RedisConnection::make_waker() {
  return [&loop = shared_->loop, weak = weak_from_this()] {
    loop.post([weak] {
      if (const std::shared_ptr<ServerConnection> connection = weak.lock()) connection->resume();
    });
  };
}

std::optional<ClientError> RedisConnection::log_in(const Credentials& credentials) {
  // Clients recognize the message of Redis.
  if (!login_.is_enabled()) {
    return rejected(ErrorCode::kBadRequest,
                    "AUTH <password> called without any password configured for the default user",
                    "set admin_secret_file on the nodes, or omit the password");
  }
  std::optional<ClientError> error = login_.log_in(credentials);
  if (error) shared_->metrics.on_login_failed(Protocol::kRedis);
  if (error && login_.has_failed_too_often()) close_when_done_ = true;
  return error;
}

// Applications also use PING, so it fails only where a load balancer depends on it.
bool RedisConnection::fails_health_checks() const {
  const uint64_t since_us = activity().draining_since_us();
  return since_us != 0 && record_.connected_us >= since_us && !has_used_database_ &&
         activity().is_probed(Protocol::kRedis, since_us);
}

std::vector<redis::ClientInfo> RedisConnection::clients() const {
  std::vector<redis::ClientInfo> all = server_state_.node->clients();
  const std::vector<pb::ClientReport> reports = activity().clients();
  for (redis::ClientInfo& client : all) {
    const auto report = std::ranges::lower_bound(reports, client.id, {}, &pb::ClientReport::id);
    if (report == reports.end() || report->id() != client.id) continue;
    client.idle_ms = report->idle_ms();
    client.unsent_bytes = report->unsent_bytes();
  }
  return all;
}

std::vector<redis::SlowRequest> RedisConnection::slow_log() const {
  std::vector<redis::SlowRequest> requests;
  for (const pb::SlowRequestReport& slow : activity().slow_requests()) {
    requests.push_back({slow.id(), slow.time_ms(), slow.duration_us(), slow.operation(),
                        slow.bucket(), slow.key(), slow.address(), slow.client_name()});
  }
  return requests;
}

// A negative threshold, which disables the slow log, corresponds to a huge unsigned one.
std::map<std::string, std::string> RedisConnection::parameters() const {
  return {{"slowlog-log-slower-than", std::to_string(int64_t(activity().slow_threshold_us()))},
          {"slowlog-max-len", std::to_string(NodeActivity::kSlowLogEntries)}};
}

void RedisConnection::set_slow_threshold_us(uint64_t threshold_us) {
  activity().set_slow_threshold_us(threshold_us);
}

// ---- input ----

bool RedisConnection::is_backlogged() const {
  return !is_within_budget() && unsent_bytes() > kLargeRedisBytes;
}

bool RedisConnection::prepare_read() {
  if (has_parsed_command_ || session_.awaits_messages || is_backlogged()) return false;
  // While a client waits for elements, only a read can show that it has gone.
  if (session_.is_blocking() && in_.unread().size() >= kLargeRedisBytes) {
    if (!session_.client.is_blocked) return false;
    if (in_.unread().size() >= shared_->limits.max_frame_bytes) {
      fail_and_close("ERR too many commands follow a blocked one; wait for its reply first");
      shared_->resume_queue.add(*this);
      return false;
    }
  }
  reserve_input(parser_.expected_bytes());
  update_held_bytes();
  // The input of a client that has yet to log in may hold commands that follow its AUTH.
  if (in_.capacity() <= FrameBuffer::kSmallBytes || ServerConnection::try_make_room()) return true;
  fail_and_close("OOM too many large requests are buffered; try again later");
  return false;
}

void RedisConnection::run_slice(absl::FunctionRef<void(uint64_t end_us)> work) {
  TurnBudget& turn = *server_state_.turn;
  has_deferred_input_ = awaits_turn_ || turn.is_spent();
  if (has_deferred_input_) {
    if (std::exchange(awaits_turn_, true)) return update_held_bytes();
    turn.wait(last_slice_us_, [this, weak = weak_from_this()] {
      const std::shared_ptr<ServerConnection> alive = weak.lock();
      if (!alive) return;
      awaits_turn_ = false;
      resume();
    });
    return update_held_bytes();
  }
  const uint64_t start_us = steady_us();
  work(start_us + TurnBudget::kSliceUs);
  update_held_bytes();
  // A slice that only continues a write says nothing about the cost of the next command.
  const uint64_t duration_us = steady_us() - start_us;
  last_slice_us_ = std::max(duration_us, last_slice_us_ / 2);
  turn.charge(duration_us);
  if (has_deferred_input_ || session_.has_ready_jobs()) shared_->resume_queue.add(*this);
}

void RedisConnection::handle_input() {
  if (is_disconnected_) session_.disconnect();
  if (no_more_input_ || close_when_done_) session_.end_input();
  run_slice([this](uint64_t end_us) {
    session_.resume_jobs();
    start_commands(end_us);
    if (session_.subscriber != 0) send_messages();
  });
}

void RedisConnection::start_commands(uint64_t end_us) {
  while (!is_closed_ && !close_when_done_ && !is_paused() && !is_backlogged()) {
    if (session_.awaits_messages) send_messages();
    // A parsed command would stop the reads that detect the end of a blocked client.
    if (is_closed_ || session_.awaits_messages || session_.is_blocking() || !parse_next()) return;
    if (!parser_.arguments().empty() &&
        (!session_.can_start(parser_.arguments()) || awaits_scripts() || awaits_key_counts()))
      return;
    has_parsed_command_ = false;
    in_.consume(parser_.consumed_bytes());
    if (!parser_.arguments().empty()) start_command();
    parser_.release_arguments();
    has_deferred_input_ = !in_.unread().empty() && steady_us() >= end_us;
    if (has_deferred_input_) return;
  }
}

// Returns whether the parser holds a complete command.
bool RedisConnection::parse_next() {
  if (has_parsed_command_) return true;
  const bool is_trusted = login_.allows_large_requests();
  const auto status = parser_.parse(
      in_.unread(), is_trusted ? shared_->limits.max_frame_bytes : kMaxUnauthenticatedBytes,
      !is_trusted);
  if (status == redis::RequestParser::Status::kError) fail_and_close(parser_.error());
  has_parsed_command_ = status == redis::RequestParser::Status::kComplete;
  return has_parsed_command_;
}

bool RedisConnection::awaits_scripts() const {
  return scripts_in_flight_ != 0 && server_state_.scripts_in_flight >= kMaxPipelinedScripts &&
         is_script(redis::find_command(parser_.arguments()[0]));
}

// Returns true while the parsed command is an INFO that waits for a new estimate.
bool RedisConnection::awaits_key_counts() {
  if (parser_.arguments()[0].size() != 4 || !redis::matches_keyword(parser_.arguments()[0], "info"))
    return false;
  if (key_counts_ == KeyCounts::kRequested && !no_more_input_) return true;
  NodePlatform& platform = server_state_.node->platform();
  if (std::exchange(key_counts_, KeyCounts::kNotRequested) != KeyCounts::kNotRequested ||
      no_more_input_ || login_.user() == kNoUser || platform.is_usage_fresh())
    return false;
  key_counts_ = KeyCounts::kRequested;
  platform.await_usage(shared_->loop, [this, alive = shared_from_this()] {
    key_counts_ = KeyCounts::kAvailable;
    resume();
  });
  return true;
}

uint32_t RedisConnection::number_of(uint32_t command_id) const {
  const uint32_t newest = ring_.newest_number();
  return newest - ((newest - command_id) & redis::Session::kCommandIdMask);
}

uint32_t RedisConnection::push_command(const redis::Command* command, size_t bytes) {
  const uint32_t number = ring_.push();
  RedisCommand& pending = ring_.at(number);
  pending.command = pending.counted = command;
  pending.bytes = uint32_t(bytes);
  pending.start_us = last_active_us_;
  pending.timing = {};
  pending.key.clear();
  in_flight_bytes_ += bytes;
  scripts_in_flight_ += is_script(command);
  server_state_.scripts_in_flight += is_script(command);
  return number;
}

void RedisConnection::record_key(const redis::Command& command, std::string_view key,
                                 RedisCommand& pending) {
  if (!session_.transaction) {
    pending.key.assign(key);
    if (command.procedure == redis::procedure::multi) transaction_key_.emplace();
  } else if (command.procedure == redis::procedure::exec) {
    pending.key = transaction_key_.value_or("");
  } else if (command.procedure == redis::procedure::select) {
    transaction_key_.reset();
  } else if (transaction_key_ && transaction_key_->empty()) {
    transaction_key_->assign(key);
  }
}

void RedisConnection::start_command() {
  const redis::Arguments arguments = parser_.arguments();
  const redis::Command* const command = redis::find_command(arguments[0]);
  if (!command && looks_like_http(arguments[0])) {
    login_.record_rejection(login_.user(), "connect", "",
                            "HTTP request on the Redis port, possibly from a web page");
    close_when_done_ = true;
    return;
  }
  const uint32_t number = push_command(command, parser_.consumed_bytes());
  if (command) {
    const std::optional<std::string_view> key = find_first_key(*command, arguments);
    record_key(*command, key.value_or("").substr(0, kMaxReportedKeyBytes), ring_.at(number));
    if (!command->on_key && command->keys.first == 0) {
      std::string error;
      if (const redis::Command* const resolved = redis::resolve_command(arguments, &error))
        ring_.at(number).counted = resolved;
    }
    if (command->has(redis::Command::kBlocks)) activity().record_blocking_pop();
    has_used_database_ |= key || command->has(redis::Command::kScript);
    has_checked_health_ |= command->procedure == redis::procedure::ping ||
                           command->procedure == redis::procedure::role;
  }
  session_.start(number, arguments, parser_.encoded());
}

void RedisConnection::fail_and_close(std::string_view error) {
  close_when_done_ = true;
  respond(push_command(nullptr, 0), redis::encode_error(error));
}

// ---- output ----

// The backlog stays in the broker, where subscribers share it. Each completed write takes more.
void RedisConnection::send_messages() {
  const char* const reason = session_.take_messages(ring_.empty(), is_within_budget(), &out_);
  if (!reason) return;
  shared_->metrics.on_connection_rejected(Protocol::kRedis);
  login_.record_rejection(login_.user(), "subscribe", "",
                          std::string("the subscriber was disconnected: ") + reason);
  close();
}

void RedisConnection::respond(uint32_t command_id, std::string_view reply) {
  const uint32_t number = number_of(command_id);
  const redis::Command* const command = ring_.at(number).command;
  scripts_in_flight_ -= is_script(command);
  server_state_.scripts_in_flight -= is_script(command);
  const bool reads = command && command->flags == redis::Command::kReads;
  // A command without flags, such as CLIENT LIST, has no effect if its reply is large.
  if (reply.size() > kLargeRedisBytes &&
      (unsent_bytes() + ring_.held_bytes() > kMaxHeldReplyBytes || !try_make_room()) &&
      (reads || (command && command->flags == 0)))
    reply = "-OOM too many large replies are buffered; read them before sending more commands\r\n";
  ring_.respond(number, &out_, [&](const RedisCommand& pending, std::string* out) {
    record_reply(pending, reply);
    in_flight_bytes_ -= pending.bytes;
    if (!is_closed_) out->append(reply);
  });
  if (reply.size() > kLargeRedisBytes) update_held_bytes();
}

void RedisConnection::record_reply(const RedisCommand& pending, std::string_view reply) {
  const redis::Command* const command = pending.command;
  const bool has_failed = redis::is_error(reply);
  if (has_failed) record_error(command, reply);
  if (!command) return record_.requests.add(1);
  if (command->procedure == redis::procedure::exec && reply.starts_with('*')) {
    std::string_view rest = reply;
    redis::take_number(rest);
    // The first replies are enough to notice a problem, and a transaction can have 400,000.
    for (int left = 1000; left > 0 && !rest.empty(); --left) {
      if (const std::string_view each = redis::take_reply(rest); redis::is_error(each))
        record_error(command, each);
    }
  }
  const bool reads = command->flags == redis::Command::kReads;
  const Operation operation = command->has(redis::Command::kWrites) ? Operation::kRedisWrite
                              : reads || command->on_key            ? Operation::kRedisRead
                                                                    : Operation::kPing;
  const RequestStatus status = status_of_reply(reply);
  if (reads && status == RequestStatus::kNotFound) record_.misses.add(1);
  if (reads && status == RequestStatus::kOk && !pending.key.empty()) record_.hits.add(1);
  // A wait for elements is not latency.
  const uint64_t start_us = std::max(pending.start_us, session_.unblocked_us());
  const bool has_timing = pending.timing.local_us + pending.timing.remote_us != 0;
  const uint64_t duration_us =
      record_request({operation, status, start_us, login_.user(),
                      has_timing ? pending.timing : std::exchange(job_timing_, {}),
                      session_.client.database, pending.key, command->name});
  CommandCounters& counters =
      server_state_.command_counters[size_t(pending.counted - redis::all_commands().data())];
  if (has_failed && is_rejection(reply)) return counters.rejected.add(1);
  counters.calls.add(1);
  counters.duration_us.add(duration_us);
  if (has_failed) counters.failed.add(1);
}

void RedisConnection::record_error(const redis::Command* command, std::string_view error) {
  server_state_.node->record_error(error);
  record_unsupported(command, error);
}

void RedisConnection::record_unsupported(const redis::Command* command, std::string_view error) {
  // A port scanner is no reason for a warning.
  if (login_.user() == kNoUser) return;
  const std::string feature = redis::unsupported_feature(command ? command->name : "", error);
  if (feature.empty()) return;
  const redis::ClientInfo& client = session_.client;
  const std::string sender =
      redis::concat({client.address, client.name.empty() ? "" : " ", client.name,
                     client.library_name.empty() ? "" : " ", client.library_name});
  if (activity().record_unsupported(feature, sender, steady_us())) {
    shared_->loop.system.warn(
        "the Redis client {} used '{}', which VorDB does not support; the application may ignore "
        "the error and malfunction",
        sender, feature);
  }
}

bool RedisConnection::complete(uint32_t number, ClientReply&& reply) {
  const auto total_us = [](const RequestTiming& timing) {
    return timing.local_us + timing.remote_us;
  };
  if (const std::optional<uint32_t> command_id = redis::Session::command_of(number)) {
    ring_.at(number_of(*command_id)).timing = reply.timing;
  } else if (total_us(reply.timing) > total_us(job_timing_)) {
    job_timing_ = reply.timing;
  }
  if (reply.operation == Operation::kRedisWrite) {
    redis::take_caught_errors(reply.value, reply.items);
    for (const std::string& caught : reply.items) record_unsupported(/*command=*/nullptr, caught);
  }
  session_.complete(number, std::move(reply));
  if (is_closed_) update_held_bytes();
  after_complete();
  return true;
}

void RedisConnection::update_held_bytes() {
  uint64_t bytes = in_flight_bytes_;
  if (!is_closed_) {
    bytes += in_.capacity() - std::min(in_.capacity(), FrameBuffer::kSmallBytes) + unsent_bytes() +
             ring_.held_bytes() + session_.held_bytes();
  }
  set_held_bytes(bytes);
}

// ---- shutdown ----

void RedisConnection::finish() {
  no_more_input_ = true;
  // The commands that have been read still run, unless the login was revoked.
  if (login_.user() == kNoUser) {
    close_when_done_ = true;
  } else {
    session_.drain();
  }
  shared_->resume_queue.add(*this);
}

void RedisConnection::on_closed() {
  server_state_.node->remove_client(session_.client.id);
  if (has_checked_health_ && !has_used_database_ && activity().draining_since_us() == 0)
    activity().record_probe(Protocol::kRedis, steady_us());
  session_.end_subscriptions();
  session_.disconnect();
  update_held_bytes();
  // The session may be on the call stack, if its request caused another connection to evict it.
  if (!shared_->is_stopped) shared_->resume_queue.add(*this);
}

void RedisConnection::resume_closed() {
  run_slice([this](uint64_t) {
    session_.resume_jobs();
    session_.end_subscriptions();
  });
}

}  // namespace vordb

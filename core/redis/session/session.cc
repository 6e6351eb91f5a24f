#include "core/redis/session/session.h"

#include <algorithm>
#include <vector>

#include "core/api/redis_database.h"
#include "core/redis/commands/program.h"
#include "core/redis/session/job.h"

namespace vordb::redis {

namespace {

constexpr size_t kMaxActiveJobs = 16;
constexpr size_t kMaxTransactionBytes = 64 << 20;

const char* error_code(const ClientError& error, Operation operation) {
  // No client knows this code, so none retries an increment that may have been applied.
  if (error.outcome == Outcome::kUnknown && operation != Operation::kRedisOpen) return "UNCERTAIN";
  switch (error.code) {
    case ErrorCode::kUnavailable:
    case ErrorCode::kCorrupt:
      return operation == Operation::kRedisWrite ? "NOREPLICAS" : "CLUSTERDOWN";
    case ErrorCode::kNotReady:
      return "LOADING";
    case ErrorCode::kLeftCluster:
      return "READONLY";
    case ErrorCode::kDiskFull:
      return "OOM";
    case ErrorCode::kForbidden:
      return "NOPERM";
    case ErrorCode::kUnauthenticated:
      return "NOAUTH";
    default:
      return "ERR";
  }
}

bool looks_like_lock(const Command& command, Arguments arguments) {
  if (arguments.size() < 6 || command.on_key != on_key::set) return false;
  return std::any_of(arguments.begin() + 3, arguments.end(),
                     [](std::string_view option) { return matches_keyword(option, "nx"); });
}

}  // namespace

std::string error_text(const ClientError& error, Operation operation) {
  const bool is_unknown = error.outcome == Outcome::kUnknown && operation != Operation::kRedisOpen;
  const std::string_view hint =
      is_unknown ? std::string_view("the command may or may not take effect") : error.hint;
  return concat({error_code(error, operation), " ", error.message, hint.empty() ? "" : "; ", hint});
}

Session::Session(SessionHost& session_host, ClientInfo client_info)
    : host(session_host), client(std::move(client_info)) {}

Session::~Session() = default;

bool Session::can_start(Arguments arguments) const {
  if (jobs_.empty() && single_requests_ == 0) return true;
  const Command* const command = find_command(arguments[0]);
  if (!command) return jobs_.empty();
  if (command->has(Command::kChangesSession)) return false;
  return jobs_.empty() || (command->flags == Command::kReads && jobs_.size() < kMaxActiveJobs &&
                           jobs_.begin()->second->is_read_only());
}

bool Session::is_single_request(const Command& command, Arguments arguments) {
  if (!command.on_key || !command.procedure) return command.on_key != nullptr;
  if (command.needs == Needs::kAllMembers) return false;
  if (command.keys.last < 0) return arguments.size() == 2;
  const size_t members = member_count(command, arguments);
  size_t bytes = 0;
  for (const std::string_view argument : arguments) bytes += argument.size();
  return members == 1 || (members <= kMaxProgramMembers && bytes <= kMaxProgramBytes);
}

// Returns the reason why a known command can neither run nor be queued, or an empty string.
std::string Session::admission_error(const Command& command, Arguments arguments, size_t bytes) {
  if (host.user() == kNoUser && !command.has(Command::kBeforeLogin)) {
    const ClientError error = host.reject_unauthenticated(command.name);
    return error.code == ErrorCode::kUnauthenticated ? "NOAUTH Authentication required."
                                                     : error_text(error, Operation::kRedisRead);
  }
  if (command.has(Command::kAdmin)) {
    if (const std::optional<ClientError> error = host.authorize_admin(command.name))
      return error_text(*error, Operation::kRedisRead);
  }
  if (transaction && !command.has(Command::kNotQueued)) {
    const size_t total = transaction->commands.size() + bytes;
    if (total > kMaxTransactionBytes)
      return "ERR the transaction exceeds 64 MiB; split it into smaller ones";
    if (total > kMaxProgramBytes && !host.has_spare_memory())
      return "OOM too many large requests are buffered; try again later";
  }
  return bytes > kMaxKeyBytes ? size_error(command, arguments) : std::string();
}

void Session::start(uint32_t command_id, Arguments arguments, std::string_view encoded) {
  command_id &= kCommandIdMask;
  std::string error;
  const Command* const command = resolve_command(arguments, &error);
  if (command) error = admission_error(*command, arguments, encoded.size());
  if (!command || !error.empty()) {
    if (matches_keyword(arguments[0], "exec")) {
      transaction.reset();
      error = "EXECABORT Transaction discarded because of: " +
              (error.starts_with("ERR ") ? error.substr(4) : error);
    }
    if (transaction) *transaction = {{}, 0, true};
    return respond_error(command_id, error);
  }
  if (transaction && !command->has(Command::kNotQueued)) {
    if (!transaction->has_failed) transaction->commands += encoded;
    ++transaction->count;
    return host.respond(command_id, "+QUEUED\r\n");
  }
  if (is_single_request(*command, arguments) && !must_create_database()) {
    ++single_requests_;
    return host.submit(command_id << 1, key_request(*command, arguments, std::string(encoded)));
  }
  Job& job = *(jobs_[command_id] = std::make_unique<Job>(*this, *command, encoded));
  job.start();
  if (job.is_done()) finish_job(command_id);
}

void Session::respond_error(uint32_t command_id, std::string_view error) {
  host.respond(command_id, encode_error(error));
}

void Session::complete(uint32_t tag, ClientReply&& reply) {
  if (tag % 2 == 0) {
    --single_requests_;
    finish_reply(client.database, &reply);
    return host.respond(tag >> 1, reply.value);
  }
  const auto [job, index] = job_requests_.extract(tag).mapped();
  job->store_reply(index, std::move(reply));
}

void Session::finish_reply(const std::string& bucket, ClientReply* reply) {
  host.audit_reply(bucket, reply);
  if (reply->kind != ClientReply::Kind::kError) return;
  if (reply->error.code == ErrorCode::kBucketNotFound && database_number(bucket) >= 0) {
    reply->error = {ErrorCode::kUnavailable, Outcome::kRejected,
                    "the database was flushed during the command", "retry"};
  }
  reply->value = encode_error(error_text(reply->error, reply->operation));
}

void Session::submit_job_request(Job& job, size_t index, ClientRequest&& request) {
  const uint32_t tag = std::exchange(next_job_tag_, next_job_tag_ + 2);
  job_requests_[tag] = {&job, index};
  host.submit(tag, std::move(request));
}

bool Session::has_ready_jobs() const {
  return std::any_of(jobs_.begin(), jobs_.end(),
                     [](const auto& entry) { return entry.second->is_ready(); });
}

void Session::resume_jobs() {
  for (auto at = jobs_.begin(); at != jobs_.end();) {
    const auto& [command_id, job] = *at++;
    if (!job->is_ready()) continue;
    job->resume();
    if (job->is_done()) finish_job(command_id);
  }
}

void Session::cancel_ready_jobs() {
  for (auto at = jobs_.begin(); at != jobs_.end();) {
    const auto& [command_id, job] = *at++;
    if (!job->is_ready()) continue;
    job->output.clear();
    finish_job(command_id);
  }
}

void Session::finish_job(uint32_t command_id) {
  const auto finished = jobs_.extract(command_id);
  host.respond(command_id, finished.mapped()->output);
}

uint64_t Session::held_bytes() const {
  uint64_t bytes = transaction ? transaction->commands.size() : 0;
  for (const auto& [command_id, job] : jobs_) bytes += job->held_bytes();
  return bytes;
}

bool Session::must_create_database() const {
  return !host.configuration().bucket(std::string_view(client.database)) &&
         database_number(client.database) >= 0;
}

ClientRequest Session::make_database_request(Operation operation) const {
  ClientRequest request;
  request.operation = operation;
  request.user = host.user();
  request.bucket = client.database;
  return request;
}

ClientRequest Session::key_request(const Command& command, Arguments arguments,
                                   std::string encoded) {
  if (looks_like_lock(command, arguments) && host.configuration().members.size() > 1)
    host.warn_about_unsafe_lock();
  ClientRequest request = make_database_request(
      command.has(Command::kWrites) ? Operation::kRedisWrite : Operation::kRedisRead);
  request.key = stored_key(arguments[size_t(command.keys.first)]);
  request.value = std::move(encoded);
  request.is_resp3 = client.is_resp3;
  request.returns_data = returns_data(command, arguments);
  return request;
}

void Session::update_client_list() {
  client.user = host.user();
  host.update_client_list(client);
}

}  // namespace vordb::redis

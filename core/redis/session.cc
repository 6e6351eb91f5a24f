#include "core/redis/session.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "core/api/redis_database.h"
#include "core/base/assert.h"
#include "core/cluster/access/authorization.h"
#include "core/cluster/config/ring.h"
#include "core/redis/database_choice.h"
#include "core/redis/job.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/script/script.h"

namespace vordb::redis {

namespace {

constexpr size_t kMaxJobs = 64;
// A pair such as INCR and EXPIRE gains nothing from a batch.
constexpr uint16_t kWritesBeforeBatching = 3;
// The limit on jobs, and on writes in flight, whose replies may be large.
constexpr size_t kMaxLargeReplies = 16;
// This many fields of the maximum size fit into the memory that an owner allows for one write.
constexpr size_t kMaxUnsplitFields = 3;
constexpr size_t kSmallTransactionBytes = 64 << 10;  // accepted even if memory is scarce
constexpr size_t kMaxTransactionBytes = 64 << 20;
// Including the command names. EXEC plans the whole transaction in one turn of the event loop.
constexpr size_t kMaxTransactionArguments = 400'000;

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

}  // namespace

std::string error_text(const ClientError& error, Operation operation) {
  const bool is_unknown = error.outcome == Outcome::kUnknown && operation != Operation::kRedisOpen;
  const std::string_view hint =
      is_unknown ? std::string_view("the command may or may not take effect") : error.hint;
  return concat({error_code(error, operation), " ", error.message, hint.empty() ? "" : "; ", hint});
}

uint64_t PendingWrites::group_of(const Command& push, Arguments arguments) {
  const bool has_key = push.group == CommandGroup::kList && arguments.size() > 1;
  return (has_key ? cluster::ring_hash(/*bucket=*/0, arguments[1]) : 0) | (kMixed + 1);
}

Session::Session(SessionHost& session_host, ClientInfo client_info)
    : host(session_host), client(std::move(client_info)) {}

Session::~Session() = default;

CommandScope Session::scope_of(const Command& command, Arguments arguments) const {
  CommandScope scope{command.flags == Command::kReads, std::nullopt};
  if (has_one_key(command, arguments) && !must_create_database())
    scope.key = first_key(command, arguments);
  return scope;
}

bool Session::can_start(Arguments arguments) const {
  if (jobs_.empty() && single_requests_ == 0) return true;
  const Command* const command = find_command(arguments[0]);
  if (!command) return jobs_.empty();
  if (command->has(Command::kChangesSession) || command->has(Command::kOrdered) ||
      command->has(Command::kBlocks) || pending_writes_.delays(*command, arguments) ||
      is_blocking() || large_reply_tags_.size() >= kMaxLargeReplies)
    return false;
  if (jobs_.empty()) return true;
  const CommandScope scope = scope_of(*command, arguments);
  const bool may_be_large = scope.is_read_only || writes_and_returns_value(*command, arguments);
  // A command that waits for a job on the same key is queued, so that other keys can proceed.
  return jobs_.size() < (may_be_large ? kMaxLargeReplies : kMaxJobs) &&
         std::none_of(
             jobs_.begin(), jobs_.end(),
             [&](const Job& job) {
               return job.scope().conflicts_with(scope) && !(scope.key && job.scope().key);
             });
}

bool Session::is_blocking() const {
  return !jobs_.empty() && jobs_.back().command().has(Command::kBlocks);
}

void Session::begin_blocking(uint64_t waiter) {
  waiter_ = waiter;
  client.is_blocked = true;
  update_client_list();
}

void Session::end_blocking() {
  waiter_ = 0;
  unblocked_us_ = host.monotonic_us();
  client.is_blocked = false;
  update_client_list();
}

ClientRequest Session::make_wait_request(uint64_t waiter, uint32_t limit_ms) const {
  ClientRequest request = make_database_request(Operation::kRedisWait);
  request.amount = waiter;
  request.limit = limit_ms;
  return request;
}

bool Session::is_single_request(const Command& command, Arguments arguments) {
  if (!command.on_key || !command.procedure) return command.on_key != nullptr;
  if (command.needs == Needs::kAllMembers) return false;
  // Only a pop of one element is certain to fit into one page.
  if (command.walks_rows()) return arguments.size() == 2;
  if (command.keys.last < 0) return arguments.size() == size_t(command.keys.step) + 1;
  const size_t members = member_count(command, arguments);
  const bool writes = command.has(Command::kWrites);
  if (command.needs == Needs::kSample) return writes ? members == 1 : arguments.size() == 2;
  // The size of the stored values is not known yet.
  if (command.group == CommandGroup::kHash && members > (writes ? kMaxUnsplitFields : 1))
    return false;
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
    if (const std::optional<ClientError> error =
            host.authorize(Permission::kAdmin, "", command.name))
      return error_text(*error, Operation::kRedisRead);
  }
  if (client.subscriptions != 0 && !client.is_resp3 && !command.has(Command::kForSubscribers)) {
    return concat({"ERR Can't execute '", command.name,
                   "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in "
                   "this context"});
  }
  if (command.group == CommandGroup::kList && command.keys.last == 2 &&
      arguments[1] != arguments[2])
    return two_keys_error(command.name);
  if (transaction && command.group == CommandGroup::kPubSub &&
      command.has(Command::kChangesSession))
    return "ERR Command not allowed inside a transaction";
  if (transaction && !command.has(Command::kNotQueued)) {
    if (const std::optional<ClientError> error = authorize_queued(command, arguments))
      return error_text(*error, Operation::kRedisRead);
    const size_t total = transaction->commands.size() + bytes;
    if (total > kMaxTransactionBytes ||
        transaction->arguments + arguments.size() > kMaxTransactionArguments)
      return "ERR the transaction exceeds 64 MiB or 400,000 arguments; split it, or use a pipeline "
             "without MULTI";
    if (total > kSmallTransactionBytes && !host.try_make_room())
      return "OOM too many large requests are buffered; try again later";
  }
  return bytes > types::kMaxCollectionKeyBytes ? size_error(command, arguments) : std::string();
}

std::optional<ClientError> Session::authorize_queued(const Command& command, Arguments arguments) {
  std::optional<ClientError> error;
  const auto require = [&](Permission permission, std::string_view bucket) {
    if (!error) error = host.authorize(permission, bucket, command.name);
  };
  if (command.name == "flushall") {
    for (int number = 0; number < kDatabaseCount; ++number) {
      const Bucket* const bucket = host.configuration().bucket(database_name(number));
      if (bucket && bucket->is_redis()) require(Permission::kWrite, bucket->config.name);
    }
  } else if (command.has(Command::kWrites)) {
    require(Permission::kWrite, transaction->database);
  }
  if (returns_data(command, arguments)) require(Permission::kRead, transaction->database);
  if (command.has(Command::kScript)) require(Permission::kScript, transaction->database);
  if (command.group == CommandGroup::kPubSub && command.procedure != procedure::help)
    require(command.name == "publish" ? Permission::kWrite : Permission::kRead, kPubSubResource);
  if (command.procedure == procedure::slowlog) require(Permission::kMonitor, "");
  return error;
}

void Session::start(uint32_t command_id, Arguments arguments, std::string_view encoded) {
  command_id &= kCommandIdMask;
  std::string error;
  const Command* const command = resolve_command(arguments, &error);
  if (command) error = admission_error(*command, arguments, encoded.size());
  if (!command || !error.empty()) {
    if (matches_keyword(arguments[0], "exec")) {
      transaction.reset();
      watch.reset();
      error = "EXECABORT Transaction discarded because of: " +
              (error.starts_with("ERR ") ? error.substr(4) : error);
    }
    if (transaction)
      *transaction = {.commands = {}, .database = transaction->database, .has_failed = true};
    return respond_error(command_id, error);
  }
  if (command->has(Command::kScript)) {
    if (command->on_key == on_key::evalsha &&
        try_start_cached_script(command_id, *command, arguments))
      return;
    // A later EVALSHA in the same transaction is resolved before this command runs.
    if (transaction && command->procedure == procedure::script_load) cache_script(arguments[2]);
    if (command->on_key == on_key::eval && !is_script_cached_) cache_script(arguments[1]);
  }
  if (transaction && !command->has(Command::kNotQueued)) {
    if (!transaction->has_failed) transaction->commands += encoded;
    ++transaction->count;
    transaction->arguments += arguments.size();
    if (command->procedure == procedure::select) {
      if (DatabaseChoice choice = choose_database(host, arguments[1]); choice.error.empty())
        transaction->database = std::move(choice.bucket);
    }
    return host.respond(command_id, "+QUEUED\r\n");
  }
  if (jobs_.empty() && single_requests_ == 0) pending_writes_ = {};
  pending_writes_.add(*command, arguments);
  const CommandScope scope = jobs_.empty() ? CommandScope{} : scope_of(*command, arguments);
  Job* const awaited = last_conflict(scope, jobs_.end());
  if (awaited && scope.key && awaited->try_batch(command_id, *command, arguments, encoded)) return;
  if (!awaited && is_single_request(*command, arguments) &&
      !(command->has(Command::kWrites) &&
        (must_create_database() || record_pipelined_write(*command, arguments)))) {
    ++single_requests_;
    if (writes_and_returns_value(*command, arguments)) large_reply_tags_.push_back(command_id << 1);
    return host.submit(command_id << 1, key_request(*command, arguments, std::string(encoded)));
  }
  jobs_.emplace_back(*this, command_id, *command, encoded);
  if (!awaited) advance(std::prev(jobs_.end()));
}

bool Session::record_pipelined_write(const Command& command, Arguments arguments) {
  // Only the coordinator of a single node runs the writes of a connection to a key concurrently.
  if (single_requests_ == 0 || host.configuration().members.size() == 1 ||
      !is_small_write(command, arguments))
    return false;
  const uint64_t hash = cluster::ring_hash(/*bucket=*/0, first_key(command, arguments));
  RecentKey& recent = recent_keys_[hash % recent_keys_.size()];
  if (const auto tag = uint16_t(hash >> 48); recent.tag != tag) recent = {tag, 0};
  recent.writes = (recent.writes + 1) % kWritesBeforeBatching;
  return recent.writes == 0;
}

bool Session::try_start_cached_script(uint32_t command_id, const Command& command,
                                      Arguments arguments) {
  std::shared_ptr<const std::string> source;
  host.with_services([&](NodeServices& services) { source = services.scripts.find(arguments[1]); });
  if (!source) return false;
  ArgumentList resolved(arguments.begin(), arguments.end());
  resolved[0] = command.has(Command::kWrites) ? "eval" : "eval_ro";
  resolved[1] = *source;
  is_script_cached_ = true;
  start(command_id, resolved, encode_command(resolved));
  is_script_cached_ = false;
  return true;
}

void Session::cache_script(std::string_view source) {
  if (!has_permission(host.configuration(), host.user(), Permission::kScript, client.database))
    return;
  const std::string hash = sha1_hex(source);
  host.with_services([&](NodeServices& services) { services.scripts.add(hash, source); });
}

const char* Session::take_messages(bool is_idle, bool has_memory, std::string* out) {
  if (subscriber == 0) return nullptr;
  if (client.subscriptions != 0 &&
      !has_permission(host.configuration(), host.user(), Permission::kRead, kPubSubResource))
    return "its user lacks the permission to read messages";
  // For example, a node that has left its cluster receives no more messages.
  if (client.subscriptions != 0 && !host.is_ready()) return "its node is not ready";
  const char* reason = nullptr;
  host.with_services([&](NodeServices& services) {
    awaits_messages =
        services.broker.take_messages(subscriber, {client.is_resp3, is_idle, has_memory}, out);
    reason = services.broker.drop_reason(subscriber);
  });
  return reason;
}

void Session::end_subscriptions() {
  client.subscriptions = client.patterns = 0;
  awaits_messages = false;
  if (subscriber == 0) return;
  host.with_services(
      [&](NodeServices& services) { services.broker.remove_subscriber(subscriber); });
  subscriber = 0;
}

Job* Session::last_conflict(const CommandScope& scope, std::list<Job>::iterator end) {
  const auto found = std::find_if(std::reverse_iterator(end), jobs_.rend(), [&](const Job& job) {
    return job.scope().conflicts_with(scope);
  });
  return found == jobs_.rend() ? nullptr : &*found;
}

void Session::advance(std::list<Job>::iterator job) {
  if (is_disconnected_ && job->scope().is_read_only) {
    job->output.clear();
  } else {
    job->run();
    if (!job->is_done()) return;
  }
  const uint32_t command_id = job->command_id;
  const std::string output = std::move(job->output);
  const std::vector<uint32_t> batched_ids = job->batched_ids();
  jobs_.erase(job);
  std::string_view replies = output;
  host.respond(command_id, batched_ids.empty() ? replies : take_reply(replies));
  for (const uint32_t id : batched_ids) host.respond(id, take_reply(replies));
}

void Session::respond_error(uint32_t command_id, std::string_view error) {
  host.respond(command_id, encode_error(error));
}

void Session::complete(uint32_t tag, ClientReply&& reply) {
  if (tag % 2 == 0) {
    VORDB_ASSERT(single_requests_ != 0, "each request must get exactly one reply");
    --single_requests_;
    std::erase(large_reply_tags_, tag);
    finish_reply(client.database, &reply);
    return host.respond(tag >> 1, reply.value);
  }
  const auto request = job_requests_.extract(tag);
  VORDB_ASSERT(!request.empty(), "each request of a job must get exactly one reply");
  const auto [job, index] = request.mapped();
  if (job) job->store_reply(index, std::move(reply));
}

void Session::finish_reply(const std::string& bucket, ClientReply* reply) {
  has_failed_write |= reply->error.outcome == Outcome::kUnknown;
  host.audit_reply(bucket, reply);
  if (reply->kind != ClientReply::Kind::kError) return;
  if (reply->error.code == ErrorCode::kBucketNotFound && database_number(bucket) >= 0) {
    reply->error = {ErrorCode::kUnavailable, Outcome::kRejected,
                    "the database was deleted during the command", "retry"};
  }
  reply->value = encode_error(error_text(reply->error, reply->operation));
}

void Session::submit_job_request(Job& job, size_t index, ClientRequest&& request) {
  const uint32_t tag = std::exchange(next_job_tag_, next_job_tag_ + 2);
  job_requests_[tag] = {&job, index};
  host.submit(tag, std::move(request));
}

void Session::submit_detached(ClientRequest&& request) {
  const uint32_t tag = std::exchange(next_job_tag_, next_job_tag_ + 2);
  job_requests_[tag] = {nullptr, 0};
  host.submit(tag, std::move(request));
}

bool Session::has_ready_jobs() const {
  return std::any_of(jobs_.begin(), jobs_.end(), [](const Job& job) { return job.is_ready(); });
}

// A queued job follows the jobs that it waits for, so it starts in the pass in which they finish.
void Session::resume_jobs() {
  if (waiter_ != 0 && !may_block())
    submit_detached(make_wait_request(std::exchange(waiter_, 0), /*limit_ms=*/0));
  for (auto next = jobs_.begin(); next != jobs_.end();) {
    const auto job = next++;
    if (job->is_started() ? job->is_ready() : !last_conflict(job->scope(), job)) advance(job);
  }
}

uint64_t Session::held_bytes() const {
  uint64_t bytes = transaction ? transaction->commands.size() : 0;
  for (const Job& job : jobs_) bytes += job.held_bytes();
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
  // A watch and a blocked command depend on the home.
  request.allows_stale = client.allows_stale_reads && !watch && !is_blocking();
  return request;
}

ClientRequest Session::key_request(const Command& command, Arguments arguments,
                                   std::string encoded) {
  ClientRequest request = make_database_request(command.runs_as_mutation() ? Operation::kRedisWrite
                                                                           : Operation::kRedisRead);
  request.key = stored_key(first_key(command, arguments));
  request.runs_script = command.has(Command::kScript);
  request.is_read_only = command.runs_as_mutation() && !command.has(Command::kWrites);
  request.value = std::move(encoded);
  request.is_resp3 = client.is_resp3;
  request.returns_data = returns_data(command, arguments);
  if (const uint32_t ring_size = host.configuration().ring_size;
      command.has(Command::kWrites) && ring_size != 0) {
    std::vector<bool>& partitions = written_partitions[client.database];
    partitions.resize(ring_size);
    partitions[partition_of(request.key, ring_size)] = true;
  }
  return request;
}

void Session::update_client_list() {
  client.user = host.user();
  host.update_client_list(client);
}

}  // namespace vordb::redis

#include "core/redis/job.h"

#include <algorithm>
#include <utility>

#include "core/coordinator/load/admission.h"

namespace vordb::redis {

namespace {

// A round's size follows the size of the previous replies, as the pipeline of a connection does.
constexpr size_t kFirstRoundRequests = 16;
constexpr size_t kMaxRoundRequests = 256;
constexpr size_t kRoundReplyBytes = 8 << 20;
constexpr size_t kSmallReplyBytes = 1 << 10;
constexpr size_t kSmallResultBytes = 1 << 20;
// A command counts as at least one member, so this also bounds the commands of a batch.
constexpr size_t kMaxBatchMembers = kMaxProgramMembers / 2;
constexpr size_t kMaxBatchBytes = 256 << 10;
// Retries have no delay, because an overloaded node usually rejects a request only after a wait.
constexpr int kMaxRetries = 8;

// Only a client whose node is shutting down can still receive this reply.
ClientReply cancelled_reply() {
  ClientReply reply = ClientReply::from_error(
      {ErrorCode::kNotReady, Outcome::kRejected,
       "the node is shutting down and has cancelled the remaining reads of the transaction",
       "repeat it on another node"});
  reply.operation = Operation::kRedisRead;
  reply.value = encode_error(error_text(reply.error, reply.operation));
  return reply;
}

bool is_rejected_for_overload(const ClientReply& reply) {
  return reply.kind == ClientReply::Kind::kError && reply.error.outcome == Outcome::kRejected &&
         (reply.error.message == coordinator::kOverloadedMessage ||
          reply.error.message == kNotAppliedInTimeMessage);
}

}  // namespace

std::string encode_error(std::string_view text) {
  std::string encoded;
  ReplyWriter(&encoded, false).error(text);
  return encoded;
}

Job::Job(Session& owner, uint32_t id, const Command& command, std::string_view encoded)
    : command_id(id), session(owner), command_(command), encoded_(encoded) {
  std::string_view input = encoded_;
  take_command(input, &arguments_);
  scope_ = session.scope_of(command, arguments_);
}

bool is_small_write(const Command& command, Arguments arguments) {
  return command.has(Command::kWrites) && Session::is_single_request(command, arguments) &&
         !writes_and_returns_value(command, arguments);
}

bool Job::try_batch(uint32_t id, const Command& command, Arguments arguments,
                    std::string_view encoded) {
  if (is_started_ || !scope_.key || !is_small_write(command, arguments)) return false;
  if (batch_.empty() && !is_small_write(command_, arguments_)) return false;
  const size_t members = (batch_.empty() ? member_count(command_, arguments_) : batched_members_) +
                         member_count(command, arguments);
  if (members > kMaxBatchMembers ||
      std::max(batch_.size(), encoded_.size()) + encoded.size() > kMaxBatchBytes)
    return false;
  if (batch_.empty()) batch_ = encoded_;
  batch_ += encoded;
  batched_ids_.push_back(id);
  batched_members_ = members;
  return true;
}

void Job::run() {
  if (std::exchange(is_started_, true)) return std::exchange(waiting_, {}).resume();
  task_ = batch_.empty() ? execute(command_, arguments_) : run_batch(*this, batch_);
}

Task Job::yield() {
  co_await Round(*this);
  slice = {};
}

void Job::Round::await_suspend(std::coroutine_handle<> procedure) {
  job.waiting_ = procedure;
  job.missing_replies_ = job.requests_.size();
  job.replies_.assign(job.requests_.size(), {});
  job.buckets_.clear();
  for (const ClientRequest& request : job.requests_) job.buckets_.push_back(request.bucket);
  for (size_t i = 0; i < job.requests_.size(); ++i)
    job.session.submit_job_request(job, i, std::move(job.requests_[i]));
  job.requests_.clear();
}

void Job::store_reply(size_t index, ClientReply&& reply) {
  session.finish_reply(buckets_[index], &reply);
  // A round's size was chosen from earlier replies, which may have been much smaller.
  if (reply.operation == Operation::kRedisRead && reply.value.size() > kSmallReplyBytes &&
      result_bytes() + reply.value.size() > kMaxReplyBytes)
    reply.value = encode_error(kReplyLimitError);
  round_bytes_ += reply.value.size();
  replies_[index] = std::move(reply);
  --missing_replies_;
}

ClientRequest Job::request(Arguments arguments) {
  return session.key_request(*find_internal_command(arguments[0]), arguments,
                             encode_command(arguments));
}

Task Job::execute(const Command& command, Arguments arguments) {
  if (!Session::is_single_request(command, arguments)) {
    co_await command.procedure(*this, arguments);
    buffered_bytes_ = 0;
    co_return;
  }
  ClientReply reply;
  co_await send(session.key_request(command, arguments, encode_command(arguments)), &reply);
  output += reply.value;
}

Task Job::send(ClientRequest request, ClientReply* reply) {
  co_await send_all(
      1, [&](size_t) { return has_progress_ ? ClientRequest(request) : std::move(request); },
      [&](size_t, ClientReply& received) {
        *reply = std::move(received);
        return true;
      });
}

Task Job::read_pages(std::string_view name, std::string_view key, ReplyHandler take) {
  ClientReply reply;
  do {
    ClientRequest page = request({name, key});
    page.after = std::move(reply.next);
    co_await send(std::move(page), &reply);
  } while (take(0, reply) && reply.next);
}

Task Job::walk(Arguments command, std::function<bool(ClientReply&, bool)> take) {
  std::string resume = encode_command(Arguments(&kResumeCommand, 1));
  for (bool continues = true; continues;) {
    ClientRequest page = request(command);
    page.value.insert(0, resume);
    ClientReply reply;
    co_await send(std::move(page), &reply);
    std::string_view rest = reply.value;
    take_reply(rest);
    resume = rest;
    reply.value.resize(reply.value.size() - resume.size());
    continues = take(reply, /*is_last=*/resume.empty()) && !resume.empty();
  }
}

Task Job::broadcast(Arguments command, std::vector<std::string>* replies, bool is_query) {
  NodeCommand local(encode_command(command));
  ClientRequest request = session.make_database_request(Operation::kRedisBroadcast);
  request.value = local.encoded;
  request.all_replicas = is_query;
  ClientReply reply;
  co_await send(std::move(request), &reply);
  if (reply.kind == ClientReply::Kind::kError) co_return out().raw(reply.value);
  size_t bytes = 0;
  for (const std::string& response : reply.items) bytes += response.size();
  for (bool is_done = false; !is_done;) {
    session.host.with_services(
        [&](NodeServices& services) { is_done = services.advance(local, slice); });
    // A publication has no large result, and must not be abandoned.
    if (const std::string error = is_query ? check_memory(bytes + local.reply.size()) : "";
        !error.empty())
      co_return out().raw(error);
    if (!is_done) co_await yield();
  }
  *replies = std::move(reply.items);
  replies->push_back(std::move(local.reply));
}

bool Job::try_authorize(Permission permission, std::string_view bucket) {
  const std::optional<ClientError> error =
      session.host.authorize(permission, bucket, command_.name);
  if (error) out().error(error_text(*error, Operation::kRedisRead));
  return !error;
}

void Job::defer_rejected_requests(bool writes, int* retries) {
  // A read can be repeated even if it has succeeded. A write cannot, and must not be overtaken.
  const auto rejected =
      writes ? std::find_if_not(replies_.rbegin(), replies_.rend(), is_rejected_for_overload).base()
             : std::ranges::find_if(replies_, is_rejected_for_overload);
  has_progress_ |= std::any_of(replies_.begin(), rejected, [](const ClientReply& reply) {
    return reply.kind != ClientReply::Kind::kError;
  });
  *retries = rejected == replies_.begin() ? *retries + 1 : 0;
  // A read may have been shed only because it waited behind the earlier ones of its round.
  const bool is_behind_others = !writes && rejected != replies_.begin();
  // A blocking pop retries on its own, within its timeout.
  const bool may_retry = has_progress_ && *retries <= kMaxRetries && !session.is_ending() &&
                         !command_.has(Command::kBlocks);
  if (is_behind_others || may_retry) replies_.erase(rejected, replies_.end());
}

Task Job::send_all(size_t count, MakeRequest make, ReplyHandler take) {
  std::optional<ClientReply> failure;
  size_t round_size = kFirstRoundRequests;
  int retries = 0;
  bool continues = true;
  for (size_t next = 0; next < count && continues;) {
    std::vector<ClientRequest> requests;
    bool writes = false;
    for (size_t i = next; i < std::min(count, next + round_size); ++i) {
      const ClientRequest& request = requests.emplace_back(make(i));
      writes |= request.operation == Operation::kRedisWrite && !request.is_read_only;
    }
    if (!failure && is_cancellable && session.is_ending()) failure = cancelled_reply();
    if (!failure && writes && session.must_create_database()) {
      requests_.push_back(session.make_database_request(Operation::kRedisOpen));
      co_await Round(*this);
      if (is_error(replies_[0].value) && replies_[0].error.code != ErrorCode::kBucketExists)
        failure = std::move(replies_[0]);
    }
    if (failure) {
      replies_.assign(requests.size(), *failure);
    } else {
      requests_ = std::move(requests);
      co_await Round(*this);
      defer_rejected_requests(writes, &retries);
    }
    round_bytes_ = 0;
    size_t largest = 1;
    for (ClientReply& reply : replies_) {
      largest = std::max(largest, reply.value.size());
      ClientReply taken = std::move(reply);
      continues &= take(next++, taken);
    }
    replies_.clear();
    round_size = std::clamp<size_t>(kRoundReplyBytes / largest, 1, kMaxRoundRequests);
  }
}

std::string Job::check_memory(size_t bytes) {
  buffered_bytes_ = bytes;
  bytes += output.size();
  if (bytes > kMaxReplyBytes) return encode_error(kReplyLimitError);
  if (bytes > kSmallResultBytes && !session.host.try_make_room())
    return encode_error("OOM too many large replies are buffered; try again later");
  return {};
}

}  // namespace vordb::redis

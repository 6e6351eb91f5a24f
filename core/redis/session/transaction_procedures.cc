// MULTI, EXEC and DISCARD. A transaction on one key runs as one request, and so is atomic on the
// owner that executes it. Any other transaction runs like a pipeline.
#include <algorithm>
#include <utility>

#include "core/redis/commands/program.h"
#include "core/redis/session/job.h"

namespace vordb::redis::procedure {

namespace {

struct QueuedCommand {
  const Command* command = nullptr;
  ArgumentList args;
  std::string_view encoded;

  std::string_view key() const { return args[size_t(command->keys.first)]; }
  bool is_single_request() const { return Session::is_single_request(*command, args); }
  bool is_for_one_key() const {
    return command->on_key && (command->needs == Needs::kAllMembers || is_single_request());
  }
};

std::vector<QueuedCommand> decode_queue(std::string_view encoded) {
  std::vector<QueuedCommand> queue;
  std::string unused_error;
  while (!encoded.empty()) {
    QueuedCommand& next = queue.emplace_back();
    const std::string_view before = encoded;
    take_command(encoded, &next.args);
    next.command = resolve_command(next.args, &unused_error);
    next.encoded = before.substr(0, before.size() - encoded.size());
  }
  return queue;
}

bool fits_one_request(const std::vector<QueuedCommand>& queue, std::string_view encoded) {
  return queue.size() > 1 && encoded.size() <= kMaxProgramBytes &&
         std::all_of(queue.begin(), queue.end(),
                     [&](const QueuedCommand& each) {
                       return each.is_for_one_key() && each.key() == queue[0].key();
                     }) &&
         Program(encoded).is_valid();
}

ClientRequest combined_request(Job& job, const std::vector<QueuedCommand>& queue,
                               const std::string& encoded) {
  ClientRequest request = job.session.key_request(*queue[0].command, queue[0].args, encoded);
  for (const QueuedCommand& each : queue) {
    if (each.command->has(Command::kWrites)) request.operation = Operation::kRedisWrite;
    request.returns_data |= returns_data(*each.command, each.args);
  }
  return request;
}

// Sends consecutive single requests together, so that their writes share commits.
Task run_in_order(Job& job, const std::vector<QueuedCommand>& queue) {
  for (size_t first = 0; first < queue.size();) {
    size_t end = first;
    while (end < queue.size() && queue[end].is_single_request()) ++end;
    const auto make = [&](size_t i) {
      const QueuedCommand& each = queue[first + i];
      return job.session.key_request(*each.command, each.args, std::string(each.encoded));
    };
    const auto take = [&](size_t, ClientReply& reply) {
      const bool is_large_read =
          reply.operation == Operation::kRedisRead && reply.value.size() > 1024;
      const std::string error = is_large_read ? job.check_memory(reply.value.size()) : "";
      job.output += error.empty() ? reply.value : error;
      return true;
    };
    co_await job.send_all(end - first, make, take);
    if (end < queue.size()) co_await job.execute(*queue[end].command, queue[end].args);
    first = end + 1;
  }
}

}  // namespace

Task multi(Job& job, Arguments) {
  if (job.session.transaction) co_return job.out().error("ERR MULTI calls can not be nested");
  job.session.transaction.emplace();
  job.out().ok();
}

Task discard(Job& job, Arguments) {
  if (!job.session.transaction) co_return job.out().error("ERR DISCARD without MULTI");
  job.session.transaction.reset();
  job.out().ok();
}

Task exec(Job& job, Arguments) {
  if (!job.session.transaction) co_return job.out().error("ERR EXEC without MULTI");
  const Transaction transaction = std::move(*job.session.transaction);
  job.session.transaction.reset();
  if (transaction.has_failed)
    co_return job.out().error("EXECABORT Transaction discarded because of previous errors.");
  const std::vector<QueuedCommand> queue = decode_queue(transaction.commands);
  job.out().array(queue.size());
  if (fits_one_request(queue, transaction.commands)) {
    ClientReply reply;
    co_await job.send(combined_request(job, queue, transaction.commands), &reply);
    if (reply.kind != ClientReply::Kind::kError) co_return job.out().raw(reply.value);
    if (reply.error.code != ErrorCode::kTooLarge) {
      for (size_t i = 0; i < queue.size(); ++i) job.output += reply.value;
      co_return;
    }
  }
  co_await run_in_order(job, queue);
}

}  // namespace vordb::redis::procedure

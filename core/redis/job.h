// A job executes one Redis command that cannot be sent to the coordinator as a single request, such
// as MGET or PING. It runs the coroutine that implements the command (Command::procedure). The
// coroutine may send a batch of requests, suspend until all replies have arrived, and repeat.
//
// While a job for a small write waits for its turn, it collects the pipelined writes that follow on
// the same key. Such a *batch* becomes one request.
#pragma once

#include <coroutine>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/redis/session.h"
#include "core/redis/slice.h"
#include "core/redis/task.h"
#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/key_call.h"
#include "core/types/redis/commands/program.h"

namespace vordb::redis {

class Job {
 public:
  // The limit on a reply that is assembled from several requests.
  static constexpr size_t kMaxReplyBytes = 128 << 20;

  static constexpr std::string_view kReplyLimitError =
      "ERR the reply would exceed 128 MiB; request less data, or use SCAN, SSCAN or HSCAN";

  // The callbacks of send_all(). MakeRequest builds the request with the given index, and
  // is called again if the request is resent.
  using MakeRequest = std::function<ClientRequest(size_t index)>;
  // Consumes a reply, and returns false to stop sending. It is still called for the requests that
  // were already sent.
  using ReplyHandler = std::function<bool(size_t index, ClientReply& reply)>;

  Job(Session& owner, uint32_t id, const Command& command, std::string_view encoded);
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;

  // ---- called by the session
  const uint32_t command_id;
  const Command& command() const { return command_; }
  const CommandScope& scope() const { return scope_; }
  // The commands that follow the first one in a batch. `output` then has a reply for each.
  const std::vector<uint32_t>& batched_ids() const { return batched_ids_; }
  // Adds a command on the job's key to its batch, unless the job has started or is full, or either
  // is not a small write.
  bool try_batch(uint32_t id, const Command& command, Arguments arguments,
                 std::string_view encoded);
  // Starts the coroutine, or resumes it if is_ready().
  void run();
  void store_reply(size_t index, ClientReply&& reply);
  bool is_started() const { return is_started_; }
  // Whether the coroutine is suspended and all its replies have arrived, so that it can resume.
  bool is_ready() const { return waiting_ && missing_replies_ == 0; }
  bool is_done() const { return task_.is_done(); }
  // The approximate memory usage of the job.
  uint64_t held_bytes() const {
    return encoded_.size() + arguments_.size() * sizeof(std::string_view) + batch_.size() +
           input_bytes + result_bytes();
  }

  // ---- used by the coroutines, each of which appends exactly one RESP reply to `output`
  Session& session;
  std::string output;
  size_t input_bytes = 0;  // memory that the coroutine holds for its input, such as a transaction
  // If set, requests fail without being sent once the session is ending. The coroutine continues,
  // because later commands of the connection depend on its changes to the session, such as SELECT.
  bool is_cancellable = false;
  ReplyWriter out() { return {&output, session.client.is_resp3}; }

  // Runs any command and appends its reply.
  Task execute(const Command& command, Arguments arguments);
  // Sends `count` requests, a limited number at a time, and passes their replies to `take` in
  // order. Creates the selected database before the first write. If a request fails, the `value` of
  // its reply is the RESP-encoded error. Once a request of the job has succeeded, those that are
  // rejected because of overload are resent a few times, so that the earlier work is not wasted.
  Task send_all(size_t count, MakeRequest make, ReplyHandler take);
  Task send(ClientRequest request, ClientReply* reply);
  // Runs SMEMBERS or a similar command, one page at a time, until `take` returns false.
  Task read_pages(std::string_view name, std::string_view key, ReplyHandler take);
  // Runs a command on ordered rows page by page (ordered/walk.h), until `take` returns false.
  Task walk(Arguments command, std::function<bool(ClientReply& page, bool is_last)> take);
  // Executes a command of NodeServices on the other nodes, and then on this one. `replies` gets
  // this node's reply and, for a query, those of the other nodes. If the node rejects the command,
  // `replies` stays empty, and the error is appended to `output`.
  Task broadcast(Arguments command, std::vector<std::string>* replies, bool is_query = true);
  // Returns whether the user has the permission, and otherwise appends the error to `output`.
  bool try_authorize(Permission permission, std::string_view bucket);
  // Lets the node serve other connections, and renews `slice`.
  Task yield();
  Slice slice;
  // Returns the request for a command on one key, which may be an internal one.
  ClientRequest request(Arguments arguments);
  ClientRequest request(std::initializer_list<std::string_view> arguments) {
    return request(Arguments(arguments.begin(), arguments.size()));
  }
  // Records that the coroutine holds `bytes` of intermediate results. Returns a RESP error to reply
  // with if that exceeds a memory limit, and otherwise an empty string.
  std::string check_memory(size_t bytes);

 private:
  // Awaiting a Round sends `requests_` and suspends the coroutine until all replies have arrived.
  struct Round : std::suspend_always {
    explicit Round(Job& owner) : job(owner) {}
    void await_suspend(std::coroutine_handle<> procedure);
    Job& job;
  };

  // Removes the replies from the end of `replies_` whose requests belong in the next round.
  // `retries` counts the consecutive rounds that were rejected from their first request on.
  void defer_rejected_requests(bool writes, int* retries);
  size_t result_bytes() const { return output.size() + buffered_bytes_ + round_bytes_; }

  const Command& command_;
  const std::string encoded_;
  ArgumentList arguments_;
  CommandScope scope_;
  bool is_started_ = false;
  bool has_progress_ = false;  // a request has succeeded
  std::string batch_;          // all commands of a batch, encoded
  std::vector<uint32_t> batched_ids_;
  size_t batched_members_ = 0;  // the sum of member_count() over `batch_`
  std::vector<ClientRequest> requests_;
  std::vector<std::string> buckets_;  // the bucket of each request in the current round
  std::vector<ClientReply> replies_;
  size_t missing_replies_ = 0;
  size_t round_bytes_ = 0;  // the size of `replies_`
  size_t buffered_bytes_ = 0;
  std::coroutine_handle<> waiting_;  // the suspended coroutine, or null
  Task task_;
};

// Whether the command is a write on one key with a small reply, which can be part of a batch.
bool is_small_write(const Command& command, Arguments arguments);
// Runs the encoded small writes, which must have the same key, and appends a reply for each.
Task run_batch(Job& job, std::string_view commands);

// The reply to health checks, which load balancers send, from a node that is not ready.
inline constexpr std::string_view kNotReadyError =
    "LOADING the node is not ready; its /readyz endpoint reports the reason";

// Whether the request failed, without effect, because it involves too much data.
inline bool is_too_large(const ClientReply& reply) {
  return reply.kind == ClientReply::Kind::kError && reply.error.code == ErrorCode::kTooLarge &&
         reply.error.outcome == Outcome::kRejected;
}

// Returns `text` encoded as a RESP error.
std::string encode_error(std::string_view text);

}  // namespace vordb::redis

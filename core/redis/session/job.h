// A job executes one Redis command that cannot be sent to the coordinator as a single request, such
// as MGET or PING. It runs the coroutine that implements the command (Command::procedure). The
// coroutine may send a batch of requests, suspend until all replies have arrived, and repeat.
#pragma once

#include <coroutine>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/redis/commands/functions.h"
#include "core/redis/commands/key_call.h"
#include "core/redis/session/session.h"
#include "core/redis/session/task.h"

namespace vordb::redis {

class Job {
 public:
  // The limit on a reply that is assembled from several requests.
  static constexpr size_t kMaxReplyBytes = 128 << 20;

  // The callbacks of send_all(). MakeRequest builds the request with the given index.
  using MakeRequest = std::function<ClientRequest(size_t index)>;
  // Consumes a reply, and returns false to stop sending. It is still called for the requests that
  // were already sent.
  using ReplyHandler = std::function<bool(size_t index, ClientReply& reply)>;

  Job(Session& owner, const Command& command, std::string_view encoded);

  // ---- called by the session
  void start();
  void store_reply(size_t index, ClientReply&& reply);
  // Whether the coroutine is suspended and all its replies have arrived, so that it can resume.
  bool is_ready() const { return waiting_ && missing_replies_ == 0; }
  void resume() { std::exchange(waiting_, {}).resume(); }
  bool is_done() const { return task_.is_done(); }
  bool is_read_only() const { return is_read_only_; }
  // The approximate memory usage of the job.
  uint64_t held_bytes() const { return encoded_.size() + output.size() + buffered_bytes_; }

  // ---- used by the coroutines, each of which appends exactly one RESP reply to `output`
  Session& session;
  std::string output;
  ReplyWriter out() { return {&output, session.client.is_resp3}; }

  // Runs any command and appends its reply.
  Task execute(const Command& command, Arguments arguments);
  // Sends `count` requests, a limited number at a time, and passes their replies to `take` in
  // order. Creates the selected database first if necessary. If a request fails, the `value` of its
  // reply is the RESP-encoded error.
  Task send_all(size_t count, MakeRequest make, ReplyHandler take);
  Task send(ClientRequest request, ClientReply* reply);
  // Returns the request for a command on one key.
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

  const Command& command_;
  const bool is_read_only_;
  const std::string encoded_;
  ArgumentList arguments_;
  std::vector<ClientRequest> requests_;
  std::vector<std::string> buckets_;  // the bucket of each request in the current round
  std::vector<ClientReply> replies_;
  size_t missing_replies_ = 0;
  size_t buffered_bytes_ = 0;
  std::coroutine_handle<> waiting_;  // the suspended coroutine, or null
  Task task_;
};

// Returns `text` encoded as a RESP error.
std::string encode_error(std::string_view text);

}  // namespace vordb::redis

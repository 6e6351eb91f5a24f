#include "core/redis/job.h"

#include <doctest/doctest.h>

#include <deque>
#include <functional>

#include "core/api/key_cursor.h"
#include "core/coordinator/load/admission.h"

namespace vordb::redis::job_test {

// A session whose coordinator serves `capacity` of the waiting requests, and sheds the others.
class Host final : public SessionHost {
 public:
  size_t capacity = SIZE_MAX;
  std::function<ClientReply(Operation)> serve = [](Operation) {
    return to_client_reply("$1\r\nv\r\n");
  };
  uint64_t now_us = 0;
  Configuration cluster;

  std::string call(const std::vector<std::string_view>& command) {
    session_.start(/*command_id=*/0, command, encode_command(command));
    while (!waiting_.empty() || session_.has_ready_jobs()) {
      for (size_t served = 0; !waiting_.empty(); waiting_.pop_front()) {
        ClientReply reply =
            served++ < capacity
                ? serve(waiting_.front().second)
                : ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kRejected,
                                           coordinator::kOverloadedMessage, ""});
        reply.operation = Operation::kRedisRead;
        session_.complete(waiting_.front().first, std::move(reply));
      }
      session_.resume_jobs();
    }
    return std::exchange(reply_, {});
  }

 private:
  void submit(uint32_t tag, ClientRequest&& request) override {
    waiting_.emplace_back(tag, request.operation);
  }
  void respond(uint32_t, std::string_view reply) override { reply_ = reply; }
  void end_connection() override {}
  bool try_make_room() override { return true; }
  bool is_ready() const override { return true; }
  bool fails_health_checks() const override { return false; }
  bool have_blocking_pops_ended() const override { return false; }
  const Configuration& configuration() const override { return cluster; }
  uint64_t wall_us() const override { return 0; }
  uint64_t monotonic_us() const override { return now_us; }
  uint64_t random() override { return 0; }
  void with_services(absl::FunctionRef<void(NodeServices&)>) override {}
  std::function<void()> make_waker() override { return {}; }
  UserId user() const override { return kNoUser + 1; }
  std::optional<ClientError> log_in(const Credentials&) override { return {}; }
  void log_out() override {}
  ClientError reject_unauthenticated(std::string_view) override { return {}; }
  std::optional<ClientError> authorize(Permission, std::string_view, std::string_view) override {
    return {};
  }
  void audit_reply(const std::string&, ClientReply*) override {}
  ServerInfo server_info() const override { return {}; }
  void update_client_list(const ClientInfo&) override {}
  std::vector<ClientInfo> clients() const override { return {}; }
  bool close_client(uint64_t) override { return false; }
  std::vector<SlowRequest> slow_log() const override { return {}; }
  void reset_slow_log() override {}
  std::map<std::string, std::string> parameters() const override { return {}; }
  bool set_parameter(const std::string&, std::string_view) override { return false; }

  Session session_{*this, {}};
  std::deque<std::pair<uint32_t, Operation>> waiting_;
  std::string reply_;
};

TEST_CASE("redis job: reads that are shed behind those of the same command are sent again") {
  Host host;
  const std::vector<std::string_view> mget = {"mget", "a", "b", "c", "d", "e"};
  const std::string expected = host.call(mget);
  REQUIRE(expected.starts_with("*5"));
  host.capacity = 2;
  CHECK(host.call(mget) == expected);
  host.capacity = 0;
  CHECK(host.call(mget).starts_with("-CLUSTERDOWN the node is overloaded"));
}

TEST_CASE("redis job: only the later parts of a command are sent again under overload") {
  std::vector<std::string_view> long_removal(2 * kMaxProgramMembers, "member");
  long_removal[0] = "srem";
  for (const auto& command : {long_removal, {"smembers", "key"}, {"lrem", "key", "0", "x"}}) {
    // Returns the first character of the reply, if all requests from `first` to `last` fail.
    const auto run = [&](int first, int last, const std::string& message) {
      Host host;
      int requests = 0;
      host.serve = [&](Operation operation) {
        if (operation == Operation::kRedisOpen) return ClientReply{};
        if (++requests >= first && requests <= last)
          return ClientReply::from_error(
              {ErrorCode::kUnavailable, Outcome::kRejected, message, ""});
        ClientReply reply = to_client_reply(command[0] == "smembers" ? "*0\r\n" : ":0\r\n");
        if (requests == 1 && command[0] == "smembers") reply.next = "member";
        if (requests == 1 && command[0] == "lrem")
          reply.value += encode_command({&kResumeCommand, 1});
        return reply;
      };
      return host.call(command)[0];
    };
    CAPTURE(command[0]);
    CHECK(run(2, 5, coordinator::kOverloadedMessage) != '-');
    CHECK(run(2, 5, kNotAppliedInTimeMessage) != '-');
    CHECK(run(1, 1, coordinator::kOverloadedMessage) == '-');
    CHECK(run(2, 100, coordinator::kOverloadedMessage) == '-');
    CHECK(run(2, 2, "too few replicas are reachable") == '-');
  }
}

TEST_CASE("redis job: FLUSHDB stops deleting keys one by one when the members have returned") {
  Host host;
  host.cluster.ring_size = 64;
  uint32_t pages = 0;
  host.serve = [&](Operation operation) {
    ClientReply reply;
    if (operation == Operation::kRedisScan) {
      host.now_us += 400'000;
      if (++pages < 64) reply.next = make_key_cursor(pages, "");
    } else if (pages < 5) {
      reply = ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kRejected, "away", ""});
    }
    return reply;
  };
  CHECK(host.call({"flushdb"}) == "+OK\r\n");
  CHECK(pages == 6);
}

TEST_CASE("redis job: the arguments of a transaction are limited") {
  Host host;
  const std::vector<std::string_view> exists(200'000, "exists");
  host.call({"multi"});
  CHECK(host.call(exists) == "+QUEUED\r\n");
  CHECK(host.call(exists) == "+QUEUED\r\n");
  CHECK(host.call({"ping"}).starts_with("-ERR the transaction exceeds"));
  CHECK(host.call({"exec"}).starts_with("-EXECABORT"));
}

}  // namespace vordb::redis::job_test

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
  std::function<ClientReply(const ClientRequest&)> serve = [](const ClientRequest&) {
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
  void disconnect() { session_.disconnect(); }
  void drain() { session_.drain(); }

 private:
  void submit(uint32_t tag, ClientRequest&& request) override {
    waiting_.emplace_back(tag, std::move(request));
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
  uint64_t received_bytes() const override { return 0; }
  void set_slow_threshold_us(uint64_t) override {}

  Session session_{*this, {}};
  std::deque<std::pair<uint32_t, ClientRequest>> waiting_;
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
  host.capacity = 2;
  host.drain();
  CHECK(host.call(mget) == expected);
}

TEST_CASE("redis job: a blocking pop reads all its keys, but does not resend a rejected pop") {
  Host host;
  host.capacity = 1;
  int reads = 0, pops = 0;
  host.serve = [&](const ClientRequest& request) {
    host.now_us += 1'000'000;
    if (request.operation == Operation::kRedisOpen) return ClientReply{};
    if (request.value.contains("type"))
      return to_client_reply(++reads == 3 ? "+list\r\n" : "+none\r\n");
    ++pops;
    return ClientReply::from_error(
        {ErrorCode::kUnavailable, Outcome::kRejected, coordinator::kOverloadedMessage, ""});
  };
  host.call({"blpop", "a", "b", "c", "1"});
  CHECK(reads == 3);
  CHECK(pops == 1);
}

// Runs a command whose requests fail from number `first` to number `last`, counted from 1.
struct OverloadedRun {
  int first = 0, last = 0;
  std::string message = coordinator::kOverloadedMessage;
  bool disconnects = false;  // during the first request
  int requests = 0;

  std::string call(const std::vector<std::string_view>& command) {
    Host host;
    host.cluster.ring_size = 64;
    host.serve = [&](const ClientRequest& request) {
      if (request.operation == Operation::kRedisOpen) return ClientReply{};
      if (disconnects) host.disconnect();
      if (++requests >= first && requests <= last)
        return ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kRejected, message, ""});
      return serve(request);
    };
    return host.call(command);
  }

  // Every key is a set, and the first request of a command does not complete it.
  ClientReply serve(const ClientRequest& request) const {
    const auto is = [&](const char* name) { return request.value.contains(name); };
    ClientReply reply = to_client_reply(is("type")         ? "+set\r\n"
                                        : is("smembers")   ? "*1\r\n$1\r\nm\r\n"
                                        : is("smismember") ? "*1\r\n:1\r\n"
                                        : is("\nset\r")    ? "+OK\r\n"
                                                           : ":1\r\n");
    if (is("spop")) reply.value = concat({"*", std::to_string(kMaxProgramMembers), "\r\n"});
    if (requests == 1 && is("smembers")) reply.next = "m";
    if (requests == 1 && is("lrem")) reply.value += encode_command({&kResumeCommand, 1});
    if (request.operation == Operation::kRedisScan) {
      reply.value.clear();
      if (requests == 1) reply.next = make_key_cursor(1, "");
    }
    return reply;
  }
};

TEST_CASE("redis job: only the later requests of a command are sent again under overload") {
  std::vector<std::string_view> long_removal(2 * kMaxProgramMembers, "member");
  long_removal[0] = "srem";
  const std::string two_steps = std::to_string(2 * kMaxProgramMembers);
  for (const auto& command : {long_removal,
                              {"smembers", "a"},
                              {"lrem", "a", "0", "x"},
                              {"spop", "a", two_steps},
                              {"sunion", "a", "b"},
                              {"sinter", "a", "b"},
                              {"zunion", "1", "a"},
                              {"keys", "*"},
                              {"mset", "a", "1", "b", "2"}}) {
    CAPTURE(command[0]);
    OverloadedRun normal;
    const std::string expected = normal.call(command);
    const int last = normal.requests;
    REQUIRE(last > 1);
    CHECK(OverloadedRun{last, last + 7}.call(command) == expected);
    CHECK(OverloadedRun{last, last + 7, kNotAppliedInTimeMessage}.call(command) == expected);
    CHECK(OverloadedRun{last, last + 9}.call(command) != expected);
    CHECK(OverloadedRun{last, last, "too few replicas are reachable"}.call(command) != expected);
    CHECK(OverloadedRun{.first = last, .last = last, .disconnects = true}.call(command) !=
          expected);
    CHECK(OverloadedRun{1, 2}.call(command) != expected);
  }
}

TEST_CASE("redis job: a rejected write is not sent again after a later one") {
  CHECK(OverloadedRun{2, 2}.call({"mset", "a", "0", "b", "1", "b", "2"}).starts_with('-'));
}

TEST_CASE("redis job: FLUSHDB stops deleting keys one by one when the members have returned") {
  Host host;
  host.cluster.ring_size = 64;
  uint32_t pages = 0;
  host.serve = [&](const ClientRequest& request) {
    ClientReply reply;
    if (request.operation == Operation::kRedisScan) {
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

// The replies and the cost of Redis scripts and transactions on an owner of the key "k".
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "core/vnode/testing/redis_owners_test.h"

namespace vordb::sim::redis_program_test {
namespace {

// The harness splits commands at spaces.
std::string eval(const std::string& source) {
  return "EVAL " + absl::StrReplaceAll(source, {{" ", "\t"}}) + " 1 k";
}

struct Owners : RedisOwners {
  // Returns the replies, or the message of the error.
  std::string reply(std::string_view commands, NodeNumber node = 1) {
    harness.redis_write(node, bucket, commands);
    harness.run_until_idle(node);
    const KeyMutationReply& last = harness.last_mutation_reply;
    return last.error ? last.error->message : last.result;
  }
};

}  // namespace

TEST_CASE_FIXTURE(Owners, "redis programs: the names that a script passes are charged first") {
  run(1, "HSET k f 1");
  CHECK(reply(eval("local s, t = ('x'):rep(1e6), {} for i = 1, 20 do t[i] = s end "
                   "return redis.call('hmget', 'k', unpack(t))"))
            .contains("bytes in a command"));
  CHECK(reply(eval("local s = ('x'):rep(9e5) for i = 1, 20 do redis.call('hget', 'k', i .. s) end"))
            .contains("memory"));
}

TEST_CASE_FIXTURE(Owners, "redis programs: the scans of a transaction share one limit") {
  run(1, "SADD k " + std::string(900'000, 'a'));
  std::string scans = "SSCAN k 0 MATCH b";
  CHECK(reply(scans) == "*2\r\n$1\r\n0\r\n*0\r\n");
  for (int i = 0; i < 10; ++i) scans += ";SSCAN k 0 MATCH b";
  CHECK(reply(scans).contains("too much data"));
}

TEST_CASE_FIXTURE(Owners, "redis programs: the CPU time of short scripts adds up within a turn") {
  harness.set_cpu_step(1, 100);  // about 2 ms per script
  std::vector<OpId> ops;
  while (ops.size() < 20) ops.push_back(harness.redis_write(1, bucket, eval("return 1")));
  harness.flush(1);
  harness.make_one_durable(1);
  CHECK(harness.ack_timestamp(ops.front()) != 0);
  CHECK(harness.ack_timestamp(ops.back()) == 0);
  harness.run_until_idle(1);
  CHECK(harness.ack_timestamp(ops.back()) != 0);
}

TEST_CASE_FIXTURE(Owners, "redis programs: slow scripts on one key do not starve another key") {
  const BucketId other = harness.create_bucket(BucketType::kRedis);
  harness.apply_configuration(1);
  harness.set_cpu_step(1, 2000);  // each script exhausts the budget
  OpId last = 0;
  for (int i = 0; i < 20; ++i) last = harness.redis_write(1, bucket, eval("return 1"));
  const OpId waiter = harness.redis_write(1, other, eval("return 1"));
  for (int turn = 0; turn < 10; ++turn) {
    harness.flush(1);
    harness.advance_time(40);
    harness.make_one_durable(1);
  }
  CHECK(harness.ack_timestamp(waiter) != 0);
  CHECK(harness.ack_timestamp(last) == 0);
}

TEST_CASE_FIXTURE(Owners, "redis programs: only a cheap script moves on from a full disk") {
  harness.disk(1).space = FreeSpace::kLow;
  reply(eval("redis.call('set', 'k', 1)"));
  CHECK(harness.last_mutation_reply.error->problem == ReplicaProblem::kFailed);
  CHECK(reply(eval("for i = 1, 1e6 do end redis.call('set', 'k', 1)")).contains("disk"));
  CHECK(harness.last_mutation_reply.error->code == ErrorCode::kBadRequest);
}

TEST_CASE_FIXTURE(Owners, "redis programs: a script reads many fields without a run for each") {
  std::string fields, counters = "HLEN k";
  for (int i = 1; i <= 300; ++i) {
    absl::StrAppend(&fields, " ", i, " ", i + 1);
    absl::StrAppend(&counters, ";HINCRBY k ", i, " 1");
  }
  run(1, "HSET k" + fields);
  const std::string sum =
      eval("local n = 0 for i = 1, 300 do n = n + redis.call('hget', 'k', i) end return n");
  SUBCASE("in memory, where each field names the next") {
    CHECK(reply(eval("local at = 1 for i = 1, 300 do at = redis.call('hget', 'k', at) end "
                     "return at + 0")) == ":301\r\n");
  }
  SUBCASE("on disk") {
    harness.disk(1).async_reads = true;
    CHECK(reply(sum) == ":45450\r\n");
  }
  SUBCASE("with subtotals") {
    run(1, counters);
    CHECK(reply(sum) == ":45750\r\n");
  }
}

TEST_CASE_FIXTURE(Owners, "redis programs: a small hash is listed in insertion order (R10)") {
  const auto words = [&](std::string_view commands, NodeNumber node = 1) {
    std::string text = reply(commands, node);
    std::erase_if(text, [](char c) { return c < 'a'; });
    return text;
  };
  run(1, "HSET k a 1 b 1 c 1 a 2;HINCRBY k d 1");
  run(1, "HSET k e 1");
  CHECK(words("HGETALL k") == "abcde");
  run(1, "HSET k d 1 b 1;HINCRBY k a 1;HINCRBYFLOAT k c 1");
  CHECK(words("HKEYS k") == "abcde");
  run_everywhere(1, "HDEL k a b;HSET k b 1;HINCRBY k a 1");
  CHECK(words("HSCAN k 0 COUNT 1") == "cdeba");
  CHECK(words(eval("return redis.call('hgetall', 'k')")) == "cdeba");
  // Of two concurrent additions of a field, the earlier one determines its position.
  run(1, "HSET k y 1");
  run(2, "HSET k x 1;HINCRBY k y 1");
  harness.deliver_all();
  for (const NodeNumber node : kNodes) CHECK(words("HKEYS k", node) == "cdebayx");
}

}  // namespace vordb::sim::redis_program_test

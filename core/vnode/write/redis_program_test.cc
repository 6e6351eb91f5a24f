// The replies and the cost of Redis scripts and transactions on an owner of the key "k".
#include "absl/strings/match.h"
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
  CHECK(
      absl::StrContains(reply(eval("local s, t = ('x'):rep(1e6), {} for i = 1, 20 do t[i] = s end "
                                   "return redis.call('hmget', 'k', unpack(t))")),
                        "bytes in a command"));
  CHECK(absl::StrContains(
      reply(eval("local s = ('x'):rep(9e5) for i = 1, 20 do redis.call('hget', 'k', i .. s) end")),
      "memory"));
}

TEST_CASE_FIXTURE(Owners, "redis programs: the scans of a transaction share one limit") {
  run(1, "SADD k " + std::string(900'000, 'a'));
  std::string scans = "SSCAN k 0 MATCH b";
  CHECK(reply(scans) == "*2\r\n$1\r\n0\r\n*0\r\n");
  for (int i = 0; i < 10; ++i) scans += ";SSCAN k 0 MATCH b";
  CHECK(absl::StrContains(reply(scans), "too much data"));
}

}  // namespace vordb::sim::redis_program_test

#include "sim/checkers/redis_oracle.h"

#include <doctest/doctest.h>

namespace vordb::sim::redis_oracle_test {

RedisExchange exchange(std::string_view commands, const std::vector<std::string>& replies) {
  RedisExchange result{split_redis_commands(commands), {}, replies.empty()};
  for (const std::string& reply : replies)
    result.replies.push_back(RedisValue::parse(reply + "\r\n").value());
  return result;
}

bool accepts(const std::vector<RedisExchange>& history, size_t max_members = 2) {
  RedisModel model;
  Findings findings;
  for (const RedisExchange& each : history) {
    if (!check_private_keys(each, max_members, model, findings)) break;
  }
  return findings.has_no_violations();
}

TEST_CASE("redis oracle: private keys follow the sequential model") {
  CHECK(accepts({exchange("SADD s a b;SMEMBERS s", {":2", "*2\r\n$1\r\nb\r\n$1\r\na"})}));
  CHECK_FALSE(accepts({exchange("SADD s a b;SMEMBERS s", {":2", "*1\r\n$1\r\nb"})}));
  CHECK_FALSE(accepts({exchange("SET k 1;GET k", {"-NOREPLICAS", "$1\r\n1"})}));
  CHECK(accepts({exchange("SET k 1;GET k", {"-UNCERTAIN", "$1\r\n1"})}));
}

TEST_CASE("redis oracle: a transaction runs after a disconnect only if EXEC was received") {
  const RedisExchange absent = exchange("EXISTS k", {":0"});
  CHECK(accepts({exchange("MULTI;SET k 1", {}), absent}));
  CHECK_FALSE(accepts({exchange("MULTI;SET k 1;EXEC", {}), absent}));
}

TEST_CASE("redis oracle: only a transaction, script or RENAME on a large key may be aborted") {
  RedisExchange aborted = exchange("MULTI;DEL s;EXEC", {"+OK", "+QUEUED", "-EXECABORT"});
  SUBCASE("a transaction") {}
  SUBCASE("a script") {
    aborted = exchange("EVAL source 1 s", {"-ERR the command involves too much data"});
    aborted.commands[0].emplace_back("once DEL s");
  }
  const std::string rename_error = "-ERR RENAME had no effect: at most 1,000 members";
  SUBCASE("RENAME") { aborted = exchange("RENAME s t", {rename_error}); }
  SUBCASE("RENAME over the key") {
    aborted = exchange("SET t 1;RENAME t s", {"+OK", rename_error});
  }
  SUBCASE("a script in a transaction") {
    aborted = exchange("MULTI;EVAL source 1 s;EXEC",
                       {"+OK", "+QUEUED", "*1\r\n-ERR the command involves too much data"});
    aborted.commands[1].emplace_back("once DEL s");
  }
  CHECK_FALSE(accepts({exchange("SADD s a b c", {":3"}), aborted, exchange("SCARD s", {":0"})}));
  CHECK(accepts({exchange("SADD s a b c", {":3"}), aborted, exchange("SCARD s", {":3"})}));
  CHECK_FALSE(accepts({exchange("SADD s a b", {":2"}), aborted}));
}

TEST_CASE("redis oracle: a script may exceed the limit for listing only if a knob has lowered it") {
  const std::string error = "-ERR 1,000 members in a key that it lists and deletes";
  RedisExchange aborted = exchange("EVAL source 1 s", {error});
  SUBCASE("alone") {}
  SUBCASE("in a transaction") {
    aborted = exchange("MULTI;EVAL source 1 s;EXEC", {"+OK", "+QUEUED", "*1\r\n" + error});
  }
  RedisCommand& script = aborted.commands[aborted.commands.size() / 2];
  script.insert(script.end(), {"once SMEMBERS s", "once DEL s"});
  CHECK(accepts({exchange("SADD s a b c", {":3"}), aborted}));
  CHECK_FALSE(accepts({exchange("SADD s a b c", {":3"}), aborted}, /*max_members=*/1000));
}

TEST_CASE("redis oracle: a purge may reject a command only if a knob has lowered its limit") {
  const RedisExchange rejected = exchange("PERSIST s", {"-ERR old data is still being removed"});
  CHECK(accepts({rejected}));
  CHECK_FALSE(accepts({rejected}, /*max_members=*/1000));
}

TEST_CASE("redis oracle: an acknowledged field is either drained or still present") {
  RedisTally tally("t", RedisTally::Kind::kDrained);
  for (int i = 0; i < 2; ++i) tally.record(exchange(tally.next_update(1), {":1"}), false);
  tally.record(exchange(tally.drain(), {"+OK", "+QUEUED", "+QUEUED", "*2\r\n*1\r\n$2\r\nf0\r\n:1"}),
               false);
  const auto passes = [&](const std::string& fields) {
    Findings findings;
    return tally.check(exchange(tally.audit(), {fields}), findings) && findings.has_no_violations();
  };
  CHECK(passes("*1\r\n$2\r\nf1"));
  CHECK_FALSE(passes("*0"));
  CHECK_FALSE(passes("*2\r\n$2\r\nf1\r\n$2\r\nf2"));
}

TEST_CASE("redis oracle: an acknowledged push is either popped or present once") {
  RedisTally tally("t", RedisTally::Kind::kQueue);
  for (int i = 0; i < 2; ++i) tally.record(exchange(tally.next_update(1), {":1"}), false);
  tally.record(exchange(tally.drain(), {"+OK", "+QUEUED", "*1\r\n*1\r\n$2\r\nm0"}), false);
  const auto passes = [&](const std::string& elements) {
    Findings findings;
    return tally.check(exchange(tally.audit(), {elements}), findings) &&
           findings.has_no_violations();
  };
  CHECK(passes("*1\r\n$2\r\nm1"));
  CHECK_FALSE(passes("*0"));
  CHECK_FALSE(passes("*2\r\n$2\r\nm1\r\n$2\r\nm1"));
}

}  // namespace vordb::sim::redis_oracle_test

#include "sim/checkers/redis_history.h"

#include <doctest/doctest.h>

namespace vordb::sim::redis_history_test {

namespace {

struct History {
  uint64_t begin(const char* command) {
    return history.begin(split_redis_commands(command), now.low);
  }
  void end(uint64_t id, const char* reply) { history.end(id, RedisValue::parse(reply), now); }
  void run(const char* command, const char* reply) { end(begin(command), reply); }
  bool is_linearizable() {
    Findings findings;
    history.check_and_excuse(findings);
    return findings.violations().empty();
  }

  RedisHistory history{"k"};
  RedisTime now;
};

}  // namespace

TEST_CASE("redis history: a read may miss a write only if the two overlap") {
  for (const bool overlaps : {false, true}) {
    History h;
    const uint64_t write = h.begin("SET k 1");
    if (!overlaps) h.end(write, "+OK\r\n");
    h.run("GET k", "$-1\r\n");
    if (overlaps) h.end(write, "+OK\r\n");
    CHECK(h.is_linearizable() == overlaps);
  }
}

TEST_CASE("redis history: a failover excuses only an earlier write with an unknown outcome") {
  for (const uint64_t failover_epoch : {5, 6}) {
    for (const bool is_known : {false, true}) {
      History h;
      const uint64_t write = h.begin("SET k 1 NX");
      h.history.record_write(write, /*epoch=*/5);
      h.end(write, is_known ? "+OK\r\n" : "-UNCERTAIN\r\n");
      h.history.record_failover(failover_epoch);
      h.run("GET k", "$1\r\n2\r\n");
      CHECK(h.is_linearizable() == (failover_epoch == 6 && !is_known));
    }
  }
}

TEST_CASE("redis history: two concurrent clients cannot both take a lock") {
  History h;
  const uint64_t first = h.begin("SET k 1 NX");
  h.run("SET k 2 NX", "+OK\r\n");
  h.end(first, "+OK\r\n");
  CHECK_FALSE(h.is_linearizable());
}

TEST_CASE("redis history: an uncertain write takes effect at any later time, but only once") {
  for (const bool repeats : {false, true}) {
    History h;
    h.run("INCRBY k 1", "-UNCERTAIN timeout\r\n");
    h.run("GET k", "$-1\r\n");
    h.run("GETDEL k", "$1\r\n1\r\n");
    h.run("GET k", repeats ? "$1\r\n1\r\n" : "$-1\r\n");
    CHECK(h.is_linearizable() == !repeats);
  }
}

TEST_CASE("redis history: a lease ends on time, within the bounds of the clocks") {
  const auto accepts = [](RedisTime then, bool is_granted) {
    History h;
    h.now = {1000, 1010};
    h.run("SET k 1 NX PX 500", "+OK\r\n");
    h.now = then;
    h.run("SET k 2 NX PX 500", is_granted ? "+OK\r\n" : "$-1\r\n");
    return h.is_linearizable();
  };
  CHECK_FALSE(accepts({1490, 1499}, true));
  CHECK(accepts({1490, 1500}, true));
  CHECK(accepts({1510, 1520}, false));
  CHECK_FALSE(accepts({1511, 1520}, false));
}

}  // namespace vordb::sim::redis_history_test

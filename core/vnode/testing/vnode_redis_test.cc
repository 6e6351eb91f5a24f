// The outcomes of concurrent Redis commands, and the counterexamples to simpler rules than R1 to R8
// (docs/internals/redis.md).
#include "core/vnode/testing/redis_owners_test.h"

namespace vordb::sim {
namespace {

TEST_CASE("redis conflicts: two nodes act at once") {
  struct Row {
    const char* before;
    const char* earlier;
    const char* later;
    const char* outcome;
  };
  const Row rows[] = {
      {"", "SET k v", "SADD k x", "{x}"},
      {"", "SADD k x", "SET k v", "v"},
      {"SADD k y", "SET k v", "SADD k x", "v"},
      {"", "SADD k x", "HSET k f a", "{f=a}"},
      {"", "HSET k f a", "INCR k", "1"},
      {"", "INCR k", "SADD k x", "{x}"},
      {"SADD k y", "DEL k", "SADD k x", "{x}"},
      {"SADD k y", "SADD k x", "DEL k", "{x}"},
      {"SADD k y;EXPIRE k 1000", "DEL k", "SADD k x", "{x} expiring"},
      {"SADD k x y", "SADD k x", "SREM k x y", "{x}"},
      {"SET k 5", "DEL k", "SET k v", "v"},
      {"SET k 5", "SET k v", "DEL k", "v"},
      {"SET k 5", "DEL k", "DEL k", "absent"},
      {"SET k 5", "EXPIRE k 2", "EXPIRE k 1000", "5 expiring"},
      {"SET k 5", "EXPIRE k 1000", "EXPIRE k 2", "absent"},
      {"SET k 5 EX 1000", "EXPIRE k 2", "PERSIST k", "5"},
      {"SADD k x;EXPIRE k 1000", "PERSIST k", "EXPIRE k 2", "absent"},
      {"SET k 5", "EXPIRE k 2", "SET k v", "v"},
      {"SET k 5", "SET k v", "EXPIRE k 1000", "v expiring"},
      {"SADD k y", "EXPIRE k 1000", "SADD k x", "{x y} expiring"},
      {"SADD k y", "EXPIRE k 2", "SADD k x", "absent"},
      {"SET k 5", "INCR k", "INCR k", "7"},
      {"SET k 5", "INCRBY k 10", "DECRBY k 3", "12"},
      {"SET k 5", "SET k 10", "INCR k", "10"},
      {"SET k 5", "INCR k", "SET k abc", "abc"},
      {"SET k 5", "DEL k", "INCR k", "1"},
      {"SET k 5;INCR k", "INCR k", "DEL k", "1"},
      {"SET k 9223372036854775806", "INCR k", "INCR k", "9223372036854775808"},
      {"", "INCRBY k 0", "INCRBY k 0", "0"},
      {"HSET k f 5", "HINCRBY k f 1", "HINCRBY k f 1", "{f=7}"},
      {"HSET k f 5", "HINCRBY k f 1", "HSET k f 10", "{f=11}"},
      {"HSET k f 5", "HINCRBY k f 1", "HDEL k f", "{f=1}"},
      {"HSET k f 5", "HSET k f a", "HSET k f b", "{f=b}"},
      {"HSET k f 5", "HSET k f a", "HDEL k f", "{f=a}"},
      {"SET k 5 PX 1", "INCR k", "INCR k", "2"},
      {"SADD k z;PEXPIRE k 1", "SADD k x", "SADD k y", "{x y}"},
  };
  for (const Row& row : rows) {
    INFO(std::string(row.before), " | ", std::string(row.earlier), " | ", std::string(row.later));
    for (const NodeNumber first : {1, 2}) {
      RedisOwners owners;
      if (*row.before != '\0') owners.run_everywhere(3, row.before);
      owners.run(first, row.earlier);
      owners.run(3 - first, row.later);
      CHECK(owners.outcome() == row.outcome);
    }
  }
}

TEST_CASE("redis: an owner does not run a command on a member that the read quorum has removed") {
  RedisOwners owners;
  VnodeHarness& harness = owners.harness;
  const auto accepts = [&](const VnodeHarness::TokenPtr& quorum_clock) {
    const OpId op = harness.redis_write(3, owners.bucket, "HSETNX k f v", quorum_clock);
    harness.run_until_idle(3);
    return harness.ack_timestamp(op) != 0;
  };
  const auto addition = owners.run_delayed(1, "SADD k x");
  const auto removal = owners.run_delayed(1, "SREM k x");
  const VnodeHarness::TokenPtr quorum_clock = harness.causal_token(1, "any", kDefaultSet);
  SUBCASE("an owner that is behind, but has the same members") { CHECK(accepts(quorum_clock)); }
  SUBCASE("an owner that has received only the addition") {
    harness.packets = addition;
    harness.deliver_filtered([](const auto& packet, const auto&) { return packet.from == 1; });
    REQUIRE(owners.shown(3) == "{x}");
    CHECK_FALSE(accepts(quorum_clock));
  }
  SUBCASE("an owner that is up to date, and has a concurrent member") {
    owners.deliver(addition);
    owners.deliver(removal);
    owners.run_everywhere(2, "HSET k g v");
    CHECK(accepts(quorum_clock));
  }
}

TEST_CASE("redis E1: a member that survives the deletion of its key has a type") {
  RedisOwners owners;
  owners.run_everywhere(2, "SADD k x");
  const auto again = owners.run_delayed(3, "SADD k x");
  owners.run_everywhere(1, "DEL k");
  owners.sweep(1);
  owners.deliver(again);
  CHECK(owners.outcome() == "{x}");
}

TEST_CASE("redis E2: a newer set does not revive the members that a SET replaced") {
  RedisOwners owners;
  owners.run(3, "SADD k x");
  owners.run(3, "SET k v");
  owners.run_everywhere(1, "SADD k y");
  CHECK(owners.shown(2) == "{y}");
  CHECK(owners.outcome() == "{y}");
}

TEST_CASE("redis E3: a write that overtakes the reset of an increment does not show it") {
  RedisOwners string, hash;
  string.run_everywhere(1, "INCR k");
  string.run_delayed(1, "SET k abc");
  string.run_everywhere(1, "SET k 4");
  CHECK(string.shown(2) == "4");
  hash.run_everywhere(1, "HINCRBY k f 1");
  hash.run_delayed(1, "HSET k f abc");
  hash.run_everywhere(1, "HSET k f 4");
  CHECK(hash.shown(2) == "{f=4}");
}

TEST_CASE("redis E4: every owner drops a tombstone, although the key exists again") {
  RedisOwners owners;
  owners.run_everywhere(1, "SET k v;DEL k");
  owners.harness.quiesce();
  owners.sweep(3);
  REQUIRE(owners.harness.redis_entries(3, owners.bucket).entries.empty());
  owners.run(3, "INCR k");
  CHECK(owners.outcome() == "1");
}

TEST_CASE("redis E5: a late member of an expired set does not join the next one") {
  RedisOwners owners;
  owners.run_everywhere(1, "SADD k a;EXPIRE k 5");
  const auto late = owners.run_delayed(3, "SADD k y");
  owners.harness.advance_time(10'000);
  owners.run_everywhere(1, "SADD k x");
  owners.deliver(late);
  CHECK(owners.shown(1) == "{x}");
  CHECK(owners.outcome() == "{x}");
}

TEST_CASE("redis E6: a key that two nodes create at once has one deadline") {
  RedisOwners owners;
  owners.run(1, "SADD k x;EXPIRE k 2000");
  owners.run_everywhere(2, "SADD k y;EXPIRE k 30");
  CHECK(owners.shown(3) == "{x y} expiring");
  owners.harness.advance_time(31'000);
  owners.run_everywhere(3, "PERSIST k");
  CHECK(owners.outcome() == "absent");
}

TEST_CASE("redis E7: a new deadline does not revive an instance that has expired") {
  RedisOwners owners;
  owners.run_everywhere(1, "SADD k a");
  owners.run(1, "EXPIRE k 5");
  owners.harness.deliver_all_except_to(3);
  const auto late = owners.run_delayed(3, "SADD k y");
  owners.harness.advance_time(10'000);
  owners.run(1, "SADD k x;EXPIRE k 2000");
  owners.harness.deliver_all_except_to(3);
  owners.deliver(late);
  CHECK(owners.shown(2) == "{x} expiring");
  // Node 3 knows neither deadline. Its own one wins, but inherits the cutoff.
  owners.run_everywhere(3, "EXPIRE k 3000");
  CHECK(owners.shown(2) == "{x} expiring");
  CHECK(owners.outcome() == "{x} expiring");
}

TEST_CASE("redis E7: a new deadline does not revive an expired string beside a counter") {
  RedisOwners owners;
  owners.run_everywhere(1, "SET k 8 EX 5");
  owners.harness.advance_time(10'000);
  owners.run_everywhere(1, "INCR k;EXPIRE k 2000");
  CHECK(owners.shown(2) == "1 expiring");
  CHECK(owners.outcome() == "1 expiring");
}

TEST_CASE("redis E8: a new deadline does not revive a string that only some owners have dropped") {
  RedisOwners owners;
  owners.run_everywhere(1, "SET k 8 EX 1");
  owners.harness.quiesce();
  owners.sweep(1);
  REQUIRE(owners.harness.redis_entries(1, owners.bucket).entries.empty());
  owners.run_everywhere(1, "INCR k;EXPIRE k 2000");
  CHECK(owners.shown(3) == "1 expiring");
}

TEST_CASE("redis E8: the repair of a dropped deadline does not revive the string that it ended") {
  RedisOwners owners;
  owners.run_everywhere(1, "SET k 8;EXPIRE k 1");
  for (int round = 0; round < 4; ++round) {
    owners.harness.quiesce();
    owners.sweep(1);
  }
  REQUIRE(owners.harness.redis_entries(1, owners.bucket).entries.empty());
  owners.harness.begin_push(1, 3, redis::stored_key("k"), owners.bucket,
                            std::string(crdt::kExpirySubkey));
  owners.harness.deliver_all();
  CHECK(owners.shown(3) == "absent");
}

TEST_CASE("redis E9: a purge is replicated with its reason") {
  RedisOwners owners;
  owners.run_everywhere(1, "SADD k x");
  owners.run_delayed(1, "SET k v");
  owners.sweep(1);
  owners.harness.deliver_all();
  owners.harness.wipe(1);
  CHECK(owners.outcome() == "v");
}

TEST_CASE("redis E10: an expired key is not purged while a later deadline may be in flight") {
  RedisOwners owners;
  owners.run_everywhere(1, "SADD k x;EXPIRE k 5");
  const auto extension = owners.run_delayed(1, "EXPIRE k 2000");
  owners.harness.advance_time(10'000);
  owners.sweep(2);
  owners.harness.deliver_all();
  owners.deliver(extension);
  CHECK(owners.outcome() == "{x} expiring");
}

TEST_CASE("redis E11: a tombstone is kept while a member that it hides may be in flight") {
  RedisOwners owners;
  owners.run_delayed(1, "SADD k x");
  owners.run_everywhere(3, "SET k 5;DEL k");
  for (int round = 0; round < 4; ++round) {
    owners.harness.run_rounds(2, [](const auto& packet, const pb::PeerMessage& message) {
      return packet.from != 1 || message.has_announcement();
    });
    owners.sweep(2);
    owners.sweep(3);
  }
  CHECK(owners.harness.redis_entries(3, owners.bucket).find(crdt::kStringSubkey));
  CHECK(owners.outcome() == "absent");
}

TEST_CASE("redis E12: a deletion does not hide an earlier write that it has not seen") {
  RedisOwners owners;
  owners.run_everywhere(1, "SET k 5");
  owners.run(2, "INCR k");
  owners.run(1, "DEL k");
  CHECK(owners.outcome() == "1");
}

TEST_CASE("redis E13: an increment goes to the current instance") {
  RedisOwners owners;
  owners.run(2, "INCR k;EXPIRE k 5");
  owners.run_everywhere(3, "INCR k");
  owners.run_everywhere(2, "INCR k");
  CHECK(owners.shown(1) == "3");
  CHECK(owners.outcome() == "2");
}

TEST_CASE("redis: small commands that write large values wait for earlier commits") {
  RedisOwners owners;
  std::vector<OpId> ops = {owners.harness.redis_write(1, owners.bucket, "SETRANGE k 7000000 x")};
  while (ops.size() < 8) ops.push_back(owners.harness.redis_write(1, owners.bucket, "APPEND k x"));
  owners.harness.flush(1);
  owners.harness.complete_reads(1);
  owners.harness.flush(1);
  while (owners.harness.ack_timestamp(ops[0]) == 0) owners.harness.make_one_durable(1);
  CHECK(owners.harness.ack_timestamp(ops[3]) == 0);
  owners.harness.run_until_idle(1);
  const KeyState state = owners.harness.redis_entries(1, owners.bucket);
  CHECK(redis::KeyView(state, 0).string()->text().size() == 7'000'008);
}

TEST_CASE("redis: a large key is deleted and purged in steps") {
  for (const char* removal : {"DEL k", "SET k v PX 1", "EXPIRE k 1"}) {
    INFO(std::string(removal));
    RedisOwners owners(2);
    owners.run_everywhere(1, "HSET k a 1 b 2 c 3 d 4 e 5 f 6 g 7;HINCRBY k c 1;HINCRBY k h 1");
    owners.run_everywhere(2, "HINCRBY k c 1");
    const uint64_t dots =
        owners.harness.vnode(1).durable_clock().highest_of(owners.harness.vnode(1).self());
    owners.run_everywhere(1, removal);
    CHECK(owners.outcome() == "absent");
    CHECK(owners.harness.vnode(1).durable_clock().highest_of(owners.harness.vnode(1).self()) >=
          dots + 4);
  }
}

}  // namespace
}  // namespace vordb::sim

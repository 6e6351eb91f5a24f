// The outcomes of concurrent Redis commands on three owners of the key "k". The labels E1 to E17
// number the counterexamples: each is a history that a design simpler than the rules R1 to R8 of
// docs/internals/redis.md gets wrong. Tests with the same label are variants of one history.
//
// An instance is one lifetime of the key. SET and any write to an absent key start one, and other
// writes join the instance that their node sees. Overwriting or expiring an instance only hides its
// members (set elements or hash fields), and a purge, a garbage collection mutation, removes them
// later. EXPIRE stores a deadline (the expiration time) and a cutoff, a timestamp below which
// instances stay hidden whatever the deadline.
//
// run() leaves a command's replication messages queued, run_everywhere() delivers the queue, and
// run_delayed() withholds it until deliver(). sweep() collects garbage on one node, and quiesce()
// replicates for 6 s. shown() describes the key on one node now. outcome() does so after 14 s of
// replication and garbage collection, so a TTL of 2 s ends as "absent", whereas a key with a
// TTL of 1000 s is still "expiring".
#include "core/vnode/testing/redis_owners_test.h"

namespace vordb::sim {
namespace {

TEST_CASE("redis conflicts: two nodes act at once") {
  struct Row {
    const char* before;   // reaches all nodes first
    const char* earlier;  // runs on one node
    const char* later;    // runs 1 ms later on another node, which has not received `earlier`
    const char* outcome;
  };
  const Row rows[] = {
      // The newest instance determines the type. A write to an existing key starts none.
      {"", "SET k v", "SADD k x", "{x}"},
      {"", "SADD k x", "SET k v", "v"},
      {"SADD k y", "SET k v", "SADD k x", "v"},
      {"", "SADD k x", "HSET k f a", "{f=a}"},
      {"", "HSET k f a", "INCR k", "1"},
      {"", "INCR k", "SADD k x", "{x}"},
      // A removal affects only the writes that it has seen.
      {"SADD k y", "DEL k", "SADD k x", "{x}"},
      {"SADD k y", "SADD k x", "DEL k", "{x}"},
      {"SADD k y;EXPIRE k 1000", "DEL k", "SADD k x", "{x} expiring"},
      {"SADD k x y", "SADD k x", "SREM k x y", "{x}"},
      {"SET k 5", "DEL k", "SET k v", "v"},
      {"SET k 5", "SET k v", "DEL k", "v"},
      {"SET k 5", "DEL k", "DEL k", "absent"},
      // The later change of the deadline wins, and applies to concurrent members too.
      {"SET k 5", "EXPIRE k 2", "EXPIRE k 1000", "5 expiring"},
      {"SET k 5", "EXPIRE k 1000", "EXPIRE k 2", "absent"},
      {"SET k 5 EX 1000", "EXPIRE k 2", "PERSIST k", "5"},
      {"SADD k x;EXPIRE k 1000", "PERSIST k", "EXPIRE k 2", "absent"},
      {"SET k 5", "EXPIRE k 2", "SET k v", "v"},
      {"SET k 5", "SET k v", "EXPIRE k 1000", "v expiring"},
      {"SADD k y", "EXPIRE k 1000", "SADD k x", "{x y} expiring"},
      {"SADD k y", "EXPIRE k 2", "SADD k x", "absent"},
      // Increments add up, even beyond int64, but SET discards those of the instance it replaces.
      {"SET k 5", "INCR k", "INCR k", "7"},
      {"SET k 5", "INCRBY k 10", "DECRBY k 3", "12"},
      {"SET k 5", "SET k 10", "INCR k", "10"},
      {"SET k 5", "INCR k", "SET k abc", "abc"},
      {"SET k 5", "DEL k", "INCR k", "1"},
      {"SET k 5;INCR k", "INCR k", "DEL k", "1"},
      {"SET k 9223372036854775806", "INCR k", "INCR k", "9223372036854775808"},
      {"", "INCRBY k 0", "INCRBY k 0", "0"},
      // HSET and HDEL cancel only the increments that they have seen.
      {"HSET k f 5", "HINCRBY k f 1", "HINCRBY k f 1", "{f=7}"},
      {"HSET k f 5", "HINCRBY k f 1", "HSET k f 10", "{f=11}"},
      {"HSET k f 5", "HINCRBY k f 1", "HDEL k f", "{f=1}"},
      {"HSET k f 5", "HSET k f a", "HSET k f b", "{f=b}"},
      {"HSET k f 5", "HSET k f a", "HDEL k f", "{f=a}"},
      // Pushes all survive in time order. Two pops may remove the same element.
      {"RPUSH k a", "RPUSH k b c", "RPUSH k d", "[a b c d]"},
      {"RPUSH k a", "LPUSH k b c", "LPUSH k d", "[d c b a]"},
      {"", "RPUSH k a", "RPUSH k b", "[a b]"},
      {"", "LPUSH k a", "LPUSH k b", "[b a]"},
      {"RPUSH k a b", "LPOP k", "LPOP k", "[b]"},
      {"RPUSH k a b", "LPOP k", "RPOP k", "absent"},
      {"RPUSH k a", "RPUSH k b", "DEL k", "[b]"},
      {"RPUSH k a b", "LPUSH k c", "LTRIM k 1 -1", "[c b]"},
      {"RPUSH k a b", "RPOPLPUSH k k", "RPOPLPUSH k k", "[b b a]"},
      {"RPUSH k a b", "LINSERT k AFTER a c", "LINSERT k BEFORE b d", "[a c d b]"},
      {"RPUSH k a b", "LINSERT k AFTER a c", "LREM k 1 a", "[c b]"},
      {"RPUSH k a b", "LSET k 0 c", "LSET k 0 d", "[d b]"},
      {"RPUSH k a b", "LSET k 0 c", "LPOP k", "[c b]"},
      {"RPUSH k a", "EXPIRE k 2", "RPUSH k b", "absent"},
      // The later score wins, even that of ZINCRBY. A write survives a removal.
      {"ZADD k 1 x 3 y", "ZADD k 2 x", "ZADD k 4 x", "[y 3 x 4]"},
      {"ZADD k 1 x", "ZADD k GT 5 x", "ZADD k GT 2 x", "[x 2]"},
      {"ZADD k 1 x", "ZINCRBY k 10 x", "ZINCRBY k 1 x", "[x 2]"},
      {"ZADD k 1 x", "ZADD k 2 x", "ZREM k x", "[x 2]"},
      {"ZADD k 1 x 2 y", "ZADD k 3 x", "ZPOPMIN k", "[y 2 x 3]"},
      {"ZADD k 1 x 2 y", "ZPOPMIN k", "ZPOPMIN k", "[y 2]"},
      {"ZADD k 1 x", "ZADD k 2 y", "DEL k", "[y 2]"},
      {"", "ZADD k 1 x 3 y", "ZADD k 4 x 2 z", "[z 2 y 3 x 4]"},
      {"", "RPUSH k a", "ZADD k 1 x", "[x 1]"},
      {"", "ZADD k 1 x", "RPUSH k a", "[a]"},
      {"ZADD k 1 x", "SET k v", "ZADD k 2 y", "v"},
      // Both nodes create the key, which has expired or is absent.
      {"SET k 5 PX 1", "INCR k", "INCR k", "2"},
      {"SADD k z;PEXPIRE k 1", "SADD k x", "SADD k y", "{x y}"},
      {"", "SET k a", "SET k b", "b"},
      {"", "SET k v", "DEL k", "v"},
      {"", "INCR k", "INCR k", "2"},
      {"", "INCR k", "SET k 10", "10"},
      {"", "SET k 10", "INCR k", "11"},
      {"", "INCR k", "DEL k", "1"},
      {"", "SADD k x", "SREM k x", "{x}"},
      {"", "HSET k f a", "HSET k f b", "{f=b}"},
      {"", "HSET k f a", "HDEL k f", "{f=a}"},
      {"", "HINCRBY k f 1", "HINCRBY k f 1", "{f=2}"},
      {"", "HINCRBY k f 1", "HSET k f 10", "{f=11}"},
      {"", "HSET k f 10", "HINCRBY k f 1", "{f=11}"},
      // A deadline covers instances that are created concurrently, unless SET, DEL or PERSIST ends
      // it. The deadline of SET EX does not cover sets and hashes.
      {"", "SADD k x;EXPIRE k 2", "SADD k y;EXPIRE k 1000", "{x y} expiring"},
      {"", "SADD k x;EXPIRE k 1000", "SADD k y;EXPIRE k 2", "absent"},
      {"", "SET k 5;EXPIRE k 2", "SET k v", "v"},
      {"", "SET k v", "SET k 5;EXPIRE k 1000", "5 expiring"},
      {"", "SADD k x;EXPIRE k 1000", "HSET k f a", "{f=a} expiring"},
      {"", "SET k v EX 2", "SADD k x", "{x}"},
      {"", "SADD k x;EXPIRE k 2;DEL k", "SADD k y", "{y}"},
      {"", "SET k 5 EX 2;DEL k", "INCR k", "1"},
      {"", "SET k 5 EX 2;PERSIST k", "INCR k", "6"},
  };
  for (const Row& row : rows) {
    INFO(std::string(row.before), " | ", std::string(row.earlier), " | ", std::string(row.later));
    for (const NodeNumber first : {1, 2}) {
      RedisOwners owners;
      if (*row.before != '\0') owners.run_everywhere(3, row.before);
      owners.run(first, row.earlier);
      owners.run(first == 1 ? 2 : 1, row.later);
      CHECK(owners.outcome() == row.outcome);
    }
  }
}

TEST_CASE("redis conflicts: a TTL applies to a key that another node creates at the same time") {
  struct Row {
    const char* with_ttl;
    const char* without_ttl;
    const char* value;
  };
  const Row rows[] = {{"SADD k a;EXPIRE k 100", "SADD k x y", "{a x y}"},
                      {"HSET k f a;EXPIRE k 100", "HSET k g b", "{f=a g=b}"},
                      {"HINCRBY k f 1;EXPIRE k 100", "HINCRBY k f 1", "{f=2}"},
                      {"INCR k;EXPIRE k 100 NX", "INCR k", "2"},
                      {"SET k 0;EXPIRE k 100", "INCR k", "1"},
                      {"SET k 0 NX EX 100;INCR k", "INCR k", "2"}};
  // Each prior history leaves the key absent, and its old TTL must have no effect.
  for (const char* before : {"", "INCR k;PEXPIRE k 1", "SADD k z;EXPIRE k 900;DEL k",
                             "SADD k z;EXPIRE k 900;SREM k z", "SET k 7 EX 900;DEL k"}) {
    for (const Row& row : rows) {
      INFO(std::string(before), " | ", std::string(row.with_ttl));
      RedisOwners owners;
      if (*before != '\0') owners.run_everywhere(3, before);
      owners.run(1, row.with_ttl);
      owners.run(2, row.without_ttl);
      CHECK(owners.outcome() == std::string(row.value) + " expiring");
      owners.harness.advance_time(100'000);
      CHECK(owners.shown(3) == "absent");
      CHECK(owners.outcome() == "absent");
    }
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
  // The withheld write cancels the increment, so node 2 must not add it to the next value.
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
  // The first sweep only requests the stable time from the idle owners.
  for (int i = 0; i < 2; ++i) {
    owners.harness.quiesce();
    owners.sweep(1);
  }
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
  // A read repair sends node 1's expiry entry, which is now absent, to node 3.
  owners.harness.begin_push(1, 3, redis::stored_key("k"), owners.bucket,
                            std::string(crdt::kExpirySubkey));
  owners.harness.deliver_all();
  CHECK(owners.shown(3) == "absent");
}

TEST_CASE("redis E9: a purge is replicated with its reason") {
  RedisOwners owners;
  owners.run_everywhere(1, "SADD k x");
  // The SET is never delivered, and node 1 then loses its disk. Only the purge of x can carry it.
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
    // Node 1's data is dropped. Its announcements still tell the others that they lack a write.
    owners.harness.run_rounds(/*rounds=*/2, [](const auto& packet, const pb::PeerMessage& message) {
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
  const auto first = owners.run_delayed(2, "INCR k");
  const auto set = owners.run_delayed(1, "SET k 0");
  owners.run_everywhere(3, "INCR k");
  owners.deliver(first);
  owners.run_everywhere(2, "INCR k");
  CHECK(owners.shown(3) == "3");
  owners.deliver(set);
  CHECK(owners.outcome() == "2");  // the SET replaces only the first increment, which is older
}

TEST_CASE("redis E14: a key that is created after a deletion or an expiry has no TTL") {
  for (const char* end : {"DEL k", "SREM k x y", "SET k v;DEL k", "PEXPIRE k 1"}) {
    for (const int sweeps : {0, 1, 2, 4}) {
      INFO(std::string(end), ", sweeps: ", sweeps);
      RedisOwners owners;
      owners.run_everywhere(1, "SADD k x y;EXPIRE k 1000");
      owners.run_everywhere(1, end);
      // Only the creating node collects garbage.
      for (int i = 0; i < sweeps; ++i) {
        owners.harness.quiesce();
        owners.sweep(1);
      }
      owners.run_everywhere(1, "SADD k z");
      CHECK(owners.shown(2) == "{z}");
      CHECK(owners.outcome() == "{z}");
    }
  }
}

TEST_CASE("redis E14: the TTL of a key that concurrent commands have emptied is collected") {
  for (const char* command : {"SREM k y", "EXPIRE k 2000;SREM k y"}) {
    RedisOwners owners;
    owners.run_everywhere(1, "SADD k x y;EXPIRE k 1000");
    owners.run(1, "SREM k x");
    owners.run(2, command);
    CHECK(owners.outcome() == "absent");
  }
}

TEST_CASE("redis E14: a TTL is kept while the members that it was set for are in flight") {
  RedisOwners owners;
  owners.run(1, "SADD k x");
  owners.harness.deliver_all_except_to(3);
  owners.harness.packets.clear();
  owners.run_everywhere(2, "EXPIRE k 1000");
  owners.harness.advance_time(10);
  owners.sweep(3);
  const crdt::Entry expiry =
      *owners.harness.redis_entries(3, owners.bucket).find(crdt::kExpirySubkey);
  CHECK_FALSE(expiry.live.back().payload.is_tombstone);
}

TEST_CASE("redis E15: a write that survives a deletion keeps the TTL that its instance inherited") {
  for (const char* creation : {"INCR k;EXPIRE k 1000", "SET k 1 EX 1000"}) {
    RedisOwners owners;
    owners.run(1, creation);
    owners.run_everywhere(2, "INCR k");
    owners.run(2, "INCR k");  // the only increment that the DEL does not see
    owners.run(1, "DEL k");
    CHECK(owners.outcome() == "1 expiring");
  }
}

TEST_CASE("redis E16: of two concurrent deletions, the earlier one ends the TTL") {
  for (const char* creation : {"INCR k;EXPIRE k 1000", "SET k 1 EX 1000"}) {
    RedisOwners owners;
    owners.run_everywhere(3, creation);
    owners.run(1, "DEL k;INCRBY k 5");
    owners.run(2, "DEL k");
    CHECK(owners.outcome() == "5");
  }
}

TEST_CASE("redis E17: the next TTL does not revive an instance that inherited the previous one") {
  for (const char* creation : {"INCR k;EXPIRE k 5", "SET k 1 EX 5"}) {
    for (const char* next : {"INCR k;EXPIRE k 1000", "INCR k;DEL k;INCR k;EXPIRE k 1000"}) {
      INFO(std::string(creation), " | ", std::string(next));
      RedisOwners owners;
      const auto first = owners.run_delayed(1, creation);
      const auto late = owners.run_delayed(2, "INCRBY k 100");
      owners.deliver(first);
      owners.harness.advance_time(10'000);
      owners.run_everywhere(1, next);
      owners.deliver(late);
      CHECK(owners.outcome() == "1 expiring");
    }
  }
}

TEST_CASE("redis E17: a new TTL spares a set that was created beside an expiring string") {
  RedisOwners owners;
  owners.run(1, "SET k v EX 5");
  owners.run_everywhere(2, "SADD k x");
  owners.harness.advance_time(10'000);
  owners.run_everywhere(1, "EXPIRE k 1000");
  CHECK(owners.outcome() == "{x} expiring");
}

TEST_CASE("redis: small commands that write large values wait for earlier commits") {
  RedisOwners owners;
  std::vector<OpId> ops = {owners.harness.redis_write(1, owners.bucket, "SETRANGE k 7000000 x")};
  while (ops.size() < 8) ops.push_back(owners.harness.redis_write(1, owners.bucket, "APPEND k x"));
  owners.harness.flush(1);
  owners.harness.complete_reads(1);
  owners.harness.flush(1);
  while (owners.harness.ack_timestamp(ops[0]) == 0) owners.harness.make_one_durable(1);
  // Each command rewrites the 7 MB string. The first three exhaust the 16 MiB that such commands
  // may have uncommitted (ExpansionBudget), so the fourth is not acknowledged with the first.
  CHECK(owners.harness.ack_timestamp(ops[3]) == 0);
  owners.harness.run_until_idle(1);
  const KeyState state = owners.harness.redis_entries(1, owners.bucket);
  CHECK(redis::KeyView(state, 0).string()->text().size() == 7'000'008);  // the offset + 8 times x
}

TEST_CASE("redis: commands whose members repeat a long key wait for earlier commits") {
  RedisOwners owners;
  std::string push = "RPUSH k";
  for (int i = 0; i < 1000; ++i) push += " x";
  std::vector<OpId> ops;
  while (ops.size() < 20)  // each writes 1 MB of keys
    ops.push_back(owners.harness.redis_write(1, owners.bucket, push, std::string(1000, 'k')));
  owners.harness.flush(1);
  owners.harness.complete_reads(1);
  owners.harness.flush(1);
  while (owners.harness.ack_timestamp(ops[0]) == 0) owners.harness.make_one_durable(1);
  CHECK(owners.harness.ack_timestamp(ops.back()) == 0);
  owners.harness.run_until_idle(1);
  CHECK(owners.harness.ack_timestamp(ops.back()) != 0);
}

TEST_CASE("redis: a deletion that outlasts its timeout reports its progress") {
  RedisOwners owners(/*step_entries=*/2);
  owners.run_everywhere(1, "SADD k a b c d e f g h i j k l");
  VnodeHarness& harness = owners.harness;
  harness.mutation_timeout_ms = 1000;
  const OpId op = harness.redis_write(1, owners.bucket, "DEL k");
  for (int round = 0; round < 100 && harness.ack_timestamp(op) == 0; ++round) {
    harness.complete_reads(1);
    harness.flush(1);
    harness.advance_time(300);
    harness.make_one_durable(1);
  }
  CHECK(harness.ack_timestamp(op) != 0);
  // Twelve members take six steps, 300 ms apart. A step other than the last reports progress, which
  // restarts the timeout, if a quarter of the timeout has passed. That holds for steps 2 to 5.
  CHECK(harness.progress_reports >= 4);
}

TEST_CASE("redis: counter subtotals do not count toward the size limit of a transaction") {
  RedisOwners owners(/*step_entries=*/4);
  // A transaction may delete four fields. The second finds three, and six subtotals with the reset
  // ones.
  for (const char* increments :
       {"HINCRBY k a 1;HINCRBY k b 1;HINCRBY k c 1", "HINCRBY k d 1;HINCRBY k e 1;HINCRBY k f 1"}) {
    owners.run_everywhere(1, increments);
    owners.run_everywhere(1, "HKEYS k;DEL k");
    CHECK(owners.shown(1) == "absent");
  }
}

TEST_CASE("redis: a large key is deleted and purged in steps") {
  for (const char* removal : {"DEL k", "SET k v PX 1", "EXPIRE k 1"}) {
    INFO(std::string(removal));
    RedisOwners owners(/*step_entries=*/2);
    owners.run_everywhere(1, "HSET k a 1 b 2 c 3 d 4 e 5 f 6 g 7;HINCRBY k c 1;HINCRBY k h 1");
    owners.run_everywhere(2, "HINCRBY k c 1");
    const auto issued_dots = [&] {
      return owners.harness.vnode(1).durable_clock().highest_of(owners.harness.vnode(1).self());
    };
    const uint64_t dots_before = issued_dots();
    owners.run_everywhere(1, removal);
    CHECK(owners.outcome() == "absent");
    // Each step takes a dot, and the eight fields need at least four steps of two.
    CHECK(issued_dots() >= dots_before + 4);
  }
}

TEST_CASE("redis: a deletion step that ends at a reset subtotal does not replicate its absence") {
  RedisOwners owners(/*step_entries=*/2);
  // A page can end at a skipped entry after a read that has found only deleted fields.
  for (int i = 0; i < 30; ++i) {
    const std::string field = std::to_string(i);
    owners.run_everywhere(1, "HINCRBY k " + field + " 1");
    owners.run_everywhere(1, i % 3 == 0 ? "HDEL k " + field : "HSET k " + field + " v");
  }
  owners.run_everywhere(1, "DEL k");
  for (const NodeNumber node : {1, 2, 3}) {
    const KeyState key = owners.harness.redis_entries(node, owners.bucket);
    CHECK(std::ranges::count_if(key.entries, [](const KeyEntry& e) {
            return e.entry->baseline.reset_hlc != Hlc{};
          }) == 30);
  }
  CHECK(owners.outcome() == "absent");
  for (const NodeNumber node : {1, 2, 3})
    CHECK(owners.harness.bucket_entry_count(node, owners.bucket) == 0);
}

TEST_CASE("counters: a restarted owner continues its subtotals once it has sealed them (D13)") {
  RedisOwners owners;
  VnodeHarness& harness = owners.harness;
  const auto increment_both = [&] {
    harness.increment(1, "native", 1);
    owners.run_everywhere(1, "INCR k");
  };
  for (int i = 0; i < 3; ++i) {
    increment_both();
    harness.restart(1);
    harness.quiesce();
  }
  CHECK(harness.bucket_entry_count(3, kDefaultCounter) == 1);
  CHECK(harness.bucket_entry_count(3, owners.bucket) == 2);  // with the summary

  // A disk that has lost its last writes must not continue from its own, lower totals.
  const MemoryDisk::Records earlier = harness.disk(1).records();
  increment_both();
  increment_both();
  harness.disk(1).records() = earlier;
  harness.restart(1);
  increment_both();
  harness.quiesce();
  CHECK(harness.counter_value(3, "native") == 6);
  CHECK(owners.outcome() == "6");
}

TEST_CASE("redis: only buckets with summaries pay for reading them, also after a restart (R7)") {
  RedisOwners owners;
  owners.run_everywhere(1, "SET k v");
  CHECK(owners.harness.disk(1).point_reads == 0);
  owners.run_everywhere(1, "DEL k;SADD k x");
  owners.harness.restart(1);
  owners.run_everywhere(1, "SADD k y");
  CHECK(owners.outcome() == "{x y}");
}

}  // namespace
}  // namespace vordb::sim

// Replicas that have no data, only part of it, or have silently lost a record (D8, D23 to D25,
// H12).
#include <doctest/doctest.h>

#include <array>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/state/routing.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/types/redis/data/key_layout.h"
#include "sim/histories/sites_harness_test.h"

namespace vordb::sim::lost_data_test {

using namespace sites_harness;  // NOLINT(google-build-using-namespace)

namespace {

// The stored entries of a node whose names contain `part`.
MemoryDisk::Records entries_of(Sites& c, size_t node, std::string_view part = {},
                               vnode::Table table = vnode::Table::kEntries) {
  MemoryDisk::Records entries;
  for (const auto& [key, value] : c.disk(node).records()) {
    const std::string& name = key.second;
    if (key.first != kMetaFamily && name.size() > vnode::kTablePrefixBytes &&
        name[vnode::kTablePrefixBytes - 1] == char(table) && name.contains(part))
      entries.emplace(key, value);
  }
  return entries;
}

// Replaces those entries on the disk, without the node's knowledge.
void tamper(Sites& c, size_t node, std::string_view part, const MemoryDisk::Records& entries = {}) {
  c.stop(node);
  for (const auto& [key, value] : entries_of(c, node, part)) c.disk(node).records().erase(key);
  c.disk(node).records().insert(entries.begin(), entries.end());
  REQUIRE(c.restart(node).ok());
  c.run_for(3'000);
}

PlacementId placement_of(Sites& c, std::string_view name) {
  const Configuration& configuration = c.configuration(0);
  const Bucket& bucket = *configuration.bucket(std::string_view("redis-0"));
  const std::string key = redis::stored_key(name);
  return coordinator::placement_of(bucket, key, cluster::ring_hash(bucket.id, key), configuration);
}

size_t home_of(Sites& c, std::string_view name) {
  const Configuration& configuration = c.configuration(0);
  return configuration.home(placement_of(c, name), configuration.site_of(1)).node - 1;
}

// Runs a request, and repeats it while the replicas of its key differ.
std::string run_until_repaired(Sites& c, size_t node, const ClientRequest& request) {
  ClientReply reply = c.run(node, request);
  for (int retry = 0; retry < 5 && reply.error.code == ErrorCode::kCorrupt; ++retry)
    reply = c.run(node, request);
  return reply.value;
}

// The same for a command on the key `key`.
std::string run_until_repaired(Sites& c, const std::string& command) {
  ClientRequest request = Sites::redis_request(command);
  request.key = redis::stored_key("key");
  return run_until_repaired(c, 0, request);
}

uint64_t total(Sites& c, uint64_t ShardStats::* stat) {
  uint64_t sum = 0;
  for (size_t node = 0; node < c.nodes(); ++node) {
    for (uint16_t shard = 0; c.is_up(node) && shard < Sites::kShards; ++shard)
      sum += c.shard(node, shard).stats(c.now_ms()).*stat;
  }
  return sum;
}

// Three nodes with a database, on which a causal delta above `max_bytes` is oversized (D16).
struct SmallMessages : Sites {
  explicit SmallMessages(uint8_t replicas = 3, uint64_t max_bytes = 20'000) : Sites("") {
    options.max_reply_bytes = max_bytes;
    for (int node = 0; node < 3; ++node) add('a');
    run_for(20'000);
    create_bucket({"redis-0", BucketType::kRedis, 0, replicas, 1, 1});
  }
  void drop_all_data() {
    link_filter = [](size_t, size_t, const pb::PeerMessage& m) { return carries_data(m); };
  }
  // Each command shares a field with the next, so that they form one causal delta.
  void write_linked_fields(size_t node, const std::string& value) {
    for (int field = 0; field < 1000; ++field) {
      const auto command = absl::StrCat("HSET key ", field, " ", value, " ", field + 1, " ", value);
      REQUIRE(redis(node, command).starts_with(":"));
    }
    run_for(5'000);
  }
  // Removes `source` after `first` has received `parts` parts of a snapshot, and the third node
  // nothing.
  void lose_source(size_t source, size_t first, uint64_t parts) {
    const MemoryDisk::Records before = entries_of(*this, first, "key");
    link_filter = [=](size_t from, size_t to, const pb::PeerMessage& m) {
      return carries_data(m) &&
             (from != source || to != first || m.snapshot_part().part() >= parts);
    };
    run_for(10'000);
    REQUIRE(entries_of(*this, first, "key") != before);
    stop(source);
    run_for(10'000);
    const std::string name = absl::StrCat("n", source + 1);
    REQUIRE(change(first, {.kind = Kind::kRemove, .node = name, .accept_loss = true}) == "");
  }
};

}  // namespace

TEST_CASE("D8: a bucket with one replica serves all keys during and after a join") {
  Sites c("aaa");
  c.create_bucket({"single", BucketType::kLww, 0, 1, 1, 1});
  c.add('a');
  c.run_for(20'000);
  c.write_keys(0, "single");
  CHECK(total(c, &ShardStats::unready_vnodes) == 0);
}

// An incomplete owner resends only its own writes (D16), so it needs a snapshot to send these.
TEST_CASE("C22: an incomplete former owner hands off the writes of another node") {
  Sites c("aaaa");
  c.create_bucket({"wide", BucketType::kLww, 0, 4, 3, 1});  // a cutover needs only two owners
  c.write_keys(1, "wide");
  c.run_for(5'000);
  c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
    return to == 4 && carries_data(m);
  };
  c.add('a');
  c.run_for(40'000);
  // Node 4 gets no snapshot yet, and only node 4 gets the new writes of node 0.
  bool allows_snapshots = false;
  c.link_filter = [&](size_t from, size_t to, const pb::PeerMessage& m) {
    return to == 4 ? carries_data(m) && !m.has_delta() && !allows_snapshots
                   : from == 0 && carries_data(m);
  };
  for (int key = 0; key < kKeys; ++key) {
    ClientRequest put = make_request(Operation::kPut, absl::StrCat("new", key), "wide");
    put.w = 1;
    REQUIRE(c.succeeds(0, put));
  }
  c.run_for(1'000);
  const MemoryDisk::Records received = entries_of(c, 4, "new");
  REQUIRE(received.size() > entries_of(c, 1, "new").size());
  c.change_cluster(4, {.kind = Kind::kLeave, .request = 1});
  c.run_for(40'000);
  allows_snapshots = true;
  c.run_for(40'000);
  const MemoryDisk::Records stored = entries_of(c, 1, "new");
  for (const auto& [key, value] : received) CHECK(stored.contains(key));
}

TEST_CASE("H11: a fenced database with one replica serves all keys after the loss of a node") {
  Sites c("aaa");
  c.create_bucket({"redis-0", BucketType::kRedis, 0, 1, 1, 1});
  c.stop(2);
  c.run_for(10'000);
  REQUIRE(c.change(0, {.kind = Kind::kRemove, .node = "n3", .accept_loss = true}) == "");
  c.run_for(30'000);
  for (int key = 0; key < kKeys; ++key)
    CHECK(c.redis(0, "INCR " + std::to_string(key)) == ":1\r\n");
}

TEST_CASE("D18: a replica catches up although one peer announces data that it never sends") {
  struct Case {
    std::string layout;
    size_t silent;
  };
  for (const Case& test : {Case{"aaa", 1}, Case{"aaa", 2}, Case{"aab", 1}}) {
    CAPTURE(test.layout);
    CAPTURE(test.silent);
    Sites c(test.layout);
    c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
      return to == 0 && carries_data(m);
    };
    for (int i = 0; i < 20; ++i) c.write_keys(1);
    c.link_filter = [&](size_t from, size_t to, const pb::PeerMessage& m) {
      return from == test.silent && to == 0 && carries_data(m);
    };
    c.run_for(30'000);
    CHECK(entries_of(c, 0).size() == entries_of(c, 1).size());
  }
}

TEST_CASE("D23: the partial copies of a lost partition are merged") {
  Sites c("a");
  for (int key = 0; key < 2000; ++key)
    REQUIRE(c.succeeds(0, make_request(Operation::kPut, "old" + std::to_string(key))));
  // The first survivor gets one part of each snapshot, and the second gets two.
  c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
    return m.has_snapshot_part() && m.snapshot_part().part() >= to;
  };
  c.add('b');
  c.add('c');
  c.write_keys(0);
  c.run_for(5'000);
  const size_t copied = entries_of(c, 2).size();
  REQUIRE(entries_of(c, 1).size() < copied);
  c.destroy('a');
  c.link_filter = nullptr;
  CHECK(c.change(1, {.kind = Kind::kRemove, .site = "a"}).contains("8 of 8"));
  REQUIRE(c.change(1, {.kind = Kind::kRemove, .accept_loss = true, .site = "a"}) == "");
  c.run_for(30'000);
  CHECK(entries_of(c, 1).size() == copied);
  CHECK(entries_of(c, 1) == entries_of(c, 2));
  CHECK(total(c, &ShardStats::salvaged_vnodes) == 8);
  c.add('d');
  c.run_for(30'000);
  CHECK(entries_of(c, 3) == entries_of(c, 1));
  CHECK(c.present_keys(3) == kKeys);
}

TEST_CASE("D15: copies from a draining replica and from a lost one converge") {
  Sites c("ab");
  const auto write_all = [&](size_t node) {
    for (int key = 0; key < 2000; ++key)
      REQUIRE(c.succeeds(node, make_request(Operation::kPut, std::to_string(key))));
    c.run_for(5'000);
  };
  write_all(0);
  // The first node cannot complete its handoff. Only the third gets a part of a snapshot.
  const auto allow_one_part = [](size_t from, size_t to, const pb::PeerMessage& m) {
    if (to == 0) return m.has_announcement();
    return to >= 2 && carries_data(m) && (from == 0 || to == 3 || m.snapshot_part().part() > 0);
  };
  c.link_filter = allow_one_part;
  c.change_cluster(1, {.kind = Kind::kLeave, .site = "a"});
  c.run_for(5'000);
  write_all(1);
  SUBCASE("the stale replica is copied last") {}
  SUBCASE("the stale replica is copied first") {
    c.link_filter = [](size_t from, size_t to, const pb::PeerMessage& m) {
      return from == 1 && (to == 0 ? m.has_announcement() : carries_data(m));
    };
  }
  c.add('c');
  c.add('d');
  c.run_for(20'000);
  c.link_filter = allow_one_part;
  c.run_for(20'000);
  REQUIRE(entries_of(c, 2) != entries_of(c, 3));
  c.destroy('b');
  REQUIRE(c.change(2, {.kind = Kind::kRemove, .accept_loss = true, .site = "b"}) == "");
  c.link_filter = [](size_t from, size_t to, const pb::PeerMessage& m) {
    return from >= 2 && to >= 2 && carries_data(m);
  };
  c.run_for(10'000);
  c.heal();
  c.run_for(20'000);
  CHECK(entries_of(c, 2).size() == 2000);
  CHECK(entries_of(c, 2) == entries_of(c, 3));
}

TEST_CASE("D15: the last owner deletes the log that it has kept for the others") {
  Sites c("ab");
  c.destroy('b');
  c.write_keys(0);
  c.run_for(10'000);
  REQUIRE_FALSE(entries_of(c, 0, {}, vnode::Table::kDots).empty());
  REQUIRE(c.force(0, "a") == "");
  SUBCASE("at once") {}
  SUBCASE("after a restart") {
    c.stop(0);
    REQUIRE(c.restart(0).ok());
  }
  c.run_for(20'000);
  CHECK(entries_of(c, 0, {}, vnode::Table::kDots).empty());
}

TEST_CASE("D16: replicas converge after the loss of the source of an oversized key") {
  SmallMessages c;
  const size_t home = home_of(c, "key"), first = (home + 1) % 3, second = (home + 2) % 3;
  SUBCASE("the key is new") {}
  SUBCASE("the key is overwritten") { c.write_linked_fields(home, "old"); }
  SUBCASE("counters are reset") {
    for (int field = 0; field < 1000; ++field)
      c.redis(home, absl::StrCat("HINCRBY key ", field, " 5"));
    c.run_for(5'000);
  }
  c.drop_all_data();
  c.write_linked_fields(home, "new");
  c.lose_source(home, first, /*parts=*/1);
  c.heal();
  CHECK(entries_of(c, first, "key") == entries_of(c, second, "key"));
  CHECK(c.redis(second, "HVALS key").contains("new"));
}

TEST_CASE("D16: a new owner gets the part of an oversized key that the survivor has copied") {
  SmallMessages c(/*replicas=*/2);
  const auto owners =
      c.configuration(0).owners(placement_of(c, "key"), c.configuration(0).site_of(1));
  const size_t source = owners[0] - 1, first = owners[1] - 1;
  c.drop_all_data();
  c.write_linked_fields(source, "new");
  c.lose_source(source, first, /*parts=*/1);
  c.heal();
  CHECK(entries_of(c, first, "key") == entries_of(c, 3 - source - first, "key"));
}

TEST_CASE("D16: a value that exceeds a message is copied with its dot") {
  SmallMessages c;
  c.drop_all_data();
  REQUIRE(c.redis(0, "SET key " + std::string(30'000, 'x')) == "+OK\r\n");
  int copies = 0;
  c.link_filter = [&](size_t, size_t, const pb::PeerMessage& m) {
    for (const pb::KeyUpdate& key : m.snapshot_part().updates().keys()) copies += key.dots_size();
    return false;
  };
  c.run_for(20'000);
  CHECK(copies == 2);
}

TEST_CASE("D16: a part of an oversized set does not revive its expired elements") {
  // Unless the source is the first owner, that owner purges the set at once.
  for (size_t source = 0; source < 3; ++source) {
    SmallMessages c(/*replicas=*/3, /*max_bytes=*/100'000);  // enough for one step of a purge
    c.create_bucket({"sets", BucketType::kOrswot, /*ttl_seconds=*/200, 3, 1, 1});
    const auto add_linked_elements = [&](const std::string& prefix, int count) {
      ClientRequest request = make_request(Operation::kSetAdd, "key", "sets");
      for (int i = 0; i < count; i += 10) {
        request.elements.clear();
        for (int j = i; j <= i + 10; ++j) request.elements.push_back(absl::StrCat(prefix, j));
        REQUIRE(c.succeeds(source, request));
      }
    };
    add_linked_elements("old", 2500);
    c.run_for(195'000);
    c.drop_all_data();
    c.run_for(6'000);
    add_linked_elements("new", 3000);
    const size_t first = (source + 1) % 3, second = (source + 2) % 3;
    c.lose_source(source, first, /*parts=*/5);
    const auto has_element = [&](std::string_view prefix) {
      return std::ranges::any_of(entries_of(c, second, prefix), [](const auto& record) {
        crdt::Entry entry;
        return decode_entry(record.first.second, record.second, &entry).ok() && !entry.live.empty();
      });
    };
    // Check after each message that the third owner has merged.
    c.link_filter = [&](size_t, size_t to, const pb::PeerMessage& m) {
      if (to == second && carries_data(m)) CHECK_FALSE((has_element("old") && has_element("new")));
      return false;
    };
    c.run_for(20'000);
    CHECK(entries_of(c, first, "key") == entries_of(c, second, "key"));
    CHECK_FALSE(has_element("old"));
    CHECK(has_element("new"));
  }
}

TEST_CASE("D16: an incomplete owner repeats its lost deltas") {
  Sites c("aa");
  c.write_keys(0);
  c.run_for(5'000);
  c.link_filter = [](size_t from, size_t to, const pb::PeerMessage& m) {
    return m.has_snapshot_part() || (from == 2 && to == 0 && m.has_delta()) ||
           (from == 1 && carries_data(m));
  };
  c.add('a');
  c.run_for(20'000);
  for (int key = 0; key < kKeys; ++key)
    REQUIRE(c.succeeds(2, make_request(Operation::kPut, absl::StrCat("new", key))));
  c.run_for(5'000);
  REQUIRE(entries_of(c, 2).size() == kKeys);
  CHECK(entries_of(c, 0, "new").size() == kKeys);
}

TEST_CASE("D24: a record that one disk has lost is neither served nor spread") {
  for (size_t victim = 0; victim < 3; ++victim) {
    Sites c("aaa");
    c.create_bucket({"strict", BucketType::kLww, 0, 3, 2, 2});
    c.run(0, make_request(Operation::kPut, "lost", "strict"));
    c.run_for(3'000);
    tamper(c, victim, "lost");
    for (size_t node = 0; node < 3; ++node)
      CHECK(c.run(node, make_request(Operation::kGet, "lost", "strict")).value == "value");
    c.run_for(20'000);
    for (size_t node = 0; node < 3; ++node) CHECK(entries_of(c, node, "lost").size() == 1);
  }
}

TEST_CASE("D24: the listings and reads of a backup include a record that one disk has lost") {
  for (size_t victim = 0; victim < 3; ++victim) {
    Sites c("aaa");
    c.create_database();
    c.redis(0, "SET key value");
    c.run(0, make_request(Operation::kPut, "key"));
    c.run_for(3'000);
    tamper(c, victim, "key");
    for (ClientRequest request :
         {make_request(Operation::kListKeys, "", "__default_lww__"),
          make_request(Operation::kGet, "key"), Sites::redis_request("GET key")}) {
      request.all_replicas = true;
      ClientReply reply = c.run(victim, request);
      for (int retry = 0; retry < 5 && reply.error.code == ErrorCode::kCorrupt; ++retry)
        reply = c.run(victim, request);
      CHECK((reply.items.size() == 1 || reply.value.contains("value")));
    }
  }
}

TEST_CASE("H12: a backup includes a list element that one disk has lost") {
  Sites c("aaa");
  c.create_database();
  c.redis(0, "RPUSH key first second third");
  c.run_for(3'000);
  const size_t home = home_of(c, "key");
  MemoryDisk::Records kept = entries_of(c, home, "key");
  REQUIRE(std::erase_if(kept,
                        [](const auto& record) { return record.second.contains("second"); }) == 1);
  tamper(c, home, "key", kept);
  std::string reply;
  for (const char* command : {"TYPE key", "LRANGE key 0 -1"}) {
    ClientRequest request = Sites::redis_request(command);
    request.all_replicas = true;
    reply = run_until_repaired(c, home, request);
  }
  CHECK(reply.contains("second"));
}

TEST_CASE("H12: a home does not build on a record that its disk has lost or reverted") {
  struct Case {
    std::string first, second, part, command, reply;
    bool is_reverted = false;
  };
  const std::string script = "EVAL return(redis.call('hget',KEYS[1],'fi'..'eld')) 1 key";
  for (const Case& each : std::vector<Case>{
           {"SET key a", "APPEND key b", "key", "GET key", "$2\r\nab\r\n"},
           {"SET key a", "SET key b", "key", "SETNX key c", ":0\r\n"},
           {"SET key a", "SET key bc", "key", "APPEND key d", ":3\r\n", /*is_reverted=*/true},
           {"INCR key", "INCR key", "key", "INCR key", ":3\r\n"},
           {"INCR key", "INCR key", "key", "INCR key", ":3\r\n", /*is_reverted=*/true},
           {"HSET key other 1", "HSET key field 5", "field", "HINCRBY key field 1", ":6\r\n"},
           {"HSET key other 1", "HSET key field 5", "field", script, "$1\r\n5\r\n"},
           {"SADD key other", "SADD key member", "member", "SMEMBERS key", "*2\r\n"},
           {"RPUSH key a", "RPUSH key b", "key", "LRANGE key 0 -1", "*2\r\n", true}}) {
    CAPTURE(each.command);
    Sites c("aaa");
    c.create_database(/*quorum=*/2);
    const size_t home = home_of(c, "key");
    c.redis(0, each.first);
    const auto earlier = entries_of(c, home, each.is_reverted ? each.part : "nothing");
    c.redis(0, each.second);
    c.run_for(3'000);
    tamper(c, home, each.part, earlier);
    REQUIRE(home_of(c, "key") == home);
    CHECK(run_until_repaired(c, each.command).substr(0, each.reply.size()) == each.reply);
  }
}

TEST_CASE("H12: a home does not build on a lost summary, member or row of a large key") {
  const auto run = [](const std::string& fill, const std::string& command, char tag,
                      const std::string& part) {
    Sites c("aaa");
    c.create_database(/*quorum=*/2);
    const size_t home = home_of(c, "key");
    for (int i = 0; i < 1200; ++i)
      c.submit(0,
               Sites::redis_request(absl::StrReplaceAll(fill, {{"#", std::to_string(1000 + i)}})));
    c.run_for(5'000);
    MemoryDisk::Records kept = entries_of(c, home, "key");
    REQUIRE(std::erase_if(kept, [&](const auto& record) {
              const std::string& name = record.first.second;
              return name[name.find("key") + 3] == tag && (name + record.second).contains(part);
            }) == 1);
    tamper(c, home, "key", kept);
    return run_until_repaired(c, command);
  };
  CHECK(run("SADD key #", "SETNX key x", crdt::kSummarySubkey[0], "") == ":0\r\n");
  CHECK(run("HSET key f# 5", "EVAL return(redis.call('hincrby',KEYS[1],'f'..1500,1)) 1 key",
            crdt::kHashFieldTag, "f1500") == ":6\r\n");
  CHECK(run("ZADD key # m#", "ZPOPMIN key", crdt::kScoreIndexTag, "m1000")
            .starts_with("*2\r\n$5\r\nm1000"));
  CHECK(run("RPUSH key e#", "LPOP key", crdt::kListElementTag, "e1000") == "$5\r\ne1000\r\n");
}

TEST_CASE("H12: a key with few large members is compared once, and with the named ones") {
  Sites c("aaa");
  c.create_database(/*quorum=*/2);
  const size_t home = home_of(c, "key");
  c.redis(0, "HSET key field 5");
  for (int i = 0; i < 20; ++i) {
    ClientRequest request = Sites::redis_request("HSET key f v");
    const std::string name = std::to_string(i), value(900'000, 'v');
    request.value =
        redis::encode_command(std::vector<std::string_view>{"HSET", "key", name, value});
    REQUIRE(c.succeeds(0, request));
  }
  c.run_for(3'000);
  tamper(c, home, "field");
  CHECK(run_until_repaired(c, "HINCRBY key field 1") == ":6\r\n");
  c.redis(0, "HGET key field");
  c.disk(home).range_reads = 0;
  CHECK(c.redis(0, "HSETNX key field 1") == ":0\r\n");
  CHECK(c.disk(home).range_reads <= 2);
  const size_t peer = (home + 1) % 3;
  c.disk(peer).range_reads = 0;
  CHECK(c.redis(0, "HSCAN key 2000000000 COUNT 1000").starts_with("*2"));
  CHECK(c.disk(peer).range_reads == 0);
}

TEST_CASE("H12: slow disks do not multiply the copies of a comparison") {
  Sites c("aaa");
  c.create_database(/*quorum=*/2);
  c.redis(0, "SADD key member");
  c.run_for(3'000);
  tamper(c, home_of(c, "key"), "nothing");
  for (size_t node = 0; node < c.nodes(); ++node) c.disk(node).async_reads = true;
  std::map<uint64_t, int> requests;  // by comparison
  c.drop_filter = [&](const pb::PeerMessage& message) {
    if (message.has_compare_request()) ++requests[message.compare_request().id()];
    return false;
  };
  c.stalls_reads = true;
  const ClientId client = c.submit(0, Sites::redis_request("SMEMBERS key"));
  c.run_for(700);
  c.stalls_reads = false;
  c.run_for(200);
  REQUIRE(c.reply(client));
  CHECK(c.reply(client)->value == "*1\r\n$6\r\nmember\r\n");
  REQUIRE(!requests.empty());
  for (const auto& comparison : requests) CHECK(comparison.second == 2);  // one per other owner
}

TEST_CASE("H12: concurrent comparisons of an uncached value share a read, or expire") {
  for (const uint64_t stall_ms : {0U, 20'000U}) {
    Sites c("aaa");
    c.create_database(/*quorum=*/2);
    const std::string large(100'000, 'v');
    const bool is_string = stall_ms == 0;
    c.redis(0, (is_string ? "SET key " : "HSET key field ") + large);
    c.run_for(3'000);
    const size_t home = home_of(c, "key");
    tamper(c, home, "nothing");
    MemoryDisk& disk = c.disk((home + 1) % 3);
    disk.async_reads = c.stalls_reads = true;
    disk.point_reads = disk.range_reads = 0;
    for (int i = 0; i < 50; ++i)
      c.submit(0, Sites::redis_request(is_string ? "TTL key" : "HGET key " + std::to_string(i)));
    c.run_for(stall_ms + 100);
    c.stalls_reads = false;
    c.run_for(100);
    CAPTURE(stall_ms);
    CHECK(disk.point_reads + disk.range_reads < 25);
  }
}

TEST_CASE("D21: a scrub corrects the summary of a key that fills several pages") {
  Sites c("aaa");
  c.create_database();
  const size_t home = home_of(c, "key");
  MemoryDisk::Records summary;
  for (int i = 0; i < 1500; ++i) {
    c.redis(0, "SADD key " + std::to_string(i));
    if (i == 1400) summary = entries_of(c, home, "key\x02");
  }
  c.run_for(3'000);
  tamper(c, home, "key\x02", summary);
  REQUIRE(c.redis(0, "SCARD key") == ":1401\r\n");
  c.start_scrub((home + 1) % 3);
  c.run_for(30'000);
  CHECK(c.redis(0, "SCARD key") == ":1500\r\n");
}

TEST_CASE("D24: a counter update does not build on reverted totals") {
  Sites c("aaa");
  c.create_bucket({"strict", BucketType::kPnCounter, 0, 3, 2, 2});
  ClientRequest increment = make_request(Operation::kCounterIncrement, "counter", "strict");
  increment.amount = 5;
  c.run(0, increment);
  const MemoryDisk::Records earlier = entries_of(c, 0, "counter");
  c.run(0, increment);
  c.run_for(3'000);
  tamper(c, 0, "counter", earlier);
  c.run_for(10'000);
  REQUIRE(c.succeeds(0, increment));
  c.run_for(20'000);
  CHECK(c.run(1, make_request(Operation::kGet, "counter", "strict")).counter == 15);
}

TEST_CASE("D24: an owner that has lost a counter does not execute the next update") {
  for (const std::pair<bool, bool>& test : {std::pair(true, false), {true, true}, {false, true}}) {
    const bool has_token = test.first, is_slow = test.second;
    for (size_t victim = 0; victim < 3; ++victim) {
      INFO("token ", has_token, ", slow ", is_slow, ", victim ", victim);
      Sites c("aaa", [](NodeOptions& o) { o.cache_bytes = 0; });
      c.create_bucket({"strict", BucketType::kPnCounter, 0, 3, 2, 2});
      ClientRequest increment = make_request(Operation::kCounterIncrement, "counter", "strict");
      increment.amount = 5;
      if (has_token) increment.request_token = "first";
      REQUIRE(c.succeeds(victim, increment));
      c.run_for(3'000);
      // After a restart, the victim would use a new row of the counter.
      for (const auto& entry : entries_of(c, victim, "counter"))
        c.disk(victim).records().erase(entry.first);
      if (has_token) increment.request_token = "second";
      c.disk(victim).async_reads = c.stalls_reads = is_slow;
      const ClientId client = c.submit(victim, increment);
      c.run_for(700);
      c.stalls_reads = false;
      c.run_for(20'000);
      REQUIRE(c.reply(client));
      if (c.reply(client)->error.code == ErrorCode::kCorrupt) REQUIRE(c.succeeds(0, increment));
      CHECK(c.run(0, make_request(Operation::kGet, "counter", "strict")).counter == 10);
    }
  }
}

TEST_CASE("D24: a mutation does not build on a record that is lost after the quorum read") {
  const std::tuple<BucketType, Operation, Operation> kCases[] = {
      {BucketType::kPnCounter, Operation::kCounterIncrement, Operation::kCounterIncrement},
      {BucketType::kPnCounter, Operation::kCounterIncrement, Operation::kDelete},
      {BucketType::kOrswot, Operation::kSetAdd, Operation::kSetRemove},
      {BucketType::kOrswot, Operation::kSetAdd, Operation::kDelete}};
  for (const auto& [type, first, second] : kCases) {
    const std::string name = absl::StrCat("operations ", int(first), " and ", int(second));
    CAPTURE(name);
    int losses = 0;
    for (size_t coordinator = 0; coordinator < 3; ++coordinator) {
      Sites c("aaa", [](NodeOptions& o) { o.cache_bytes = 0; });
      c.create_bucket({"strict", type, 0, 3, 2, 2});
      // With idempotency keys, the same owner executes both mutations (D17).
      const auto mutation = [](Operation operation, const char* token) {
        ClientRequest request = make_request(operation, "victim", "strict");
        if (operation == Operation::kCounterIncrement) request.amount = 5;
        if (operation == Operation::kSetAdd || operation == Operation::kSetRemove)
          request.elements = {"e"};
        request.request_token = token;
        return request;
      };
      REQUIRE(c.succeeds(coordinator, mutation(first, "first")));
      c.run_for(3'000);
      c.link_filter = [&, is_lost = false](size_t, size_t to, const pb::PeerMessage& m) mutable {
        if (!m.has_mutate() || std::exchange(is_lost, true)) return false;
        ++losses;
        for (const auto& entry : entries_of(c, to, "victim"))
          c.disk(to).records().erase(entry.first);
        return false;
      };
      for (int retry = 0; !c.succeeds(coordinator, mutation(second, "second")); ++retry) {
        REQUIRE(retry < 5);
        c.run_for(10'000);
      }
      c.run_for(20'000);
      const ClientReply reply = c.run(0, make_request(Operation::kGet, "victim", "strict"));
      CHECK(reply.counter == (first == second ? 10 : 0));
      CHECK(reply.items.empty());
    }
    CHECK(losses == 2);
  }
}

TEST_CASE("D24: a mutation does not build on a large key that is damaged after the quorum read") {
  for (const bool is_set : {true, false}) {
    CAPTURE(is_set);
    int losses = 0;
    for (size_t coordinator = 0; coordinator < 3; ++coordinator) {
      Sites c("aaa", [](NodeOptions& o) { o.cache_bytes = 0; });
      c.create_bucket(
          {"strict", is_set ? BucketType::kOrswot : BucketType::kPnCounter, 0, 3, 2, 2});
      // The deletion of the set takes three steps, and the totals of the counter exceed 2^64.
      std::array<MemoryDisk::Records, 3> old;
      for (int i = 0; i < 5; ++i) {
        for (size_t node = 0; node < 3; ++node) old[node] = entries_of(c, node, "victim");
        ClientRequest request = make_request(
            is_set ? Operation::kSetAdd : Operation::kCounterIncrement, "victim", "strict");
        for (int j = 0; is_set && j < 500; ++j) request.elements.push_back(absl::StrCat(j, "-", i));
        if (!is_set) request.amount = i == 4 ? 5 : INT64_MAX;
        if (!is_set && i % 2 != 0) request.operation = Operation::kCounterDecrement;
        request.request_token = absl::StrCat("token", i);
        REQUIRE(c.succeeds(coordinator, request));
        c.run_for(3'000);
      }
      c.link_filter = [&, is_lost = false](size_t, size_t to, const pb::PeerMessage& m) mutable {
        if (!m.has_mutate() || std::exchange(is_lost, true)) return false;
        ++losses;
        if (is_set) c.disk(to).records().erase(entries_of(c, to, "250-4").begin()->first);
        for (const auto& [key, value] : old[to]) c.disk(to).records()[key] = value;
        return false;
      };
      ClientRequest request = make_request(
          is_set ? Operation::kDelete : Operation::kCounterIncrement, "victim", "strict");
      request.amount = !is_set;
      request.request_token = "last";
      const ClientReply first = c.run(coordinator, request);
      if (is_set && first.kind == ClientReply::Kind::kError)
        CHECK(first.error.outcome == Outcome::kUnknown);
      for (int retry = 0; !c.succeeds(coordinator, request); ++retry) {
        REQUIRE(retry < 5);
        c.run_for(10'000);
      }
      c.run_for(20'000);
      const ClientReply reply = c.run(0, make_request(Operation::kGet, "victim", "strict"));
      CHECK(reply.counter == (is_set ? 0 : 6));
      CHECK(reply.items.empty());
    }
    CHECK(losses == 2);
  }
}

TEST_CASE("D24: a write that replaces a lost element does not confirm its removal") {
  for (const size_t writer : {1, 2}) {
    Sites c("aaa");
    c.create_bucket({"strict", BucketType::kOrswot, 0, 3, 2, 2});
    ClientRequest add = make_request(Operation::kSetAdd, "victim", "strict");
    add.elements = {"e"};
    REQUIRE(c.succeeds(writer, add));
    c.run_for(3'000);
    tamper(c, 0, "victim");
    c.link_filter = [&](size_t from, size_t, const pb::PeerMessage& m) {
      return from == writer && !m.has_read_reply() && m.SerializeAsString().contains("victim");
    };
    add.w = 1;
    REQUIRE(c.succeeds(writer, add));
    const ClientReply reply = c.run(0, make_request(Operation::kGet, "victim", "strict"));
    CHECK((reply.kind == ClientReply::Kind::kError || reply.items.size() == 1));
  }
}

TEST_CASE("H12: an uncommitted write does not hide a reverted record from a read") {
  Sites c("aaa");
  c.create_database(/*quorum=*/2);
  const size_t home = home_of(c, "key");
  c.redis(0, "SET key reverted");
  c.run_for(3'000);
  const MemoryDisk::Records reverted = entries_of(c, home, "key");
  c.redis(0, "SET key current");
  c.run_for(3'000);
  tamper(c, home, "key", reverted);
  c.run_for(20'000);
  c.redis(home, "SET {key}neighbor 1");
  c.stalled_node = home;
  std::vector<ClientId> clients;
  for (const char* command : {"SET key current", "GET key", "GET key"}) {
    clients.push_back(c.submit(home, Sites::redis_request(command)));
    c.settle();
  }
  c.stalled_node.reset();
  c.run_for(1'000);
  for (const ClientId client : {clients[1], clients[2]})
    CHECK(c.reply(client)->value == "$7\r\ncurrent\r\n");
}

TEST_CASE("H12: a key fails while its home has a deleted member, until a scrub removes it") {
  Sites c("aaa");
  c.create_database(/*quorum=*/2);
  const size_t home = home_of(c, "key");
  c.redis(0, "SADD key revived other");
  const MemoryDisk::Records revived = entries_of(c, home, "revived");
  c.redis(0, "SREM key revived");
  c.run_for(3'000);
  tamper(c, home, "revived", revived);
  CHECK(c.redis(0, "SISMEMBER key revived") == "the replicas of the key differ");
  CHECK(c.redis(0, "INCR {key}neighbor") == ":1\r\n");
  c.start_scrub(home, /*trusted_node=*/c.shard((home + 1) % 3).node());
  c.run_for(20'000);
  CHECK(c.redis(0, "SISMEMBER key revived") == ":0\r\n");
}

TEST_CASE("H12: a lagging owner delays a read by only a part of a short timeout") {
  Sites c("aa", [](NodeOptions& o) { o.read_quorum_timeout_ms = 400; });
  c.create_bucket({.name = "redis-0",
                   .type = BucketType::kRedis,
                   .replication_n = 3,
                   .write_quorum = 1,
                   .read_quorum = 2});
  c.redis(0, "SADD key removed kept");
  c.run_for(3'000);
  c.drop_filter = carries_data;
  c.redis(0, "SREM key removed");
  const size_t home = home_of(c, "key");
  tamper(c, home, "nothing");  // empties its cache
  const uint64_t start_ms = c.now_ms();
  CHECK(c.redis(home, "SMEMBERS key") == "*1\r\n$4\r\nkept\r\n");
  CHECK(c.now_ms() - start_ms < 200);
}

TEST_CASE("H12: the loss of a record on another owner fails no command") {
  Sites c("aaa");
  c.create_database(/*quorum=*/2);
  c.redis(0, "INCR key");
  c.run_for(3'000);
  const size_t home = home_of(c, "key");
  tamper(c, (home + 1) % 3, "key");
  tamper(c, home, "nothing");  // empties its cache
  CHECK(c.redis(0, "INCR key") == ":2\r\n");
}

TEST_CASE("D24: a read fails if the only two replicas differ") {
  Sites c("aa");
  c.create_bucket({"strict", BucketType::kLww, 0, 2, 2, 1});
  c.run(0, make_request(Operation::kPut, "lost", "strict"));
  c.run_for(3'000);
  tamper(c, 0, "lost");
  CHECK(c.run(0, make_request(Operation::kGet, "lost", "strict")).error.code ==
        ErrorCode::kCorrupt);
  c.run_for(10'000);
  CHECK(entries_of(c, 1, "lost").size() == 1);
  CHECK(total(c, &ShardStats::scrub_unresolved_keys) != 0);
}

TEST_CASE("D25: a move does not multiply the loss of a record") {
  Sites c("aaa");
  for (int key = 0; key < kKeys; ++key)
    c.run(0, make_request(Operation::kPut, "lost" + std::to_string(key)));
  c.run_for(5'000);
  tamper(c, 0, "lost");
  c.add('a');
  c.run_for(20'000);
  size_t copies = 0;
  for (size_t node = 0; node < 4; ++node) copies += entries_of(c, node, "lost").size();
  CHECK(copies >= 2 * kKeys);
}

TEST_CASE("D25: a copy and its source do not outvote an intact replica") {
  Sites c("aa");
  ClientRequest request = make_request(Operation::kSetAdd, "set");
  request.elements = {"revived"};
  REQUIRE(c.succeeds(0, request));
  const MemoryDisk::Records revived = entries_of(c, 0, "revived");
  request.operation = Operation::kSetRemove;
  REQUIRE(c.succeeds(0, request));
  c.run_for(5'000);
  tamper(c, 0, "revived", revived);
  c.link_filter = [](size_t from, size_t, const pb::PeerMessage& m) {
    return from == 1 && carries_data(m);
  };
  c.add('a');
  c.run_for(20'000);
  REQUIRE(entries_of(c, 2, "revived").size() == 1);
  c.start_scrub(1);
  c.run_for(20'000);
  CHECK(entries_of(c, 1, "revived").empty());
  CHECK(total(c, &ShardStats::scrub_unresolved_keys) != 0);
}

TEST_CASE("D25: a copy does not confirm its source's loss of a record") {
  Sites c("aa");
  c.create_bucket({"strict", BucketType::kLww, 0, 3, 2, 2});
  c.create_database(/*quorum=*/2);
  constexpr int kLost = 8;
  for (int i = 0; i < kLost; ++i) {
    c.run(0, make_request(Operation::kPut, "lost" + std::to_string(i), "strict"));
    c.redis(0, "SET lost" + std::to_string(i) + " 100");
  }
  c.run_for(3'000);
  tamper(c, 0, "lost");
  c.link_filter = [](size_t from, size_t, const pb::PeerMessage& m) {
    return (from == 1 && carries_data(m)) || m.has_scrub_request();
  };
  c.add('a');
  c.run_for(20'000);
  REQUIRE(entries_of(c, 2, "lost").empty());
  c.link_filter = [](size_t, size_t, const pb::PeerMessage& m) { return m.has_scrub_request(); };
  SUBCASE("before its scrub") {}
  SUBCASE("after its scrub") {
    c.link_filter = nullptr;
    c.start_scrub(2);
    c.run_for(20'000);
  }
  for (int i = 0; i < kLost; ++i) {
    const std::string key = "lost" + std::to_string(i);
    ClientRequest get = make_request(Operation::kGet, key, "strict");
    get.all_replicas = i % 2 == 0;
    const ClientReply reply = c.run(i % 3, get);
    CHECK((reply.value == "value" || reply.kind == ClientReply::Kind::kError));
    CHECK(c.redis(0, "INCR " + key) != ":1\r\n");
  }
}

TEST_CASE("D25: a copy also abstains if a preceding merge has loaded the key") {
  Sites c("aa");
  c.create_database(/*quorum=*/2);
  constexpr int kHashes = 8;
  std::string fields = " lost 100";  // too many for a comparison of the whole key
  for (int i = 0; i < 200; ++i) fields += " f" + std::to_string(i) + " 1";
  for (int i = 0; i < kHashes; ++i) c.redis(0, "HSET key" + std::to_string(i) + fields);
  c.run_for(3'000);
  tamper(c, 0, "lost");
  c.link_filter = [](size_t from, size_t, const pb::PeerMessage& m) {
    return (from == 1 && carries_data(m)) || m.has_scrub_request();
  };
  c.add('a');
  c.run_for(20'000);
  REQUIRE(entries_of(c, 2, "lost").empty());
  c.link_filter = [](size_t, size_t, const pb::PeerMessage& m) { return m.has_scrub_request(); };
  std::string key;
  for (int i = 0; i < kHashes && key.empty(); ++i) {
    if (home_of(c, "key" + std::to_string(i)) == 0) key = "key" + std::to_string(i);
  }
  REQUIRE(!key.empty());
  c.disk(2).async_reads = c.stalls_reads = true;
  REQUIRE(c.redis(0, "HINCRBY " + key + " f0 1") == ":2\r\n");
  const ClientId client = c.submit(0, Sites::redis_request("HINCRBY " + key + " lost 1"));
  c.settle();
  c.stalls_reads = false;
  c.run_for(5'000);
  REQUIRE(c.reply(client));
  CHECK(c.reply(client)->value != ":1\r\n");
}

}  // namespace vordb::sim::lost_data_test

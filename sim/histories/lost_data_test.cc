// Replicas that have no data, only part of it, or have silently lost a record (D8, D23 to D25).
#include <doctest/doctest.h>

#include <map>
#include <string>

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
MemoryDisk::Records entries_of(Sites& c, size_t node, std::string_view part = {}) {
  MemoryDisk::Records entries;
  for (const auto& [key, value] : c.disk(node).records()) {
    const std::string& name = key.second;
    if (key.first != kMetaFamily && name.size() > vnode::kTablePrefixBytes &&
        name[vnode::kTablePrefixBytes - 1] == char(vnode::Table::kEntries) &&
        name.find(part) != std::string::npos)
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

bool is_home_of(Sites& c, size_t node, std::string_view name) {
  const Configuration& configuration = *c.shard(node, 0).configuration();
  const Bucket& bucket = *configuration.bucket(std::string_view("redis-0"));
  const std::string key = redis::stored_key(name);
  const PlacementId placement =
      coordinator::placement_of(bucket, key, cluster::ring_hash(bucket.id, key), configuration);
  const NodeNumber self = c.shard(node, 0).node();
  return configuration.home(placement, configuration.site_of(self)).node == self;
}

uint64_t total(Sites& c, uint64_t ShardStats::*stat) {
  uint64_t sum = 0;
  for (size_t node = 0; node < c.nodes(); ++node) {
    for (uint16_t shard = 0; c.is_up(node) && shard < Sites::kShards; ++shard)
      sum += c.shard(node, shard).stats(c.now_ms()).*stat;
  }
  return sum;
}

}  // namespace

TEST_CASE("D8: a bucket with one replica serves all keys during and after a join") {
  Sites c("aaa");
  c.create_bucket({"single", BucketType::kLww, 0, 1, 1, 1});
  c.add('a');
  c.run_for(20'000);
  c.write_keys(0, "single");
  CHECK(total(c, &ShardStats::unready_vnodes) == 0);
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
  CHECK(c.change(1, {.kind = Kind::kRemove, .site = "a"}).find("8 of 8") != std::string::npos);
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

TEST_CASE("D24: a record that one disk has lost or reverted is neither served nor spread") {
  for (size_t victim = 0; victim < 3; ++victim) {
    Sites c("aaa");
    c.create_database(/*quorum=*/2);
    c.create_bucket({"strict", BucketType::kLww, 0, 3, 2, 2});
    c.redis(0, "INCR reverted");
    c.redis(0, "SADD set revived lost");
    const MemoryDisk::Records reverted = entries_of(c, victim, "reverted");
    const MemoryDisk::Records revived = entries_of(c, victim, "revived");
    c.redis(0, "INCR reverted");
    c.redis(0, "SREM set revived");
    const std::string strict_key = "lost-register";
    c.run(0, make_request(Operation::kPut, strict_key, "strict"));
    c.run_for(3'000);
    // The home executes Redis commands without the entries of other owners (H7).
    const bool is_set_checked = !is_home_of(c, victim, "set");
    tamper(c, victim, is_set_checked ? "lost" : strict_key);
    if (!is_home_of(c, victim, "reverted")) tamper(c, victim, "reverted", reverted);
    if (is_set_checked) tamper(c, victim, "revived", revived);
    for (size_t node = 0; node < 3; ++node) {
      CHECK(c.run(node, make_request(Operation::kGet, strict_key, "strict")).value == "value");
      CHECK(c.redis(node, "SMISMEMBER set lost revived") == "*2\r\n:1\r\n:0\r\n");
      CHECK(c.redis(node, "INCR reverted") == ":" + std::to_string(3 + node) + "\r\n");
    }
    c.run_for(20'000);
    for (size_t node = 0; node < 3; ++node) {
      const bool has_damaged_set = node == victim && is_set_checked;  // until the next scrub
      CHECK(entries_of(c, node, "lost").size() == (has_damaged_set ? 1 : 2));
      CHECK(entries_of(c, node, "revived").size() == (has_damaged_set ? 1 : 0));
    }
  }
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

TEST_CASE("D25: a copy does not confirm its source's loss of a record to a quorum read") {
  Sites c("aa");
  c.create_bucket({"strict", BucketType::kLww, 0, 3, 2, 2});
  c.run(0, make_request(Operation::kPut, "lost", "strict"));
  c.run_for(3'000);
  tamper(c, 0, "lost");
  c.link_filter = [](size_t from, size_t, const pb::PeerMessage& m) {
    return from == 1 && carries_data(m);
  };
  c.add('a');
  c.run_for(20'000);
  c.link_filter = nullptr;
  c.start_scrub(2);
  c.run_for(20'000);
  REQUIRE(entries_of(c, 2, "lost").empty());
  for (size_t node = 0; node < 3; ++node)
    CHECK(c.run(node, make_request(Operation::kGet, "lost", "strict")).kind ==
          ClientReply::Kind::kError);
}

}  // namespace vordb::sim::lost_data_test

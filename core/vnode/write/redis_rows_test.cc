// The stored rows of lists and sorted sets: pops skip the removed ones (O3 in
// docs/internals/redis.md), and a scrub restores lost ones.
#include <set>

#include "core/storage/record_keys.h"
#include "core/vnode/testing/redis_owners_test.h"

namespace vordb::sim::redis_rows_test {
namespace {

std::string record_of(RedisOwners& owners, std::string_view subkey) {
  return vnode::record_key(owners.harness.vnode(1).id(), vnode::Table::kEntries,
                           vnode::entry_name(owners.bucket, redis::stored_key("k"), subkey));
}

std::vector<KeyEntry> live_rows(RedisOwners& owners, NodeNumber node) {
  std::vector<KeyEntry> rows;
  for (const KeyEntry& e : owners.harness.redis_entries(node, owners.bucket).entries) {
    if (crdt::is_ordered_row(e.subkey) && !e.entry->live.empty()) rows.push_back(e);
  }
  return rows;
}

// Runs a command on node 1, and returns its scans of the key's rows.
std::vector<ReadRequest> scans_of(RedisOwners& owners, const std::string& command) {
  MemoryDisk& disk = owners.harness.disk(1);
  const std::string begin = record_of(owners, {&crdt::kListElementTag, 1}),
                    end = record_of(owners, "\xff");
  std::vector<ReadRequest> scans;
  disk.async_reads = true;
  const OpId op = owners.harness.redis_write(1, owners.bucket, command);
  for (owners.harness.flush(1); !disk.pending_reads().empty(); owners.harness.flush(1)) {
    for (const ReadRequest& read : disk.pending_reads()) {
      if (read.begin < end && begin < read.end) scans.push_back(read);
    }
    owners.harness.complete_reads(1);
  }
  disk.async_reads = false;
  owners.harness.run_until_idle(1);
  owners.harness.deliver_all();
  REQUIRE(owners.harness.ack_timestamp(op) != 0);
  return scans;
}

struct Queue {
  std::string push, pop, requeue;  // a requeued element is the next one to be popped
};

void check_pops(const Queue& queue, size_t cache_bytes) {
  RedisOwners owners(/*step_entries=*/8, cache_bytes);  // also limits the rows that are read ahead
  for (int i = 0; i < 40; ++i) owners.run_everywhere(1, queue.push + std::to_string(100 + i));
  owners.harness.restart(1);  // so that the cache does not hold the whole key
  std::set<std::string> popped;
  size_t checked_scans = 0;
  for (int i = 0; i < 36; ++i) {
    if (i % 5 == 4) owners.run_everywhere(1, queue.requeue + std::to_string(i));
    const std::vector<KeyEntry> rows = live_rows(owners, 1);
    for (const ReadRequest& scan : scans_of(owners, queue.pop)) {
      INFO("pop ", i);
      REQUIRE((popped.lower_bound(scan.begin) == popped.lower_bound(scan.end)));
      checked_scans += !popped.empty();
    }
    const std::string& row = (queue.pop == "RPOP k" ? rows.back() : rows.front()).subkey;
    const KeyState state = owners.harness.redis_entries(1, owners.bucket);
    REQUIRE((!state.find(row) || state.find(row)->live.empty()));
    REQUIRE(describe_summary_mismatch(state) == "");
    popped.insert(record_of(owners, row));
  }
  CHECK(checked_scans >= 2);
}

TEST_CASE("redis O3: a pop does not scan the rows that earlier pops have removed") {
  for (const Queue& queue :
       {Queue{"LPUSH k ", "RPOP k", "RPUSH k again"}, Queue{"RPUSH k ", "LPOP k", "LPUSH k again"},
        Queue{"ZADD k 1 ", "ZPOPMIN k", "ZADD k 0 again"}}) {
    for (const size_t cache_bytes : {size_t{0}, VnodeHarness::kCacheBytes}) {
      INFO(queue.pop, ", cache: ", cache_bytes);
      check_pops(queue, cache_bytes);
    }
  }
}

TEST_CASE("redis O3: a replica merges a run of list elements with one read") {
  RedisOwners owners(/*step_entries=*/1000, /*cache_bytes=*/0);
  MemoryDisk& disk = owners.harness.disk(2);
  const auto replica_reads = [&](const std::string& command) {
    disk.point_reads = disk.range_reads = 0;
    owners.run_everywhere(1, command);
    const uint64_t reads = disk.point_reads + disk.range_reads;
    CHECK(describe_summary_mismatch(owners.harness.redis_entries(2, owners.bucket)) == "");
    CHECK(live_rows(owners, 2).size() == live_rows(owners, 1).size());
    return reads;
  };
  std::string push = "RPUSH k";
  for (int i = 0; i < 200; ++i) push += i % 10 == 0 ? " x" : i % 2 == 0 ? " y" : " z";
  owners.run_everywhere(1, push);
  CHECK(replica_reads(push) < 10);
  CHECK(replica_reads("LPOP k 100") < 10);
  CHECK(replica_reads("LREM k 0 x") < 40);  // scattered: 30 point reads
  CHECK(replica_reads("LREM k 0 y") < 20);
}

// Node 2 loses the second row of the key that `command` creates. Returns that row.
KeyEntry create_and_lose_row(RedisOwners& owners, const char* command) {
  owners.run_everywhere(1, command);
  owners.harness.quiesce(/*rounds=*/8);
  KeyEntry row = live_rows(owners, 2).at(1);
  const std::string key = record_of(owners, row.subkey);
  REQUIRE(std::erase_if(owners.harness.disk(2).records(),
                        [&](const auto& record) { return record.first.second == key; }) == 1);
  return row;
}

void scrub_and_check_repair(RedisOwners& owners) {
  owners.harness.scrub(1, /*trusted_node=*/0);
  owners.harness.quiesce(/*rounds=*/80);
  CHECK(owners.harness.scrub_stats(2).repairs != 0);
  CHECK(describe_summary_mismatch(owners.harness.redis_entries(2, owners.bucket)) == "");
}

TEST_CASE("redis O1: a scrub restores a lost row of the score index") {
  RedisOwners owners(/*step_entries=*/1000, /*cache_bytes=*/0);
  create_and_lose_row(owners, "ZADD k 1 x 2 y 3 z");
  REQUIRE(describe_summary_mismatch(owners.harness.redis_entries(2, owners.bucket))
              .starts_with("the index lacks"));
  scrub_and_check_repair(owners);
  owners.run_everywhere(2, "ZPOPMIN k 2");
  CHECK(owners.outcome() == "[z 3]");
}

TEST_CASE("redis O3: a scrub restores a lost list element that a gap has skipped since") {
  RedisOwners owners(/*step_entries=*/1000, /*cache_bytes=*/0);
  const KeyEntry lost = create_and_lose_row(owners, "RPUSH k a b c d e");
  owners.run_everywhere(2, "LPOP k 2");
  owners.harness.quiesce(/*rounds=*/8);
  REQUIRE(owners.shown(1) == "[b d e]");
  // Restoring only the record would leave it hidden.
  KeyState restored = owners.harness.redis_entries(2, owners.bucket);
  restored.set(lost.subkey, lost.entry);
  REQUIRE(describe_summary_mismatch(restored).starts_with("a gap contains"));
  scrub_and_check_repair(owners);
  owners.run_everywhere(2, "LPOP k");
  CHECK(owners.outcome() == "[d e]");
}

}  // namespace
}  // namespace vordb::sim::redis_rows_test

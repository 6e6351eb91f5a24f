// Tests the journal (D20 in docs/internals/replication.md) through the vnodes that use it.
// VnodeHarness runs one vnode per node. Its run_until_idle() commits a node's work, quiesce() runs
// rounds of replication, and restart() crashes a node and recovers it from its disk.
#include "core/vnode/state/journal.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>

#include "core/storage/record_keys.h"
#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace journal_test {

using namespace vordb;
using namespace vordb::vnode;
using sim::VnodeHarness;

namespace {

size_t journal_records(VnodeHarness& harness, NodeNumber node) {
  const auto& records = harness.disk(node).records();
  return size_t(std::distance(records.lower_bound({kMetaFamily, journals_begin()}),
                              records.lower_bound({kMetaFamily, journals_end()})));
}

// Adds `count` elements through node 1, each in a turn of its own.
void add_elements(VnodeHarness& harness, int count) {
  for (int i = 0; i < count; ++i) {
    harness.add(1, "set", {std::to_string(i)});
    harness.run_until_idle(1);
  }
}

void checkpoint(VnodeHarness& harness, NodeNumber node, int count) {
  for (int i = 0; i < count; ++i) {
    harness.checkpoint(node);
    harness.run_until_idle(node);
  }
}

bool has_push(const VnodeHarness& harness) {
  return std::any_of(harness.packets.begin(), harness.packets.end(),
                     [](const auto& packet) { return parse_packet(packet).has_push(); });
}

}  // namespace

TEST_CASE("journal: a turn writes its entries and one record, on every owner") {
  VnodeHarness harness(3);
  harness.quiesce();
  // The first write also registers the bucket and raises the bound on timestamps.
  for (const char* key : {"first", "second"}) {
    for (int i = 0; i < 10; ++i) harness.put(1, key + std::to_string(i), "v");
    harness.flush(1);
    if (key[0] == 's') CHECK(harness.disk(1).newest_batch_writes() == 11);
    harness.run_until_idle(1);
    harness.deliver(0);
    harness.flush(2);
    if (key[0] == 's') CHECK(harness.disk(2).newest_batch_writes() == 11);
    harness.deliver_all();
    harness.run_until_idle(2);
  }
  harness.quiesce();
  checkpoint(harness, 1, 2);
  CHECK(harness.records(1, Table::kDots) == 0);
  CHECK(journal_records(harness, 1) == 0);
  const crdt::VnodeClock clock = harness.vnode(1).durable_clock();
  harness.restart(1);
  CHECK(harness.vnode(1).durable_clock() == clock);
}

TEST_CASE("journal: a crash around any checkpoint keeps the clock and the unacknowledged log") {
  // The larger segment is erased with a range deletion.
  for (const int writes : {3, 100}) {
    for (int checkpoints = 0; checkpoints <= 3; ++checkpoints) {
      for (const bool has_pending_checkpoint : {false, true}) {
        INFO(writes, " writes, ", checkpoints, " checkpoints, pending: ", has_pending_checkpoint);
        VnodeHarness harness(3);
        harness.quiesce();
        add_elements(harness, writes);
        harness.drop_packets();
        checkpoint(harness, 1, checkpoints);
        CHECK(journal_records(harness, 1) == size_t(checkpoints < 2 ? writes : 0));
        if (has_pending_checkpoint) harness.checkpoint(1);
        const crdt::VnodeClock clock = harness.vnode(1).durable_clock();
        harness.restart(1);
        CHECK(harness.vnode(1).durable_clock() == clock);
        CHECK(harness.records(1, Table::kDots) == size_t(writes));
        CHECK(journal_records(harness, 1) == 0);
        harness.quiesce();
        CHECK(harness.members(3, "set").size() == size_t(writes));
        CHECK(harness.snapshots_received(3) == 0);
        CHECK(harness.logged_dot_count(1) == 0);
      }
    }
  }
}

TEST_CASE("journal: a replay does not restore the log records that were trimmed before a write") {
  VnodeHarness harness(3);
  harness.quiesce();
  add_elements(harness, 5);
  harness.deliver_all();
  harness.quiesce();
  add_elements(harness, 2);
  const crdt::VnodeClock clock = harness.vnode(1).durable_clock();
  harness.restart(1);
  CHECK(harness.vnode(1).durable_clock() == clock);
  CHECK(harness.records(1, Table::kDots) == 2);
}

TEST_CASE("journal: a write in the turn of a checkpoint survives the next checkpoint") {
  Journal journal;
  sim::MemoryDisk disk;
  const auto flush = [&] {
    Batch batch;
    journal.flush(/*shard=*/0, batch);
    REQUIRE(disk.commit_at_start(batch).ok());
  };
  journal.add({3, 0}, {{1, 1, 1}, 1}, "before");
  journal.checkpoint();
  journal.add({3, 0}, {{1, 1, 1}, 2}, "after");
  flush();
  journal.checkpoint();
  flush();
  CHECK(disk.records().size() == 1);
  journal.checkpoint();
  flush();
  CHECK(disk.records().empty());
}

TEST_CASE("journal: a vnode writes rows while an owner is away, and stops once it has caught up") {
  VnodeHarness harness(3);
  harness.quiesce();
  add_elements(harness, 5);
  harness.deliver_all_except_to(3);
  checkpoint(harness, 1, 2);
  CHECK(harness.vnode(1).state().journaled.records().empty());
  harness.run_rounds(3, [](const auto& packet, const auto&) { return packet.to != 3; });
  add_elements(harness, 5);
  CHECK(harness.records(1, Table::kDots) == 10);
  CHECK(journal_records(harness, 1) == 0);
  harness.quiesce(/*rounds=*/10);
  add_elements(harness, 5);
  CHECK(harness.records(1, Table::kDots) == 0);
  CHECK(journal_records(harness, 1) == 5);
}

TEST_CASE("journal: a push waits until the log and the clock can be read from disk") {
  VnodeHarness harness(3);
  harness.quiesce();
  add_elements(harness, 1);
  harness.drop_packets();
  harness.begin_push(1, 3, "set", kDefaultSet, crdt::element_subkey("0"));
  harness.flush(1);
  CHECK_FALSE(has_push(harness));
  harness.make_one_durable(1);
  REQUIRE(has_push(harness));
  harness.deliver_all();
  CHECK(harness.vnode(3).durable_clock() == harness.vnode(1).durable_clock());
}

TEST_CASE("journal: records that are acknowledged during their spill are still trimmed") {
  VnodeHarness harness(2);
  harness.quiesce();
  add_elements(harness, 3);
  harness.deliver_all();
  checkpoint(harness, 1, 1);
  harness.checkpoint(1);  // the spill stays pending
  harness.tick(2);
  harness.run_until_idle(2);
  while (!harness.packets.empty()) harness.deliver(0);
  harness.tick(1);
  REQUIRE(harness.vnode(1).state().journaled.is_spilling());
  harness.quiesce();
  CHECK(harness.records(1, Table::kDots) == 0);
  CHECK(harness.records(1, Table::kEntryDots) == 0);
}

TEST_CASE("journal: the dots of an erased vnode do not return") {
  VnodeHarness harness(3);
  harness.quiesce();
  add_elements(harness, 3);
  harness.deliver_all();
  harness.start_draining(3);
  for (const NodeNumber node : {1, 2, 3}) harness.apply_configuration(node);
  harness.quiesce();
  REQUIRE(harness.vnode(3).is_dropped());
  REQUIRE(journal_records(harness, 3) > 0);
  SUBCASE("in a checkpoint") { checkpoint(harness, 3, 2); }
  SUBCASE("at a restart") { CHECK(replay_journals(harness.disk(3), /*column_families=*/1).ok()); }
  CHECK(harness.records(3, Table::kDots) == 0);
  CHECK(journal_records(harness, 3) == 0);
}

TEST_CASE("journal: a corrupt or missing record fails the replay, which then changes nothing") {
  VnodeHarness harness(3);
  harness.quiesce();
  add_elements(harness, 3);
  auto& records = harness.disk(1).records();
  const std::pair<Family, std::string> second{kMetaFamily, journal_key(/*shard=*/0, 1)};
  REQUIRE(records.contains(second));
  SUBCASE("corrupt") { records[second][4] ^= 1; }
  SUBCASE("missing") { records.erase(second); }
  const sim::MemoryDisk::Records before = records;
  CHECK(absl::IsDataLoss(replay_journals(harness.disk(1), /*column_families=*/1)));
  CHECK(harness.disk(1).records() == before);
}

TEST_CASE("journal: the journals of shards that no longer exist are replayed too") {
  VnodeHarness harness(3);
  harness.quiesce();
  crdt::VnodeClock clock = harness.vnode(1).durable_clock();
  Batch batch;
  for (const uint16_t shard : {uint16_t{3}, uint16_t{UINT16_MAX}}) {
    const crdt::Dot dot{harness.vnode(2).self(), shard};
    Journal journal;
    journal.add(harness.vnode(1).id(), dot, encode_dot_record(kDefaultLww, "k", {dot, {""}}));
    journal.flush(shard, batch);
    clock.add(dot);
  }
  REQUIRE(harness.disk(1).commit_at_start(batch).ok());
  harness.restart(1);
  CHECK(harness.vnode(1).durable_clock() == clock);
  CHECK(journal_records(harness, 1) == 0);
}

TEST_CASE("journal: a dot that is still being merged is not repaired, which would cause a spill") {
  VnodeHarness harness(2, /*cache_bytes=*/0);
  harness.quiesce();
  add_elements(harness, 1);
  harness.disk(2).async_reads = true;
  harness.deliver(0);
  harness.tick(2);
  while (!harness.packets.empty()) harness.deliver(0);
  harness.run_until_idle(1);
  CHECK(harness.records(1, Table::kDots) == 0);
}

TEST_CASE("journal: a deleted Redis key keeps its tombstone while its record is in memory (R6)") {
  VnodeHarness harness(2);
  const BucketId redis = harness.create_bucket(BucketType::kRedis);
  for (const NodeNumber node : {1, 2}) harness.apply_configuration(node);
  harness.quiesce();
  harness.redis_write(1, redis, "SET k v");
  harness.run_until_idle(1);
  harness.deliver_all();
  // Node 2 misses too many writes for unsolicited gossip, which would spill the log.
  harness.redis_write(1, redis, "DEL k");
  add_elements(harness, 20);
  const uint64_t deleted_ms = harness.now_ms(1);
  for (int i = 0; i < 4; ++i) {
    harness.put(2, "advances the stable time", "v");
    harness.run_rounds(1, [](const auto& packet, const auto&) { return packet.to == 1; });
  }
  harness.sweep(1);
  harness.run_until_idle(1);
  REQUIRE(harness.vnode(1).stable_time().ms() > deleted_ms);
  REQUIRE(harness.records(1, Table::kDots) == 0);
  CHECK(harness.bucket_entry_count(1, redis) == 1);
  harness.quiesce();
  harness.sweep_all();
  CHECK(harness.bucket_entry_count(1, redis) == 0);
}

TEST_CASE("garbage collection queue: renewals of a TTL share one row, and the key still expires") {
  VnodeHarness harness(3);
  const BucketId redis = harness.create_bucket(BucketType::kRedis);
  for (const NodeNumber node : {1, 2, 3}) harness.apply_configuration(node);
  harness.quiesce();
  for (int i = 0; i < 10; ++i) {
    harness.put(1, "k", "v", VnodeHarness::kTtlRegister);
    harness.redis_write(1, redis, "SETEX k 60 v");
    harness.flush(1);
    if (i > 0) CHECK(harness.disk(1).newest_batch_writes() <= 4);  // with the journal and the HLC
    harness.run_until_idle(1);
    harness.deliver_all();
    harness.quiesce(/*rounds=*/1);
  }
  harness.advance_time(55'000);
  harness.quiesce(/*rounds=*/1);
  harness.sweep_all();
  for (const NodeNumber node : {1, 2, 3}) {
    CHECK(harness.entry_count(node) == 2);
    CHECK(harness.records(node, Table::kGcQueue) == 2);
  }
  for (int i = 0; i < 3; ++i) {
    harness.quiesce();
    harness.sweep_all();
  }
  for (const NodeNumber node : {1, 2, 3}) {
    CHECK(harness.entry_count(node) == 0);
    CHECK(harness.records(node, Table::kGcQueue) == 0);
  }
}

}  // namespace journal_test

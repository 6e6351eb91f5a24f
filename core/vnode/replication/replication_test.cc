// Basic tests of replication between vnodes: deltas, repair by gossip (anti-entropy), restarts,
// expiry and garbage collection.
//
// The first argument of a harness call is the node. flush() submits its batch, run_until_idle()
// also makes it durable, and messages wait in `packets` until they are delivered. quiesce(n) runs n
// rounds of anti-entropy, one second apart. sweep() collects the garbage that is stable, that is,
// older than every mutation that may still arrive.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_harness.h"

namespace vnode_replication_test {

using vordb::kDefaultCounter;
using vordb::kDefaultLww;
using vordb::kDefaultSet;
using vordb::OpId;
using vordb::sim::VnodeHarness;

namespace {
using Members = std::vector<std::string>;
}

TEST_CASE("a mutation is acknowledged and visible only once it is durable") {
  VnodeHarness harness(3);
  harness.quiesce();
  const OpId put = harness.put(1, "k", "v");
  CHECK(!harness.ack_timestamp(put));
  CHECK(harness.value(1, "k") == std::nullopt);
  harness.flush(1);
  CHECK(!harness.ack_timestamp(put));
  CHECK(harness.packets.empty());
  harness.make_one_durable(1);
  CHECK(harness.ack_timestamp(put));
  CHECK(harness.value(1, "k") == "v");
  CHECK(harness.packets.size() == 2);  // one delta for each other owner
}

TEST_CASE("deltas replicate every data type to every owner, and equal clocks imply equal bytes") {
  VnodeHarness harness(3);
  harness.put(1, "r", "one");
  harness.add(2, "s", {"x", "y"});
  harness.increment(3, "c", 5);
  for (const uint32_t node : {1, 2, 3}) harness.run_until_idle(node);
  harness.deliver_all();
  for (const uint32_t node : {1, 2, 3}) {
    CHECK(harness.value(node, "r") == "one");
    CHECK(harness.members(node, "s") == Members{"x", "y"});
    CHECK(harness.counter_value(node, "c") == 5);
  }
  CHECK(harness.divergence() == "");
}

TEST_CASE("lost deltas are repaired by gossip, and duplicates have no effect") {
  VnodeHarness harness(3);
  harness.quiesce();
  for (int i = 0; i < 20; ++i) harness.increment(1, "c", 1);
  harness.add(1, "s", {"a"});
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.remove(1, "s", {"a"});
  harness.add(1, "s", {"b"});
  harness.run_until_idle(1);
  for (size_t i = 0, n = harness.packets.size(); i < n; ++i) harness.deliver_copy(0);
  harness.deliver_all();
  harness.quiesce();
  CHECK(harness.divergence() == "");
  CHECK(harness.counter_value(2, "c") == 20);
  CHECK(harness.counter_value(3, "c") == 20);
  CHECK(harness.members(3, "s") == Members{"b"});
}

// An entry that overtakes an earlier dot stores its context, the dots that it has seen. The context
// is stripped (removed) once the earlier dot arrives.
TEST_CASE("reordered deltas leave unstripped contexts until the gap is filled") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.add(1, "s", {"a"});
  harness.run_until_idle(1);
  harness.add(1, "s", {"b"});
  harness.run_until_idle(1);
  REQUIRE(harness.packets.size() == 2);
  harness.deliver(1);
  harness.run_until_idle(2);
  // Only the second mutation has arrived. Its element is visible, and the first element must not be
  // treated as removed (docs/testing/fault-model.md, hazard 27).
  CHECK(harness.members(2, "s") == Members{"b"});
  harness.deliver_all();
  CHECK(harness.members(2, "s") == Members{"a", "b"});
  harness.quiesce();
  CHECK(harness.members(1, "s") == Members{"a", "b"});
  CHECK(harness.vnode(2).unstripped_entries() == 0);
  CHECK(harness.divergence() == "");
}

TEST_CASE(
    "an addition wins over a concurrent removal, and a removal over the additions it observed") {
  VnodeHarness harness(3);
  harness.add(1, "s", {"e", "f"});
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.remove(2, "s", {"e", "f"});
  harness.add(3, "s", {"e"});
  harness.run_until_idle(2);
  harness.run_until_idle(3);
  harness.deliver_all();
  for (const uint32_t node : {1, 2, 3}) CHECK(harness.members(node, "s") == Members{"e"});
}

TEST_CASE("an increment survives a concurrent reset") {
  VnodeHarness harness(3);
  harness.increment(1, "c", 10);
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.erase(2, "c", kDefaultCounter);
  harness.increment(1, "c", 1);
  harness.run_until_idle(1);
  harness.run_until_idle(2);
  harness.deliver_all();
  for (const uint32_t node : {1, 2, 3}) CHECK(harness.counter_value(node, "c") == 1);
}

TEST_CASE("a crash loses writes that were not durable, and no dot is issued twice") {
  VnodeHarness harness(2);
  harness.add(1, "s", {"a"});
  harness.run_until_idle(1);
  const auto before = harness.vnode(1).self();
  harness.add(1, "s", {"lost"});
  harness.flush(1);
  harness.restart(1);
  CHECK(harness.members(1, "s") == Members{"a"});
  CHECK(before < harness.vnode(1).self());  // new dots have a new replica ID
  harness.add(1, "s", {"b"});
  harness.run_until_idle(1);
  harness.quiesce();
  CHECK(harness.members(2, "s") == Members{"a", "b"});
  CHECK(harness.divergence() == "");
}

TEST_CASE("tombstones are deleted once stable, and the value does not reappear") {
  VnodeHarness harness(3);
  harness.put(1, "k", "v");
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.erase(2, "k", kDefaultLww);
  harness.run_until_idle(2);
  harness.deliver_all();
  CHECK(harness.entry_count(3) == 1);  // the tombstone
  harness.quiesce();
  for (const uint32_t node : {1, 2, 3}) {
    harness.sweep(node);
    harness.run_until_idle(node);
  }
  harness.quiesce();
  for (const uint32_t node : {1, 2, 3}) {
    CHECK(harness.entry_count(node) == 0);
    CHECK(harness.value(node, "k") == std::nullopt);
  }
}

TEST_CASE("no tombstone is deleted while one owner is unreachable") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.put(1, "k", "v");
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.erase(2, "k", kDefaultLww);
  harness.run_until_idle(2);
  for (int round = 0; round < 8; ++round) {
    harness.advance_time(1000);
    for (const uint32_t node : {1, 2}) {
      harness.tick(node);
      harness.run_until_idle(node);
      harness.sweep(node);
      harness.run_until_idle(node);
    }
    std::erase_if(harness.packets, [](const VnodeHarness::Packet& p) { return p.to == 3; });
    harness.deliver_all();
  }
  CHECK(harness.entry_count(1) == 1);
  CHECK(harness.entry_count(2) == 1);
  harness.quiesce();
  CHECK(harness.value(3, "k") == std::nullopt);
  CHECK(harness.divergence() == "");
}

TEST_CASE("an expired key is hidden, is empty when written again, and is purged") {
  VnodeHarness harness(3);
  harness.add(1, "s", {"old", "older"}, VnodeHarness::kTtlSet);
  harness.increment(2, "c", 7, VnodeHarness::kTtlCounter);
  harness.put(3, "r", "v", VnodeHarness::kTtlRegister);
  for (const uint32_t node : {1, 2, 3}) harness.run_until_idle(node);
  harness.deliver_all();
  CHECK(harness.members(2, "s", VnodeHarness::kTtlSet) == Members{"old", "older"});
  harness.advance_time(VnodeHarness::kTtlMs + 1);
  CHECK(harness.members(2, "s", VnodeHarness::kTtlSet).empty());
  CHECK(harness.counter_value(1, "c", VnodeHarness::kTtlCounter) == 0);
  harness.add(2, "s", {"new"}, VnodeHarness::kTtlSet);
  harness.increment(3, "c", 2, VnodeHarness::kTtlCounter);
  for (const uint32_t node : {2, 3}) harness.run_until_idle(node);
  harness.quiesce();
  for (const uint32_t node : {1, 2, 3}) {
    CHECK(harness.members(node, "s", VnodeHarness::kTtlSet) == Members{"new"});
    CHECK(harness.counter_value(node, "c", VnodeHarness::kTtlCounter) == 2);
    CHECK(harness.value(node, "r", VnodeHarness::kTtlRegister) == std::nullopt);
  }
  harness.advance_time(VnodeHarness::kTtlMs + 1);
  // Collection takes several sweeps: the data is removed first, and the expiration time only once
  // every owner has that removal.
  for (int round = 0; round < 4; ++round) {
    harness.quiesce();
    for (const uint32_t node : {1, 2, 3}) {
      harness.sweep(node);
      harness.run_until_idle(node);
    }
  }
  harness.quiesce();
  for (const uint32_t node : {1, 2, 3}) CHECK(harness.entry_count(node) == 0);
  CHECK(harness.divergence() == "");
}

TEST_CASE("asynchronous disk reads keep the tasks of a key in order") {
  VnodeHarness harness(2);
  harness.increment(1, "c", 1);
  harness.run_until_idle(1);
  harness.restart(1);
  harness.disk(1).async_reads = true;
  for (int i = 0; i < 5; ++i) harness.increment(1, "c", 1);
  harness.erase(1, "c", kDefaultCounter);
  harness.increment(1, "c", 3);
  harness.run_until_idle(1);
  harness.disk(1).async_reads = false;
  CHECK(harness.counter_value(1, "c") == 3);
  harness.quiesce();
  CHECK(harness.counter_value(2, "c") == 3);
}

TEST_CASE("a converged partition exchanges no data") {
  VnodeHarness harness(3);
  harness.add(1, "s", {"a"});
  harness.run_until_idle(1);
  harness.quiesce();
  size_t bytes = 0;
  for (const uint32_t node : {1, 2, 3}) {
    harness.advance_time(100);
    harness.tick(node);
    harness.run_until_idle(node);
    for (const VnodeHarness::Packet& packet : harness.packets) bytes += packet.bytes.size();
    harness.deliver_all();
    CHECK(harness.packets.empty());
  }
  // Only status messages are sent: under 400 bytes for each of the six sender and receiver pairs.
  CHECK(bytes < 6 * 400);
}

// The entries left for the last step were removed in the meantime, so that step has a dot but
// writes no entry.
TEST_CASE("a multi-step deletion is acknowledged even if its last step finds nothing") {
  VnodeHarness harness(1, /*cache_bytes=*/0);
  harness.quiesce();
  std::vector<std::string> elements;
  // A step deletes 1000 entries, which leaves only e2000 for the second step.
  for (int i = 1000; i <= 2000; ++i) elements.push_back("e" + std::to_string(i));
  harness.add(1, "s", elements);
  harness.run_until_idle(1);
  harness.remove(1, "s", {"e2000"});
  harness.flush(1);
  const OpId erase = harness.erase(1, "s", kDefaultSet);
  for (int i = 0; i < 10; ++i) {
    harness.flush(1);
    harness.make_one_durable(1);
  }
  CHECK(harness.ack_timestamp(erase));
  CHECK(harness.members(1, "s").empty());
}

TEST_CASE("a read result from before a write is not cached after the write") {
  VnodeHarness harness(1);
  harness.quiesce();
  harness.put(1, "k", "old");
  harness.run_until_idle(1);
  harness.restart(1);  // empties the cache
  harness.quiesce();
  harness.disk(1).async_reads = true;
  harness.begin_read(1, "k", kDefaultLww);
  const std::vector<vordb::DiskEvent> older = harness.disk(1).take_reads();
  REQUIRE(older.size() == 1);
  harness.disk(1).async_reads = false;
  harness.put(1, "k", "new");
  harness.flush(1);
  harness.make_one_durable(1);
  harness.deliver_disk_event(1, older[0]);
  CHECK(harness.value(1, "k") == "new");
}

}  // namespace vnode_replication_test

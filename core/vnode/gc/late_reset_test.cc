// Tests counter resets that reach an owner late, or again after every owner has dropped the
// entry. Deleting a counter *resets* it: the entry records the totals that no longer count, and a
// sweep (garbage collection) drops it once all owners have the reset (D13 in
// docs/internals/replication.md). quiesce(n) runs n rounds of replication.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_harness.h"

namespace vnode_late_reset_test {

using vordb::kDefaultCounter;
using vordb::sim::VnodeHarness;

namespace {

constexpr uint32_t kNodes[] = {1, 2, 3};

}  // namespace

TEST_CASE("a late duplicate of a reset leaves no entry for a dropped counter") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.increment(2, "c", 2);
  harness.run_until_idle(2);
  harness.deliver_all();
  harness.erase(1, "c", kDefaultCounter);
  harness.run_until_idle(1);
  const std::vector<VnodeHarness::Packet> late = harness.packets;
  REQUIRE(late.size() == 2);  // one delta for each other owner
  harness.deliver_all();
  harness.quiesce(10);
  harness.sweep_all();
  for (const uint32_t node : kNodes) REQUIRE(harness.entry_count(node) == 0);

  harness.packets.push_back(late.back());
  harness.deliver_all();
  harness.quiesce(10);
  harness.sweep_all();
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) CHECK(harness.entry_count(node) == 0);
}

TEST_CASE("a counter keeps counting after a late duplicate of its reset") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.increment(2, "c", 2);
  harness.run_until_idle(2);
  harness.deliver_all();
  harness.erase(1, "c", kDefaultCounter);
  harness.run_until_idle(1);
  const std::vector<VnodeHarness::Packet> late = harness.packets;
  harness.deliver_all();
  harness.quiesce(10);
  harness.sweep_all();
  for (const VnodeHarness::Packet& packet : late) harness.packets.push_back(packet);
  harness.deliver_all();
  harness.increment(2, "c", 5);
  harness.run_until_idle(2);
  harness.deliver_all();
  harness.quiesce(6);
  for (const uint32_t node : kNodes) CHECK(harness.counter_value(node, "c") == 5);
  CHECK(harness.divergence() == "");
}

TEST_CASE("D13: a sweep does not load resets that an owner lacks") {
  VnodeHarness harness(3, /*cache_bytes=*/0);
  const vordb::BucketId database = harness.create_bucket(vordb::BucketType::kRedis);
  for (const uint32_t node : kNodes) harness.apply_configuration(node);
  harness.quiesce();
  const auto reset_and_sweep = [&](int counters) {
    for (int i = 0; i < counters; ++i) {
      const std::string name = std::to_string(harness.entry_count(1));
      harness.increment(1, name, 1);
      harness.erase(1, name, kDefaultCounter);
      harness.redis_write(1, database, "HINCRBY k " + name + " 1");
      harness.redis_write(1, database, "HDEL k " + name);
      harness.run_until_idle(1);
      harness.deliver_all_except_to(3);
    }
    harness.advance_time(1000);
    const auto reads = [&] { return harness.disk(1).point_reads + harness.disk(1).range_reads; };
    const uint64_t before = reads();
    harness.sweep(1);
    harness.run_until_idle(1);
    return reads() - before;
  };
  const uint64_t reads = reset_and_sweep(1);
  CHECK(reset_and_sweep(20) <= reads);
  REQUIRE(harness.vnode(1).due_entries() >= 42);

  for (int i = 0; i < 3; ++i) {
    harness.quiesce(10);
    harness.sweep_all();
  }
  for (const uint32_t node : kNodes) CHECK(harness.entry_count(node) == 0);
}

}  // namespace vnode_late_reset_test

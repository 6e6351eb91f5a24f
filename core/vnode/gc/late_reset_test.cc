// Tests a duplicate of a counter reset that arrives after every owner has dropped the counter's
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

}  // namespace vnode_late_reset_test

// Tests that a late read repair or delta from a current owner does not resurrect data, even after
// all traces of its removal have been garbage collected. The receiver still knows the dots of the
// old writes, and so recognizes them as removed.
//
// quiesce(n) runs n rounds of anti-entropy, one second apart. Garbage collection (sweep_all)
// removes only data that all owners have confirmed in such rounds.
#include <doctest/doctest.h>

#include <vector>

#include "core/vnode/testing/vnode_packets_test.h"

namespace vnode_late_repair_test {

using namespace vordb;
using namespace vordb::sim;

namespace {

// Node 1 writes a register, a set element and a counter, and copies of the deltas and read repairs
// are saved in `late`. Then the data is removed and garbage collected on all owners.
struct Fixture {
  Fixture() {
    harness.quiesce();
    harness.put(1, "r", "old");
    harness.add(1, "s", {"old"});
    harness.increment(1, "c", 5);
    harness.run_until_idle(1);
    late = harness.packets;
    harness.repair(/*from=*/1, /*to=*/3, "r", kDefaultLww);
    harness.repair(1, 3, "s", kDefaultSet);
    harness.repair(1, 3, "c", kDefaultCounter);
    // The deltas are still queued, so `late` holds them twice: before and along with the repairs.
    for (const VnodeHarness::Packet& packet : harness.packets) late.push_back(packet);
    harness.deliver_all();
    harness.erase(2, "r", kDefaultLww);
    harness.remove(2, "s", {"old"});
    harness.erase(2, "c", kDefaultCounter);
    harness.run_until_idle(2);
    harness.deliver_all();
    harness.quiesce(10);
    harness.sweep_all();
    for (const uint32_t node : kNodes) REQUIRE(harness.entry_count(node) == 0);
  }

  void deliver_late() {
    harness.packets = late;
    harness.deliver_all();
  }

  VnodeHarness harness{3};
  std::vector<VnodeHarness::Packet> late;
};

}  // namespace

TEST_CASE("a late repair does not resurrect data that was removed and garbage collected") {
  Fixture fixture;
  VnodeHarness& harness = fixture.harness;
  fixture.deliver_late();
  for (const uint32_t node : kNodes) {
    CHECK(harness.value(node, "r") == std::nullopt);
    CHECK(harness.members(node, "s").empty());
    CHECK(harness.counter_value(node, "c") == 0);
  }
  harness.quiesce(10);
  harness.sweep_all();
  for (const uint32_t node : kNodes) CHECK(harness.entry_count(node) == 0);
  CHECK(harness.divergence() == "");
}

TEST_CASE(
    "data written after a removal was garbage collected survives a late repair of the old data") {
  Fixture fixture;
  VnodeHarness& harness = fixture.harness;
  harness.put(1, "r", "new");
  harness.add(1, "s", {"new"});
  harness.increment(1, "c", 2);
  harness.run_until_idle(1);
  harness.deliver_all();
  fixture.deliver_late();
  harness.quiesce(10);
  for (const uint32_t node : kNodes) {
    CHECK(harness.value(node, "r") == "new");
    CHECK(harness.members(node, "s") == Members{"new"});
    CHECK(harness.counter_value(node, "c") == 2);
  }
  CHECK(harness.divergence() == "");
}

}  // namespace vnode_late_repair_test

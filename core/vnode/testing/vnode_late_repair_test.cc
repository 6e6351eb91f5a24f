// Tests that a late read repair or delta from a current owner does not resurrect data, even after
// all traces of its removal have been garbage collected.
#include <doctest/doctest.h>

#include <vector>

#include "core/vnode/testing/vnode_packets_test.h"

namespace vnode_late_repair_test {

using namespace vordb;
using namespace vordb::sim;

namespace {

// Node 1 writes a register, a set element and a counter, and copies of the deltas and read repairs
// are saved in `late`. Then the data is removed and garbage collected on all owners.
struct Forgotten {
  Forgotten() {
    lab.quiesce();
    lab.put(1, "r", "old");
    lab.add(1, "s", {"old"});
    lab.count(1, "c", 5);
    lab.settle(1);
    late = lab.packets;
    lab.repair(1, 3, "r", kDefaultLww);
    lab.repair(1, 3, "s", kDefaultSet);
    lab.repair(1, 3, "c", kDefaultCounter);
    for (const VnodeLab::Packet& packet : lab.packets) late.push_back(packet);
    lab.deliver_all();
    lab.erase(2, "r", kDefaultLww);
    lab.remove(2, "s", {"old"});
    lab.erase(2, "c", kDefaultCounter);
    lab.settle(2);
    lab.deliver_all();
    lab.quiesce(10);
    lab.sweep_all();
    for (const uint32_t node : kNodes) REQUIRE(lab.entries(node) == 0);
  }

  void bring_late() {
    lab.packets = late;
    lab.deliver_all();
  }

  VnodeLab lab{3};
  std::vector<VnodeLab::Packet> late;
};

}  // namespace

TEST_CASE("a late repair does not resurrect data that was removed and garbage collected") {
  Forgotten forgotten;
  VnodeLab& lab = forgotten.lab;
  forgotten.bring_late();
  for (const uint32_t node : kNodes) {
    CHECK(lab.value(node, "r") == std::nullopt);
    CHECK(lab.members(node, "s").empty());
    CHECK(lab.total(node, "c") == 0);
  }
  lab.quiesce(10);
  lab.sweep_all();
  for (const uint32_t node : kNodes) CHECK(lab.entries(node) == 0);
  CHECK(lab.difference() == "");
}

TEST_CASE(
    "data written after a removal was garbage collected survives a late repair of the old data") {
  Forgotten forgotten;
  VnodeLab& lab = forgotten.lab;
  lab.put(1, "r", "new");
  lab.add(1, "s", {"new"});
  lab.count(1, "c", 2);
  lab.settle(1);
  lab.deliver_all();
  forgotten.bring_late();
  lab.quiesce(10);
  for (const uint32_t node : kNodes) {
    CHECK(lab.value(node, "r") == "new");
    CHECK(lab.members(node, "s") == Members{"new"});
    CHECK(lab.total(node, "c") == 2);
  }
  CHECK(lab.difference() == "");
}

}  // namespace vnode_late_repair_test

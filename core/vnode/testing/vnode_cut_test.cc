// Tests crashes between batches: an announcement must reflect a single durable state (D2), and a
// lost strip must be redone (D6).
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_packets_test.h"
#include "proto/peer.pb.h"

namespace vnode_cut_test {

using namespace vordb::sim;

namespace {

// Runs rounds of announcements during which the disk of node 1 makes nothing durable.
void rounds_without_disk_of_1(VnodeLab& lab, int rounds) {
  for (int round = 0; round < rounds; ++round) {
    lab.advance(1000);
    for (const uint32_t node : kNodes) {
      lab.pulse(node);
      lab.tick(node);
      if (node == 1) lab.flush(1);
      if (node != 1) lab.settle(node);
    }
    while (!lab.packets.empty()) {
      const uint32_t to = lab.packets[0].to;
      lab.deliver(0);
      if (to == 1) lab.flush(1);
      if (to != 1) lab.settle(to);
    }
  }
}

// Node 3 adds two elements, of which node 2 receives only the second, and then loses its disk.
// Returns the undelivered packets that carry the first element to node 1.
std::vector<VnodeLab::Packet> lose_node_3(VnodeLab& lab) {
  lab.quiesce();
  lab.add(3, "s", {"first"});
  lab.settle(3);
  std::vector<VnodeLab::Packet> first = take_packets(lab, 1);
  lab.add(3, "s", {"second"});
  lab.settle(3);
  lab.packets = take_packets(lab, 2);
  lab.deliver_all();
  lab.lose_all();
  lab.wipe(3);
  lab.settle(3);
  return first;
}

void converged(VnodeLab& lab, const Members& members) {
  lab.quiesce(10);
  CHECK(lab.difference() == "");
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == members);
}

}  // namespace

TEST_CASE("D2: a fence is announced only with the clock of its own batch") {
  VnodeLab lab(3);
  // Node 1 has merged the first element, but it is not durable yet.
  for (const VnodeLab::Packet& packet : lose_node_3(lab)) lab.packets.push_back(packet);
  lab.deliver(0);
  lab.flush(1);
  rounds_without_disk_of_1(lab, 4);
  lab.settle(1);
  converged(lab, {"first", "second"});
}

TEST_CASE("D2: no owner relies on a fence that is lost in a crash") {
  VnodeLab lab(3);
  const std::vector<VnodeLab::Packet> late = lose_node_3(lab);
  rounds_without_disk_of_1(lab, 4);
  lab.restart(1);
  lab.lose_all();
  for (const VnodeLab::Packet& packet : late) lab.packets.push_back(packet);
  lab.deliver_all();
  lab.quiesce(10);
  CHECK(lab.difference() == "");
}

TEST_CASE("D6: a strip that is lost in a crash is redone") {
  VnodeLab lab(2);
  lab.quiesce();
  const std::vector<VnodeLab::Packet> first = leave_context(lab);
  // Merging the first dot fills the gap. The strip of the other key then waits for the disk.
  lab.disk(2).reads_wait = true;
  lab.packets = first;
  lab.deliver(0);
  lab.answer_reads(2);
  lab.flush(2);
  REQUIRE(lab.disk(2).pending() == 1);
  lab.make_one_durable(2);
  CHECK(lab.vnode(2).unstripped_entries() == 1);
  lab.restart(2);
  lab.disk(2).reads_wait = false;
  lab.quiesce(4);
  CHECK(lab.vnode(2).unstripped_entries() == 0);
  CHECK(lab.difference() == "");
}

}  // namespace vnode_cut_test

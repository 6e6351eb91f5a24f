// Tests crashes between batches: an announcement must reflect a single durable state (D2), and a
// lost strip (the removal of a redundant context) must be redone (D6).
//
// Each owner *announces* its *clock* (the set of dots that it has merged, or *settled*), a
// timestamp from its hybrid logical clock (HLC), and its *fence*, the latest *generation* of each
// node. A vnode takes a new generation at each start, which *retires* the earlier ones. Owners
// *seal* a retired generation by treating its lost dots as merged. An entry is *unstripped* while
// it stores a *context*: dots that it has seen beyond the gap-free prefix (*base*) of the clock.
// Rules such as D2 are in docs/internals/replication.md.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_packets_test.h"
#include "proto/peer.pb.h"

namespace vnode_durable_state_test {

using namespace vordb::sim;

namespace {

// Runs rounds of announcements during which the disk of node 1 makes nothing durable.
void run_with_stalled_disk(VnodeHarness& harness, int rounds) {
  for (int round = 0; round < rounds; ++round) {
    harness.advance_time(1000);
    for (const uint32_t node : kNodes) {
      harness.poll(node);
      harness.tick(node);
      if (node == 1) harness.flush(1);
      if (node != 1) harness.run_until_idle(node);
    }
    while (!harness.packets.empty()) {
      const uint32_t to = harness.packets[0].to;
      harness.deliver(0);
      if (to == 1) harness.flush(1);
      if (to != 1) harness.run_until_idle(to);
    }
  }
}

// Node 3 adds two elements, of which node 2 receives only the second, and then loses its disk.
// Returns the undelivered packets that carry the first element to node 1.
std::vector<VnodeHarness::Packet> lose_node_3(VnodeHarness& harness) {
  harness.quiesce();
  harness.add(3, "s", {"first"});
  harness.run_until_idle(3);
  std::vector<VnodeHarness::Packet> first = take_packets(harness, 1);
  harness.add(3, "s", {"second"});
  harness.run_until_idle(3);
  harness.packets = take_packets(harness, 2);
  harness.deliver_all();
  harness.drop_packets();
  harness.wipe(3);
  harness.run_until_idle(3);
  return first;
}

void check_converges(VnodeHarness& harness, const Members& members) {
  harness.quiesce(10);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == members);
}

}  // namespace

// If node 1 announced the new fence with its older durable clock, the others would seal the first
// element's dot as lost, and never receive it.
TEST_CASE("D2: a fence is announced only with the clock of its own batch") {
  VnodeHarness harness(3);
  // Node 1 has merged the first element, but it is not durable yet.
  for (const VnodeHarness::Packet& packet : lose_node_3(harness)) harness.packets.push_back(packet);
  harness.deliver(0);
  harness.flush(1);
  run_with_stalled_disk(harness, 4);
  harness.run_until_idle(1);
  check_converges(harness, {"first", "second"});
}

// After the crash, node 1 has forgotten the fence and accepts the late element. The others must not
// have sealed its dot.
TEST_CASE("D2: no owner relies on a fence that is lost in a crash") {
  VnodeHarness harness(3);
  const std::vector<VnodeHarness::Packet> late = lose_node_3(harness);
  run_with_stalled_disk(harness, 4);
  harness.restart(1);
  harness.drop_packets();
  for (const VnodeHarness::Packet& packet : late) harness.packets.push_back(packet);
  harness.deliver_all();
  harness.quiesce(10);
  CHECK(harness.divergence() == "");
}

TEST_CASE("D6: a strip that is lost in a crash is redone") {
  VnodeHarness harness(2);
  harness.quiesce();
  const std::vector<VnodeHarness::Packet> first = make_unstripped_entry(harness);
  // Merging the first dot fills the gap. The strip of the other key then waits for the disk.
  harness.disk(2).async_reads = true;
  harness.packets = first;
  harness.deliver(0);
  harness.complete_reads(2);
  harness.flush(2);
  REQUIRE(harness.disk(2).pending_batches() == 1);
  harness.make_one_durable(2);
  CHECK(harness.vnode(2).unstripped_entries() == 1);
  harness.restart(2);
  harness.disk(2).async_reads = false;
  harness.quiesce(4);
  CHECK(harness.vnode(2).unstripped_entries() == 0);
  CHECK(harness.divergence() == "");
}

}  // namespace vnode_durable_state_test

// Tests a cloned disk that runs twice. Each start of a vnode takes a higher *generation*, and
// owners send each other announcements with a *fence*, the latest generation of each node. A vnode
// that finds a later generation of itself in a fence deactivates itself and rejects writes.
#include <doctest/doctest.h>

#include "core/storage/codec.h"
#include "core/vnode/testing/vnode_packets_test.h"

namespace vnode_clone_test {

using namespace vordb;
using namespace vordb::sim;

TEST_CASE("a vnode rejects writes once a later generation of its node is known") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.put(3, "k", "before");
  harness.run_until_idle(3);
  harness.deliver_all();
  // Simulate that node 1 has seen a clone that was started after node 3.
  harness.tick(1);
  harness.run_until_idle(1);
  harness.packets = take_matching(harness, [](const auto& packet, const pb::PeerMessage& message) {
    return packet.to == 3 && message.has_announcement();
  });
  REQUIRE(!harness.packets.empty());
  harness.packets.resize(1);
  pb::PeerMessage message = parse_packet(harness.packets[0]);
  int changed = 0;
  for (pb::ReplicaId& replica : *message.mutable_announcement()->mutable_fence()) {
    if (replica.node() != 3) continue;
    replica.set_generation(replica.generation() + 1);
    ++changed;
  }
  REQUIRE(changed == 1);
  harness.packets[0].bytes = message.SerializeAsString();
  harness.deliver_all();

  CHECK_FALSE(harness.vnode(3).is_activated());
  const OpId put = harness.put(3, "k", "after");
  harness.run_until_idle(3);
  CHECK_FALSE(harness.ack_timestamp(put));
  harness.deliver_all();
  CHECK(harness.value(1, "k") == "before");
}

}  // namespace vnode_clone_test

// Tests a cloned disk that runs twice: the older generation is retired by the other owners' fence
// and stops participating.
#include <doctest/doctest.h>

#include "core/storage/codec.h"
#include "core/vnode/testing/vnode_packets_test.h"

namespace vnode_clone_test {

using namespace vordb;
using namespace vordb::sim;

TEST_CASE("a vnode rejects writes once a later generation of its node is known") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.put(3, "k", "before");
  lab.settle(3);
  lab.deliver_all();
  // Simulate that node 1 has seen a clone that was started after node 3.
  lab.tick(1);
  lab.settle(1);
  lab.packets = take(lab, [](const auto& packet, const pb::PeerMessage& message) {
    return packet.to == 3 && message.has_announcement();
  });
  REQUIRE(!lab.packets.empty());
  lab.packets.resize(1);
  pb::PeerMessage message = parsed(lab.packets[0]);
  int changed = 0;
  for (pb::ReplicaId& life : *message.mutable_announcement()->mutable_fence()) {
    if (life.node() != 3) continue;
    life.set_life(life.life() + 1);
    ++changed;
  }
  REQUIRE(changed == 1);
  lab.packets[0].bytes = message.SerializeAsString();
  lab.deliver_all();

  CHECK_FALSE(lab.vnode(3).fenced());
  const OpId put = lab.put(3, "k", "after");
  lab.settle(3);
  CHECK_FALSE(lab.acknowledged(put));
  lab.deliver_all();
  CHECK(lab.value(1, "k") == "before");
}

}  // namespace vnode_clone_test

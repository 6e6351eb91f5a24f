// Tests removals with a causal token. A client may remove on one owner the data that it read on
// another. That owner must first have everything that the token covers, and removes nothing else.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_packets_test.h"

namespace vnode_seen_test {

using namespace vordb;
using namespace vordb::sim;

TEST_CASE("a removal with a causal token needs the covered writes and spares later ones") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(1, "s", {"a", "b"});
  lab.settle(1);
  const VnodeLab::Seen seen = lab.seen(1, "s", kDefaultSet);
  REQUIRE(seen);
  const std::vector<VnodeLab::Packet> additions = take_packets(lab, 2);

  const OpId early = lab.remove(2, "s", {"a", "b"}, kDefaultSet, seen);
  lab.settle(2);
  CHECK_FALSE(lab.acknowledged(early));

  lab.add(3, "s", {"a"});
  lab.settle(3);
  lab.packets = take_packets(lab, 2);
  for (const VnodeLab::Packet& packet : additions) lab.packets.push_back(packet);
  lab.deliver_all();
  CHECK(lab.members(2, "s") == Members{"a", "b"});
  const OpId late = lab.remove(2, "s", {"a", "b"}, kDefaultSet, seen);
  lab.settle(2);
  CHECK(lab.acknowledged(late));
  lab.quiesce(10);
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"a"});
  CHECK(lab.difference() == "");
}

// The addition to node 1 is lost. The element arrives with a removal that did not cover it.
TEST_CASE("a client can delete an element that it read before the addition's own delta arrived") {
  VnodeLab lab(3);
  lab.quiesce();
  const VnodeLab::Seen before = lab.seen(2, "s", kDefaultSet);
  REQUIRE(before);
  lab.add(2, "s", {"a"});
  lab.settle(2);
  lab.lose_all();
  lab.remove(2, "s", {"a"}, kDefaultSet, before);
  lab.settle(2);
  lab.deliver_all();
  REQUIRE(lab.members(1, "s") == Members{"a"});
  const VnodeLab::Seen seen = lab.seen(1, "s", kDefaultSet);

  lab.quiesce();
  const OpId erased = lab.erase(1, "s", kDefaultSet, seen);
  lab.settle(1);
  CHECK(lab.acknowledged(erased));
  CHECK(lab.members(1, "s").empty());
  lab.quiesce();
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s").empty());
}

}  // namespace vnode_seen_test

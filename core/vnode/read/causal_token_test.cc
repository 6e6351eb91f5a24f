// Tests removals with a causal token, which a read returns and which lists (covers) the writes that
// the client has seen. A client may remove on one owner the data that it read on another. That
// owner must first have everything that the token covers, and removes nothing else. ack_timestamp()
// is 0 for a mutation that was rejected.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_packets_test.h"

namespace vnode_causal_token_test {

using namespace vordb;
using namespace vordb::sim;

TEST_CASE("a removal with a causal token needs the covered writes and spares later ones") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(1, "s", {"a", "b"});
  harness.run_until_idle(1);
  const VnodeHarness::TokenPtr seen = harness.causal_token(1, "s", kDefaultSet);
  REQUIRE(seen);
  const std::vector<VnodeHarness::Packet> additions = take_packets(harness, 2);

  // Node 2 lacks the additions, so it rejects the removal.
  const OpId early = harness.remove(2, "s", {"a", "b"}, kDefaultSet, seen);
  harness.run_until_idle(2);
  CHECK_FALSE(harness.ack_timestamp(early));

  // The token does not cover this second addition of "a", which therefore survives.
  harness.add(3, "s", {"a"});
  harness.run_until_idle(3);
  harness.packets = take_packets(harness, 2);
  for (const VnodeHarness::Packet& packet : additions) harness.packets.push_back(packet);
  harness.deliver_all();
  CHECK(harness.members(2, "s") == Members{"a", "b"});
  const OpId late = harness.remove(2, "s", {"a", "b"}, kDefaultSet, seen);
  harness.run_until_idle(2);
  CHECK(harness.ack_timestamp(late));
  harness.quiesce(10);
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s") == Members{"a"});
  CHECK(harness.divergence() == "");
}

// A batch is visible to reads before the vnode learns that it is durable.
TEST_CASE("a token from a read that overtook a commit's completion can remove what it returned") {
  for (const BucketId bucket : {kDefaultSet, VnodeHarness::kTtlSet}) {
    CAPTURE(bucket);
    VnodeHarness harness(1, /*cache_bytes=*/0);
    harness.quiesce();
    harness.add(1, "s", {"a"}, bucket);
    harness.flush(1);
    DiskEvent completion = harness.disk(1).make_durable();
    const VnodeHarness::TokenPtr seen = harness.causal_token(1, "s", bucket);
    const OpId removal = harness.remove(1, "s", {"a"}, bucket, seen);
    harness.deliver_disk_event(1, std::move(completion));
    harness.run_until_idle(1);
    CHECK(harness.ack_timestamp(removal));
    CHECK(harness.members(1, "s", bucket).empty());
  }
}

// The addition's delta is lost. The element arrives with a removal that did not cover it.
TEST_CASE("a client can delete an element that it read before the addition's own delta arrived") {
  VnodeHarness harness(3);
  harness.quiesce();
  const VnodeHarness::TokenPtr before = harness.causal_token(2, "s", kDefaultSet);
  REQUIRE(before);
  harness.add(2, "s", {"a"});
  harness.run_until_idle(2);
  harness.drop_packets();
  harness.remove(2, "s", {"a"}, kDefaultSet, before);
  harness.run_until_idle(2);
  harness.deliver_all();
  REQUIRE(harness.members(1, "s") == Members{"a"});
  const VnodeHarness::TokenPtr seen = harness.causal_token(1, "s", kDefaultSet);

  harness.quiesce();
  const OpId erased = harness.erase(1, "s", kDefaultSet, seen);
  harness.run_until_idle(1);
  CHECK(harness.ack_timestamp(erased));
  CHECK(harness.members(1, "s").empty());
  harness.quiesce();
  for (const uint32_t node : kNodes) CHECK(harness.members(node, "s").empty());
}

}  // namespace vnode_causal_token_test

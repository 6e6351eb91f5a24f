// Tests the bookkeeping of gossip (anti-entropy) rounds, each of which resends missing mutations to
// one peer, on its request or unsolicited. An unlogged dot is no longer in the sender's replication
// log and cannot be resent, so the next round starts after it.
#include "core/vnode/replication/gossip_progress.h"

#include <doctest/doctest.h>

namespace vordb::vnode::gossip_progress_test {
namespace {

constexpr NodeNumber kPeer = 2;
constexpr NodeNumber kOtherPeer = 3;
constexpr bool kRequested = true;
constexpr bool kUnsolicited = false;
constexpr crdt::Dot kUnloggedDot{.replica = {.node = 1}, .counter = 5};

TEST_CASE("gossip progress: requested and unsolicited rounds are tracked separately per peer") {
  GossipProgress progress;
  CHECK_FALSE(progress.in_any_round());
  progress.begin_round(kPeer, kRequested);
  CHECK(progress.in_round(kPeer, kRequested));
  CHECK_FALSE(progress.in_round(kPeer, kUnsolicited));
  CHECK_FALSE(progress.in_round(kOtherPeer, kRequested));
  progress.end_round(kPeer, kRequested);
  CHECK_FALSE(progress.in_any_round());
}

TEST_CASE("gossip progress: only the next round to a peer skips its unlogged dots") {
  GossipProgress progress;
  progress.skip_through(kPeer, kUnloggedDot);
  CHECK_FALSE(progress.take_skip_position(kOtherPeer));
  CHECK(progress.take_skip_position(kPeer) == kUnloggedDot);
  CHECK_FALSE(progress.take_skip_position(kPeer));
}

TEST_CASE("gossip progress: the position of a former peer is forgotten") {
  GossipProgress progress;
  progress.skip_through(kPeer, kUnloggedDot);
  progress.retain_peers({kOtherPeer});
  CHECK_FALSE(progress.take_skip_position(kPeer));
}

}  // namespace
}  // namespace vordb::vnode::gossip_progress_test

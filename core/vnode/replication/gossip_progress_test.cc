#include "core/vnode/replication/gossip_progress.h"

#include <doctest/doctest.h>

namespace vordb::vnode::peer_progress_test {
namespace {

crdt::Dot dot(uint64_t counter) { return {{1, 1, 1}, counter}; }

}  // namespace
TEST_CASE("peer progress: tracks rounds per peer and skips unlogged dots once") {
  GossipProgress progress;
  CHECK_FALSE(progress.in_any_round());
  progress.begin_round(2, true);
  CHECK(progress.in_round(2, true));
  CHECK_FALSE(progress.in_round(2, false));
  CHECK_FALSE(progress.in_round(3, true));
  progress.end_round(2, true);
  CHECK_FALSE(progress.in_any_round());
  progress.skip_through(2, dot(5));
  CHECK_FALSE(progress.take_skip_position(3));
  CHECK(progress.take_skip_position(2) == dot(5));
  CHECK_FALSE(progress.take_skip_position(2));
  progress.skip_through(2, dot(5));
  progress.retain_peers({3});
  CHECK_FALSE(progress.take_skip_position(2));
}

}  // namespace vordb::vnode::peer_progress_test

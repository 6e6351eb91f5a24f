// Tests the lifecycle flags of a vnode. A move transfers a partition to new owners, and is
// identified by its epoch, the sequence number of the configuration that began it. A new owner is
// caught up once it has enough data for that move. A former owner is dropped (erased).
#include "core/vnode/state/lifecycle.h"

#include <doctest/doctest.h>

namespace lifecycle_test {

using vordb::vnode::Lifecycle;

constexpr uint64_t kNoMove = 0;
constexpr uint64_t kMoveEpoch = 20;
constexpr uint64_t kLaterMoveEpoch = 30;

TEST_CASE("lifecycle: the caught-up mark applies only to the current move") {
  Lifecycle vnode;
  CHECK_FALSE(vnode.is_caught_up(kNoMove));
  vnode.mark_caught_up(kMoveEpoch);
  CHECK(vnode.is_caught_up(kMoveEpoch));
  CHECK_FALSE(vnode.is_caught_up(kLaterMoveEpoch));
  vnode.set_current_move(kMoveEpoch);
  CHECK(vnode.is_caught_up(kMoveEpoch));
  vnode.set_current_move(kLaterMoveEpoch);
  CHECK_FALSE(vnode.is_caught_up(kMoveEpoch));
}

TEST_CASE("lifecycle: a corrupt vnode can be dropped and stays corrupt") {
  Lifecycle vnode;
  vnode.mark_corrupt();
  vnode.begin_drop();
  CHECK(vnode.is_dropping());
  CHECK_FALSE(vnode.is_dropped());
  vnode.end_drop();
  CHECK_FALSE(vnode.is_dropping());
  CHECK(vnode.is_dropped());
  CHECK(vnode.is_corrupt());
}

}  // namespace lifecycle_test

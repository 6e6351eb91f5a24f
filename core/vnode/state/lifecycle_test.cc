#include "core/vnode/state/lifecycle.h"

#include <doctest/doctest.h>

namespace lifecycle_test {

using vordb::vnode::Lifecycle;

TEST_CASE("lifecycle: the caught-up mark applies only to the current move") {
  Lifecycle vnode;
  CHECK_FALSE(vnode.is_caught_up(0));
  vnode.mark_caught_up(20);
  CHECK(vnode.is_caught_up(20));
  CHECK_FALSE(vnode.is_caught_up(30));
  vnode.set_current_move(20);
  CHECK(vnode.is_caught_up(20));
  vnode.set_current_move(30);
  CHECK_FALSE(vnode.is_caught_up(20));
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

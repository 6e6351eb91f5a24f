#include "core/vnode/state/lifecycle.h"

#include <doctest/doctest.h>

namespace lifecycle_test {

using vordb::vnode::Lifecycle;

TEST_CASE("lifecycle: the caught-up mark applies only to the current move") {
  Lifecycle vnode;
  CHECK_FALSE(vnode.counts_for(0));
  vnode.count_for(20);
  CHECK(vnode.counts_for(20));
  CHECK_FALSE(vnode.counts_for(30));
  vnode.keep_move(20);
  CHECK(vnode.counts_for(20));
  vnode.keep_move(30);
  CHECK_FALSE(vnode.counts_for(20));
}

TEST_CASE("lifecycle: a corrupt vnode can be dropped and stays corrupt") {
  Lifecycle vnode;
  vnode.damage();
  vnode.begin_drop();
  CHECK(vnode.dropping());
  CHECK_FALSE(vnode.dropped());
  vnode.end_drop();
  CHECK_FALSE(vnode.dropping());
  CHECK(vnode.dropped());
  CHECK(vnode.corrupt());
}

}  // namespace lifecycle_test

#include "core/vnode/peers/stable_time.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::vnode {

void StableTime::advance(Hlc own, const crdt::VnodeClock& durable,
                         const std::vector<const PeerView*>& views) {
  Hlc others = Hlc{Hlc::kWordMax};
  Hlc everywhere = own;
  for (const PeerView* view : views) {
    if (!durable.covers(view->clock)) return;
    others = std::min(others, view->hlc);
    everywhere = std::min(everywhere, view->stable);
  }
  held_back = own < others;
  const Hlc here = std::min(own, others);
  stable = std::max(stable, here);
  global = std::max(global, std::min(everywhere, stable));
  VORDB_ASSERT(global <= stable, "the global stable time must not exceed the local one");
}

}  // namespace vordb::vnode

#include "core/vnode/peers/stable_time.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::vnode {

void StableTime::advance(Hlc own, const crdt::VnodeClock& durable,
                         const std::vector<const PeerView*>& views) {
  Hlc lowest_peer_hlc = Hlc{Hlc::kWordMax};
  Hlc lowest_stable = own;
  for (const PeerView* view : views) {
    if (!durable.covers(view->clock)) return;
    lowest_peer_hlc = std::min(lowest_peer_hlc, view->hlc);
    lowest_stable = std::min(lowest_stable, view->stable);
  }
  limited_locally = own < lowest_peer_hlc;
  const Hlc local = std::min(own, lowest_peer_hlc);
  stable = std::max(stable, local);
  global = std::max(global, std::min(lowest_stable, stable));
  VORDB_ASSERT(global <= stable, "the global stable time must not exceed the local one");
}

}  // namespace vordb::vnode

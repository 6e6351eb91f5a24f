#include "core/vnode/peers/stable_time.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::vnode {

void StableTime::advance(Hlc own_hlc, const crdt::VnodeClock& durable_clock,
                         const std::vector<const PeerView*>& views) {
  Hlc lowest_peer_hlc = Hlc{Hlc::kMaxWord};
  Hlc lowest_stable = own_hlc;
  for (const PeerView* view : views) {
    if (!durable_clock.covers(view->clock)) return;
    lowest_peer_hlc = std::min(lowest_peer_hlc, view->hlc);
    lowest_stable = std::min(lowest_stable, view->stable_time);
  }
  is_limited_locally = own_hlc < lowest_peer_hlc;
  const Hlc candidate = std::min(own_hlc, lowest_peer_hlc);
  local = std::max(local, candidate);
  global = std::max(global, std::min(lowest_stable, local));
  VORDB_ASSERT(global <= local, "the global stable time must not exceed the local one");
}

}  // namespace vordb::vnode

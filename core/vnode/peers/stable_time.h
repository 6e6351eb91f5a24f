// Stable time (D10): the watermark up to which all mutations have been merged, at this vnode and at
// all owners. The garbage collector deletes only older data.
#pragma once

#include <algorithm>
#include <vector>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"
#include "core/crdt/vnode_clock.h"
#include "core/vnode/peers/peer_view.h"

namespace vordb::vnode {

struct StableTime {
  Hlc stable;  // T: this vnode has merged all mutations of all owners up to this time
  Hlc global;  // G: every owner has done so
  // Whether a local commit may advance `stable` without a further announcement.
  bool limited_locally = true;

  // Advances T and G. All mutations of this vnode up to the time `own`, including future ones, must
  // be in its `durable` clock. `views` are the announcements of all peers, which must agree on the
  // retired replicas. Has no effect while a peer has dots that `durable` lacks.
  void advance(Hlc own, const crdt::VnodeClock& durable, const std::vector<const PeerView*>& views);

  // Records that garbage collection or a scrub is blocked until `global` reaches `time`.
  void request(Hlc time) { requested = std::max(requested, time); }
  // The requested time if `global` has not reached it yet, otherwise 0.
  Hlc pending_request() const { return global < requested ? requested : Hlc{}; }
  Hlc requested;

  bool operator==(const StableTime&) const = default;
  VORDB_FIELDS(StableTime, stable, global, limited_locally, requested)
};

}  // namespace vordb::vnode

// Stable time (D10): the watermark up to which all mutations have been merged, at this vnode and at
// all owners. The garbage collector deletes only older data. Times are hybrid logical clock (HLC)
// timestamps. Each owner reports its clock (its merged dots) with a timestamp up to which that
// clock has all its own mutations. Once all reported dots are merged here, the lowest of these
// timestamps is stable.
#pragma once

#include <algorithm>
#include <vector>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"
#include "core/crdt/vnode_clock.h"
#include "core/vnode/peers/peer_view.h"

namespace vordb::vnode {

struct StableTime {
  Hlc local;   // this vnode has merged all mutations of all owners up to this time
  Hlc global;  // the minimum of `local` over all owners
  // Whether `local` is limited by this vnode's own timestamp rather than by a peer's.
  bool is_limited_locally = true;

  // Advances both times, unless a peer has mutations that `durable_clock` lacks.
  // - `durable_clock` is the set of durably merged mutations. Every local mutation outside it,
  //   including future ones, must have a timestamp above `own_hlc`.
  // - `views` are the latest reports of all peers, which must agree on the replica IDs in use.
  void advance(Hlc own_hlc, const crdt::VnodeClock& durable_clock,
               const std::vector<const PeerView*>& views);

  // Records that garbage collection or a scrub (replica comparison) is blocked until `global`
  // reaches `time`.
  void request(Hlc time) { requested_time = std::max(requested_time, time); }
  // The requested time if `global` has not reached it yet, otherwise 0.
  Hlc pending_request() const { return global < requested_time ? requested_time : Hlc{}; }
  Hlc requested_time;  // the highest argument of request()

  bool operator==(const StableTime&) const = default;
  VORDB_FIELDS(StableTime, local, global, is_limited_locally, requested_time)
};

}  // namespace vordb::vnode

// A persisted upper bound on the hybrid logical clocks (HLCs) of a shard's vnodes. After a restart,
// all HLCs resume above the bound, so they never fall behind a timestamp that was already exposed.
//
// A vnode may report its time to other owners, or report a key as expired, only up to the bound.
// The bound is therefore kept some way ahead of the HLCs, and its updates are piggybacked on
// ordinary write batches. An extra batch is written only while an owner needs time to advance, for
// example to collect garbage, so an idle node writes nothing.
//
// The bound has two leads: one over the wall clock, and a shorter one over the HLC, which matters
// only if the HLC is ahead of the wall clock. Each restart moves the HLC up to the bound, so a long
// lead over the HLC would let repeated restarts push it far ahead.
#pragma once

#include <algorithm>
#include <optional>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"

namespace vordb {
struct VnodeKnobs;
}

namespace vordb::vnode {

class HlcUpperBound {
 public:
  // `start` is the bound recovered from disk.
  explicit HlcUpperBound(Hlc start = {})
      : start_(start), written_bound_(start), durable_bound_(start) {}

  // Records that an owner, local or remote, needs all owners' HLCs to reach `time`.
  void request(Hlc time) { requested_time_ = std::max(requested_time_, time); }
  // Makes the next raise() reach at least `bound`, without advancing any HLC.
  void require(Hlc bound) { required_bound_ = std::max(required_bound_, bound); }
  // Returns true if the calling vnode must commit a batch to raise the bound. That is the case if
  // the requested time has reached the bound, the HLC is close to it, and no other vnode is already
  // raising it.
  bool begin_renewal(Hlc clock_time, const Instant& now, const VnodeKnobs& knobs);
  // Returns the bound to write with a batch whose highest timestamp is `batch_hlc`, or nullopt if
  // the current bound suffices. `clock_time` is the vnode's current HLC reading. Called for every
  // batch, and ends the renewal that begin_renewal() has begun, if any.
  std::optional<Hlc> raise(Hlc batch_hlc, Hlc clock_time, const Instant& now,
                           const VnodeKnobs& knobs);
  void mark_durable(Hlc hlc_upper_bound);

  Hlc start() const { return start_; }
  // The latest result of raise(), which may not be durable yet.
  Hlc written_bound() const { return written_bound_; }
  // The bound above which the HLCs would resume after a crash.
  Hlc durable_bound() const { return durable_bound_; }

  bool operator==(const HlcUpperBound&) const = default;

 private:
  // Returns the later of the wall clock and `clock_time`, each advanced by 1/`divisor` of its lead.
  static Hlc target(Hlc clock_time, const Instant& now, const VnodeKnobs& knobs, uint64_t divisor);
  // Whether less than half of either lead remains.
  bool is_lead_low(Hlc clock_time, const Instant& now, const VnodeKnobs& knobs) const;

  Hlc start_;
  Hlc written_bound_;
  Hlc durable_bound_;
  Hlc requested_time_;
  Hlc required_bound_;
  bool is_renewing_ = false;
  VORDB_FIELDS(HlcUpperBound, start_, written_bound_, durable_bound_, requested_time_,
               required_bound_, is_renewing_)
};

}  // namespace vordb::vnode

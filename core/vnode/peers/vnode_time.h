// The hybrid logical clock (HLC) of a vnode, and the timestamp that it may announce to its peers
// along with the set of mutations that it has merged. Announcing a timestamp guarantees that every
// mutation of this vnode outside that set, including future ones, has a higher timestamp (D2).
// Peers rely on this to collect garbage.
#pragma once

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/fields.h"
#include "core/crdt/hlc.h"

namespace vordb::vnode {

class VnodeTime {
 public:
  // `start` is an upper bound on all timestamps used before.
  explicit VnodeTime(Hlc start = {}) : clock_(start) {}

  // Returns a new timestamp for a mutation.
  Hlc tick(const Instant& now) {
    const Hlc time = clock_.tick(now);
    VORDB_ASSERT(time > last_announced_ || time.word == Hlc::kMaxWord,
                 "a mutation's timestamp must exceed every announced timestamp");
    return time;
  }
  // Records a timestamp from another node or a client. Later mutations get a higher one (D4).
  void observe(Hlc timestamp, const Instant& now) { clock_.observe(timestamp, now); }
  // Advances to the current time and returns it. Unlike tick(), it may repeat a timestamp.
  Hlc advance(const Instant& now) { return clock_.advance(now); }
  // Ensures that later mutations follow a read that evaluated expiry at `now_ms` (D14).
  Hlc observe_read(uint64_t now_ms, const Instant& now) {
    observe(Hlc::from_ms(now_ms), now);
    return advance(now);
  }
  // Returns the result of advance() without modifying the clock.
  Hlc at(const Instant& now) const { return clock_.at(now); }
  Hlc last() const { return clock_.last(); }

  // Returns the highest timestamp that may be announced. `min_uncommitted` is the lowest timestamp
  // of a mutation that is not durable yet, or UINT64_MAX if there is none. `hlc_upper_bound` is the
  // durable bound above which the clock would resume after a restart.
  Hlc max_announceable(Hlc min_uncommitted, Hlc hlc_upper_bound, const Instant& now) const;
  // Returns max_announceable() and records it as announced.
  Hlc announce(Hlc min_uncommitted, Hlc hlc_upper_bound, const Instant& now);
  // Ensures that every later tick() is above `hlc`.
  void record_announced(Hlc hlc, const Instant& now) {
    last_announced_ = std::max(last_announced_, hlc);
    clock_.observe(hlc, now);
  }
  Hlc last_announced() const { return last_announced_; }

  HlcClock& clock() { return clock_; }

  // `last_announced_` is only used in assertions, so state hashes exclude it.
  void add_to(Fingerprint& fingerprint) const { add_fields(clock_, fingerprint); }

  bool operator==(const VnodeTime&) const = default;

 private:
  HlcClock clock_;
  Hlc last_announced_;
  VORDB_FIELDS(VnodeTime, clock_, last_announced_)
};

}  // namespace vordb::vnode

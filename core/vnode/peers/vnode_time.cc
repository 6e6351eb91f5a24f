#include "core/vnode/peers/vnode_time.h"

namespace vordb::vnode {

Hlc VnodeTime::max_announceable(Hlc min_uncommitted, Hlc hlc_upper_bound,
                                const Instant& now) const {
  return std::min({clock_.at(now), hlc_upper_bound, Hlc{min_uncommitted.word - 1}});
}

Hlc VnodeTime::announce(Hlc min_uncommitted, Hlc hlc_upper_bound, const Instant& now) {
  const Hlc hlc = max_announceable(min_uncommitted, hlc_upper_bound, now);
  VORDB_ASSERT(hlc <= hlc_upper_bound,
               "an announced timestamp must not exceed the durable upper bound");
  record_announced(hlc, now);
  return hlc;
}

}  // namespace vordb::vnode

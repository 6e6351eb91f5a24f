#include "core/vnode/state/hlc_upper_bound.h"

#include <algorithm>

#include "core/env/vnode_knobs.h"

namespace vordb::vnode {

Hlc HlcUpperBound::target(Hlc clock_time, const Instant& now, const VnodeKnobs& knobs,
                          uint64_t divisor) {
  return std::max(Hlc::from_ms(now.wall_ms + knobs.hlc_bound_lead_ms / divisor),
                  Hlc::from_ms(clock_time.ms() + knobs.hlc_bound_lead_ahead_ms / divisor));
}

bool HlcUpperBound::is_lead_low(Hlc clock_time, const Instant& now, const VnodeKnobs& knobs) const {
  return target(clock_time, now, knobs, /*divisor=*/2) > written_bound_;
}

bool HlcUpperBound::begin_renewal(Hlc clock_time, const Instant& now, const VnodeKnobs& knobs) {
  if (is_renewing_ || requested_time_ < written_bound_ || !is_lead_low(clock_time, now, knobs))
    return false;
  is_renewing_ = true;
  return true;
}

std::optional<Hlc> HlcUpperBound::raise(Hlc batch_hlc, Hlc clock_time, const Instant& now,
                                        const VnodeKnobs& knobs) {
  is_renewing_ = false;
  batch_hlc = std::max(batch_hlc, required_bound_);
  if (batch_hlc <= written_bound_ && !is_lead_low(clock_time, now, knobs)) return std::nullopt;
  const Hlc raised =
      std::max({batch_hlc, written_bound_, target(clock_time, now, knobs, /*divisor=*/1)});
  if (raised == written_bound_) return std::nullopt;
  written_bound_ = raised;
  return raised;
}

void HlcUpperBound::mark_durable(Hlc hlc_upper_bound) {
  durable_bound_ = std::max(durable_bound_, hlc_upper_bound);
}

}  // namespace vordb::vnode

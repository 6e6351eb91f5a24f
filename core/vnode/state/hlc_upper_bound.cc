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
  return target(clock_time, now, knobs, 2) > written_;
}

bool HlcUpperBound::begin_renewal(Hlc clock_time, const Instant& now, const VnodeKnobs& knobs) {
  if (renewing_ || requested_ < written_ || !is_lead_low(clock_time, now, knobs)) return false;
  renewing_ = true;
  return true;
}

std::optional<Hlc> HlcUpperBound::raise(Hlc last, Hlc clock_time, const Instant& now,
                                        const VnodeKnobs& knobs) {
  renewing_ = false;
  if (last <= written_ && !is_lead_low(clock_time, now, knobs)) return std::nullopt;
  const Hlc raised = std::max({last, written_, target(clock_time, now, knobs, 1)});
  if (raised == written_) return std::nullopt;
  written_ = raised;
  return raised;
}

void HlcUpperBound::mark_durable(Hlc hlc_upper_bound) {
  durable_ = std::max(durable_, hlc_upper_bound);
}

}  // namespace vordb::vnode

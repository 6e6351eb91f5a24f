#include "core/cluster/node/rebuild_controller.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::cluster {

RebuildController::Action RebuildController::next_action(const MemberState& state,
                                                         bool found_corruption) const {
  if (!is_corrupt_) {
    const bool should_rebuild = found_corruption && state.is_up && state.has_other_members;
    return should_rebuild ? Action::kRecordCorruption : Action::kNone;
  }
  if (state.is_up) return Action::kLeave;
  if (!is_leaving_) return Action::kClearCorruption;
  return state.is_member ? Action::kNone : Action::kRejoin;
}

bool RebuildController::request_leave(uint64_t now_us, uint64_t timeout_us) {
  is_leaving_ = true;
  if (first_attempt_us_ == 0) first_attempt_us_ = std::max<uint64_t>(now_us, 1);
  return now_us < first_attempt_us_ + timeout_us;
}

void RebuildController::check() const {
  VORDB_ASSERT(is_corrupt_ || !is_leaving_, "leaving for a rebuild without recorded corruption");
}

}  // namespace vordb::cluster

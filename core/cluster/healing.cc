#include "core/cluster/healing.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::cluster {

Healing::Step Healing::next(const Situation& now, bool met_damage) const {
  if (!damaged_) {
    const bool leaves = met_damage && now.is_up && now.has_others;
    return leaves ? Step::kNoteDamage : Step::kNone;
  }
  if (now.is_up) return Step::kRetreat;
  if (!retreats_) return Step::kForgetDamage;
  return now.takes_part ? Step::kNone : Step::kReturn;
}

bool Healing::retreat(uint64_t now_us, uint64_t patience_us) {
  retreats_ = true;
  if (since_us_ == 0) since_us_ = std::max<uint64_t>(now_us, 1);
  return now_us < since_us_ + patience_us;
}

void Healing::check() const {
  VORDB_ASSERT(damaged_ || !retreats_, "leaving for a rebuild without recorded corruption");
}

}  // namespace vordb::cluster

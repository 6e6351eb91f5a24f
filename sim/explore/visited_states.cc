#include "sim/explore/visited_states.h"

#include <algorithm>

namespace vordb::sim::explore {

namespace {

// At a load factor of 0.5, almost every insertion needs fewer than ten probes.
constexpr size_t kMaxProbes = 4096;

}  // namespace

std::optional<uint32_t> VisitedStates::add(uint64_t key, uint32_t parent, size_t choice) {
  key += key == 0;
  size_t at = key & (slots_.size() - 1);
  for (size_t probes = 0; probes < kMaxProbes; ++probes) {
    Slot& slot = slots_[at];
    uint64_t found = __atomic_load_n(&slot.key, __ATOMIC_RELAXED);
    if (found == 0 && __atomic_compare_exchange_n(&slot.key, &found, key, false, __ATOMIC_RELAXED,
                                                  __ATOMIC_RELAXED)) {
      slot.parent = parent;
      slot.choice = uint32_t(choice);
      return uint32_t(at);
    }
    if (found == key) return std::nullopt;
    at = (at + 1) & (slots_.size() - 1);
  }
  has_overflowed_ = true;
  return std::nullopt;
}

std::vector<size_t> VisitedStates::path(uint32_t first, uint32_t slot) const {
  std::vector<size_t> choices;
  for (; slot != first; slot = slots_[slot].parent) choices.push_back(slots_[slot].choice);
  std::reverse(choices.begin(), choices.end());
  return choices;
}

}  // namespace vordb::sim::explore

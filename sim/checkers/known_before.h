// The maximum of the values recorded before a given step. A call must reflect the results that were
// returned before it began, but calls do not end in the order in which they began, so a single
// maximum is not enough. Values older than every open call are merged into one.
#pragma once

#include <algorithm>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

// `Value` must be ordered by <, and Value{} must be less than every recorded value.
template <typename Value>
class KnownBefore {
 public:
  void know(Step since, Value value) { recent_.push_back({since, std::move(value)}); }

  Value before(Step begin) const {
    Value greatest = old_;
    for (const Known& known : recent_) {
      if (known.since < begin && greatest < known.value) greatest = known.value;
    }
    return greatest;
  }

  // Later queries must not be for a step before `horizon`.
  void forget_before(Step horizon) {
    if (recent_.empty()) return;
    old_ = before(horizon);
    std::erase_if(recent_, [&](const Known& known) { return known.since < horizon; });
  }

  void clear() {
    old_ = Value{};
    recent_.clear();
  }

 private:
  struct Known {
    Step since;
    Value value;
  };
  Value old_{};
  std::vector<Known> recent_;
};

}  // namespace vordb::sim

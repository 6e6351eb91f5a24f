// Tracks the maximum of the values recorded before a given simulation step. A read must reflect the
// results returned before it began, but requests do not end in the order in which they began, so a
// single maximum is not enough. Values older than every request in flight are merged into one.
#pragma once

#include <algorithm>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

// `Value` must be ordered by <, and Value{} must be less than every recorded value.
template <typename Value>
class RunningMax {
 public:
  void record(Step since, Value value) { recent_.push_back({since, std::move(value)}); }

  Value max_before(Step begin) const {
    Value greatest = old_;
    for (const Sample& sample : recent_) {
      if (sample.since < begin && greatest < sample.value) greatest = sample.value;
    }
    return greatest;
  }

  // Later queries must not be for a step before `horizon`.
  void prune_before(Step horizon) {
    if (recent_.empty()) return;
    old_ = max_before(horizon);
    std::erase_if(recent_, [&](const Sample& sample) { return sample.since < horizon; });
  }

  void clear() {
    old_ = Value{};
    recent_.clear();
  }

 private:
  struct Sample {
    Step since;
    Value value;
  };
  Value old_{};
  std::vector<Sample> recent_;
};

}  // namespace vordb::sim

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
  void record(Step step, Value value) { samples_.push_back({step, std::move(value)}); }

  Value max_before(Step begin) const {
    Value greatest = max_pruned_;
    for (const Sample& sample : samples_) {
      if (sample.step < begin && greatest < sample.value) greatest = sample.value;
    }
    return greatest;
  }

  // Later queries must not be for a step before `horizon`.
  void prune_before(Step horizon) {
    if (samples_.empty()) return;
    max_pruned_ = max_before(horizon);
    std::erase_if(samples_, [&](const Sample& sample) { return sample.step < horizon; });
  }

  void clear() {
    max_pruned_ = Value{};
    samples_.clear();
  }

 private:
  struct Sample {
    Step step;
    Value value;
  };
  Value max_pruned_{};
  std::vector<Sample> samples_;
};

}  // namespace vordb::sim

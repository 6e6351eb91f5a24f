// Decides which fault points (hooks that trigger rare but legal behavior, core/env/buggify.h) are
// enabled in a run and when they fire, and counts both.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/env/buggify.h"
#include "sim/random/chooser.h"
#include "sim/random/fault_kinds.h"

namespace vordb::sim {

// Fault points are numbered from 0: vnodes first, then shards, coordinators and membership.
size_t fault_point_count();
size_t index_of(FaultPoint fault_point);
const char* fault_point_name(size_t index);
std::optional<size_t> find_fault_point(std::string_view name);

struct FaultPointStats {
  struct Count {
    bool is_enabled = false;
    uint64_t reach_count = 0;  // while it was enabled and faults were active
    uint64_t fire_count = 0;
  };
  std::vector<Count> fault_points = std::vector<Count>(fault_point_count());  // by number

  const Count& operator[](FaultPoint fault_point) const {
    return fault_points[index_of(fault_point)];
  }
};

class FaultPointInjector {
 public:
  FaultPointInjector(const FaultPlan& plan, Chooser& chooser);

  // Called when a node reaches the fault point with this number.
  bool should_fire(size_t index, Chooser& chooser);
  const FaultPointStats& stats() const { return stats_; }

 private:
  FaultPointStats stats_;
  std::vector<uint32_t> per_million_ = std::vector<uint32_t>(fault_point_count());
};

}  // namespace vordb::sim

// The models (small clusters with a workload) that `vordb-sim explore` checks, with search bounds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "sim/explore/models.h"
#include "sim/explore/system_state.h"

namespace vordb::sim::explore {

// A model and its search bounds. There are two search modes:
//
// - Exhaustive: every enabled step is explored in every state, so the model must be tiny.
// - Deviation-bounded: execution follows a default schedule (disk writes, then messages in FIFO
//   order, then the next configuration entry, then a tick), with at most `deviations` deviations at
//   arbitrary points. A deviation loses or delays a message, crashes a node, isolates a group of
//   nodes, or withholds configuration updates from a node; the last two persist until the rest of
//   the cluster is idle. Client requests may start at any point and do not count as deviations;
//   reads start after all writes have completed. See Emmi, Qadeer and Rakamaric, "Delay-bounded
//   scheduling", POPL 2011.
struct Exploration {
  std::string_view name;
  std::string_view description;
  Model model;        // `model.restarts` bounds the crashes, of any node at any point
  size_t losses = 0;  // maximum number of lost messages
  size_t ticks = 0;   // maximum number of timer ticks
  bool reorder_within_link = false;
  bool exhaustive = true;
  size_t deviations = 0;                    // maximum number of deviations, if not `exhaustive`
  std::vector<Step::Kind> deviation_kinds;  // allowed kinds; empty: all
  std::vector<uint64_t> isolation_groups;   // node groups that may be isolated, as bit masks
  std::vector<size_t> writers;              // nodes through which clients write
  std::vector<size_t> readers;              // nodes through which clients read
};

const std::vector<Exploration>& explorations();

}  // namespace vordb::sim::explore

// Runs the model checker in parallel. The breadth-first search starts in one process and forks into
// workers once the frontier is large enough. The visited set is in shared memory, so each state is
// expanded by only one worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "sim/explore/search.h"

namespace vordb::sim::cli {

inline constexpr uint64_t kMaxStates = 1'000'000'000;

struct ExploreLimits {
  uint64_t states = 0;
  uint64_t memory_mb = 0;
  uint64_t jobs = 1;
  bool check_termination = false;  // check that each state converges without further faults
};

struct ExploreResult {
  explore::SearchStats stats;
  size_t depth = 0;  // number of fully explored levels
  bool is_complete = false;
  explore::Counterexample counterexample;  // its `violation` is empty if none was found
  std::string interruption;                // the signal that ended the search; empty: none
  std::string init_failure;  // assertion that failed while building the initial state; empty: none
  std::string error;         // why the search could not be run; empty on success

  bool has_violation() const { return !counterexample.violation.empty() || !init_failure.empty(); }
};

// Searches until the state space is exhausted, a property is violated, a limit is reached or SIGINT
// or SIGTERM arrives. If a parallel search finds a violation, it is repeated in one process to make
// the counterexample deterministic.
ExploreResult explore(const explore::Exploration& exploration, const ExploreLimits& limits);

}  // namespace vordb::sim::cli

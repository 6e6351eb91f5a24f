// Explicit-state model checking: a breadth-first search of the state space of an Exploration. The
// search order ensures that a counterexample is as short as possible.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "sim/explore/explorations.h"
#include "sim/explore/search_state.h"
#include "sim/explore/visited_states.h"

namespace vordb::sim::explore {

// Search statistics. The statistics of several worker processes can be summed.
struct SearchStats {
  uint64_t states = 0;
  uint64_t steps = 0;
  std::array<uint64_t, kStepKinds> step_counts = {};              // transitions per step kind
  std::array<uint64_t, kCheckedProperties> relevant_checks = {};  // non-vacuous checks per property

  void add(const SearchStats& other);
};

// Vacuity check. Returns one message for each step kind that the bounds allow but that was never
// taken, and for each property that was never checked.
std::vector<std::string> coverage_gaps(const Exploration& exploration, const SearchStats& stats,
                                       bool check_termination);

// A path from the initial state to a violation. Each choice is an index into the enabled steps.
struct Counterexample {
  std::string violation;
  std::vector<size_t> choices;
  bool ends_with_default_schedule = false;  // the path continues with the default schedule
};

class Search {
 public:
  // `visited` must be empty or shared only with other workers of the same search.
  Search(const SearchState& initial, VisitedStates& visited);

  // Expands every state of the frontier; the newly discovered states become the next frontier.
  // Returns early on a violation or if `stop`, which is polled periodically, returns true.
  //
  // If `termination_cache` is not null, also checks that the default (fault-free) schedule leads
  // from each state to a valid terminal state. The cache holds the states already checked.
  void expand(VisitedStates* termination_cache, const std::function<bool()>& stop);
  // Splits the frontier into `shares` parts and keeps part `share`. Other workers take the rest.
  void restrict_to_share(size_t share, size_t shares);

  size_t frontier_size() const { return frontier_.size(); }
  const SearchStats& stats() const { return stats_; }
  // Empty if no violation was found.
  const std::string& violation() const { return counterexample_.violation; }
  Counterexample counterexample() const { return counterexample_; }

 private:
  struct FrontierState {
    SearchState state;
    uint32_t slot = 0;
  };

  bool expand(const FrontierState& from, std::vector<FrontierState>& next);
  bool check_terminates(const FrontierState& from, VisitedStates& termination_cache);
  bool check_terminal(const FrontierState& from, const SearchState& end);
  void record_violation(const FrontierState& from, const PathReport& report);

  VisitedStates& visited_;
  uint32_t initial_slot_ = 0;
  std::vector<FrontierState> frontier_;
  SearchStats stats_;
  Counterexample counterexample_;
};

}  // namespace vordb::sim::explore

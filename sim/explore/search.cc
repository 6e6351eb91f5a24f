#include "sim/explore/search.h"

#include <utility>

#include "sim/checkers/assertion_failure.h"

namespace vordb::sim::explore {

namespace {

// The number of states expanded between two calls of `stop`.
constexpr size_t kStopPollInterval = 256;

}  // namespace

void SearchStats::add(const SearchStats& other) {
  states += other.states;
  steps += other.steps;
  for (size_t kind = 0; kind < step_counts.size(); ++kind)
    step_counts[kind] += other.step_counts[kind];
  for (size_t p = 0; p < relevant_checks.size(); ++p)
    relevant_checks[p] += other.relevant_checks[p];
}

std::vector<std::string> coverage_gaps(const Exploration& exploration, const SearchStats& stats,
                                       bool check_termination) {
  std::vector<std::string> missing;
  for (const Step::Kind kind : expected_steps(exploration)) {
    if (stats.step_counts[size_t(kind)] == 0)
      missing.push_back("step kind " + std::string(name_of(kind)) + " was never taken");
  }
  const std::vector<CheckedProperty> properties =
      checked_properties(exploration, check_termination);
  for (const CheckedProperty property : properties) {
    if (stats.relevant_checks[size_t(property)] == 0)
      missing.push_back("property was never checked: " + std::string(text_of(property)));
  }
  if (properties.empty()) missing.emplace_back("no property was checked");
  return missing;
}

Search::Search(const SearchState& initial, VisitedStates& visited) : visited_(visited) {
  initial_slot_ = *visited.add(initial.key(), 0, 0);
  frontier_.push_back({initial, initial_slot_});
  stats_.states = 1;
}

void Search::restrict_to_share(size_t share, size_t shares) {
  std::vector<FrontierState> kept;
  for (size_t i = share; i < frontier_.size(); i += shares) kept.push_back(std::move(frontier_[i]));
  frontier_ = std::move(kept);
  if (share > 0) stats_ = {};
}

void Search::record_violation(const FrontierState& from, const PathReport& report) {
  counterexample_.violation = report.violation;
  counterexample_.choices = visited_.path(initial_slot_, from.slot);
}

void Search::expand(VisitedStates* termination_cache, const std::function<bool()>& stop) {
  const ScopedThrowOnAssert thrown;
  std::vector<FrontierState> next;
  for (size_t i = 0; i < frontier_.size(); ++i) {
    if (i % kStopPollInterval == 0 && stop()) return;
    const FrontierState from = std::move(frontier_[i]);  // freed at the end of this iteration
    if (termination_cache && !check_terminates(from, *termination_cache)) return;
    if (!expand(from, next)) return;
  }
  frontier_ = std::move(next);
}

// Returns false on a violation.
bool Search::expand(const FrontierState& from, std::vector<FrontierState>& next) {
  const auto [steps, terminal] = from.state.enabled_steps();
  if (terminal && from.state.on_default_schedule() && !check_terminal(from, from.state))
    return false;
  for (size_t choice = 0; choice < steps.size(); ++choice) {
    SearchState state = from.state;
    PathReport report;
    state.take(steps[choice], report);
    ++stats_.steps;
    ++stats_.step_counts[size_t(steps[choice].kind)];
    stats_.relevant_checks[size_t(CheckedProperty::kReadYourWrites)] +=
        state.system().clients().checked_reads() > from.state.system().clients().checked_reads();
    stats_.relevant_checks[size_t(CheckedProperty::kConfigurationAgreement)] +=
        state.system().admin_workload().comparisons() >
        from.state.system().admin_workload().comparisons();
    if (!report.violation.empty()) {
      record_violation(from, report);
      counterexample_.choices.push_back(choice);
      return false;
    }
    const std::optional<uint32_t> slot = visited_.add(state.key(), from.slot, choice);
    if (!slot) continue;
    ++stats_.states;
    next.push_back({std::move(state), *slot});
  }
  return true;
}

// Follows the default schedule from `from` and returns false on a violation. States on the path are
// added to `terminating`, so later paths can stop as soon as they reach one.
bool Search::check_terminates(const FrontierState& from, VisitedStates& termination_cache) {
  SearchState state = from.state;
  state.use_default_schedule();
  PathReport report;
  while (termination_cache.add(state.key(), 0, 0)) {
    const std::optional<Step> step = state.default_step();
    if (!step) return check_terminal(from, state);
    state.take(*step, report);
    if (report.violation.empty()) continue;
    record_violation(from, report);
    counterexample_.ends_with_default_schedule = true;
    return false;
  }
  return true;
}

// `end` is the terminal state that the default schedule reaches from `from`.
bool Search::check_terminal(const FrontierState& from, const SearchState& end) {
  ++stats_.relevant_checks[size_t(terminal_property(end.exploration()))];
  PathReport report;
  end.check_final_state(report);
  if (report.violation.empty()) return true;
  record_violation(from, report);
  counterexample_.ends_with_default_schedule = true;
  return false;
}

}  // namespace vordb::sim::explore

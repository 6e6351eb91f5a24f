#include "sim/explore/search.h"

#include <utility>

#include "sim/checkers/broken_assertion.h"

namespace vordb::sim::explore {

namespace {

// The number of states expanded between two calls of `stop`.
constexpr size_t kStatesUnasked = 256;

}  // namespace

void SearchFigures::add(const SearchFigures& other) {
  states += other.states;
  steps += other.steps;
  for (size_t kind = 0; kind < taken.size(); ++kind) taken[kind] += other.taken[kind];
  for (size_t p = 0; p < relevant.size(); ++p) relevant[p] += other.relevant[p];
}

std::vector<std::string> never_seen(const Exploration& exploration, const SearchFigures& figures,
                                    bool check_ends) {
  std::vector<std::string> missing;
  for (const Step::Kind kind : expected_steps(exploration)) {
    if (figures.taken[size_t(kind)] == 0)
      missing.push_back("step kind " + std::string(name_of(kind)) + " was never taken");
  }
  const std::vector<Promise> promises = promises_of(exploration, check_ends);
  for (const Promise promise : promises) {
    if (figures.relevant[size_t(promise)] == 0)
      missing.push_back("property was never checked: " + std::string(text_of(promise)));
  }
  if (promises.empty()) missing.push_back("no property was checked");
  return missing;
}

Search::Search(const SearchState& first, VisitedStates& visited) : visited_(visited) {
  first_slot_ = *visited.add(first.key(), 0, 0);
  layer_.push_back({first, first_slot_});
  figures_.states = 1;
}

void Search::keep_share(size_t share, size_t shares) {
  std::vector<Reached> kept;
  for (size_t i = share; i < layer_.size(); i += shares) kept.push_back(std::move(layer_[i]));
  layer_ = std::move(kept);
  if (share > 0) figures_ = {};
}

void Search::violated(const Reached& from, const WalkReport& report) {
  violation_.what = report.violation;
  violation_.choices = visited_.path(first_slot_, from.slot);
}

void Search::expand(VisitedStates* ending, const std::function<bool()>& stop) {
  const ThrownAssertions thrown;
  std::vector<Reached> next;
  for (size_t i = 0; i < layer_.size(); ++i) {
    if (i % kStatesUnasked == 0 && stop()) return;
    const Reached from = std::move(layer_[i]);  // freed at the end of this iteration
    if (ending && !leads_to_end(from, *ending)) return;
    if (!expand(from, next)) return;
  }
  layer_ = std::move(next);
}

// Returns false on a violation.
bool Search::expand(const Reached& from, std::vector<Reached>& next) {
  const auto [steps, over] = from.state.choices();
  if (over && from.state.goes_plain_way() && !ends_well(from, from.state)) return false;
  for (size_t choice = 0; choice < steps.size(); ++choice) {
    SearchState state = from.state;
    WalkReport report;
    state.take(steps[choice], report);
    ++figures_.steps;
    ++figures_.taken[size_t(steps[choice].kind)];
    figures_.relevant[size_t(Promise::kReadShowsAll)] +=
        state.now().clients().held() > from.state.now().clients().held();
    figures_.relevant[size_t(Promise::kOneConfiguration)] +=
        state.now().operators().compared() > from.state.now().operators().compared();
    if (!report.violation.empty()) {
      violated(from, report);
      violation_.choices.push_back(choice);
      return false;
    }
    const std::optional<uint32_t> slot = visited_.add(state.key(), from.slot, choice);
    if (!slot) continue;
    ++figures_.states;
    next.push_back({std::move(state), *slot});
  }
  return true;
}

// Follows the default schedule from `from` and returns false on a violation. States on the path are
// added to `terminating`, so later paths can stop as soon as they reach one.
bool Search::leads_to_end(const Reached& from, VisitedStates& ending) {
  SearchState state = from.state;
  state.go_plain_way();
  WalkReport report;
  while (ending.add(state.key(), 0, 0)) {
    const std::optional<Step> step = state.plain_step();
    if (!step) return ends_well(from, state);
    state.take(*step, report);
    if (report.violation.empty()) continue;
    violated(from, report);
    violation_.then_plain = true;
    return false;
  }
  return true;
}

// `end` is the terminal state that the default schedule reaches from `from`.
bool Search::ends_well(const Reached& from, const SearchState& end) {
  ++figures_.relevant[size_t(promise_of_ends(end.exploration()))];
  WalkReport report;
  end.check_end(report);
  if (report.violation.empty()) return true;
  violated(from, report);
  violation_.then_plain = true;
  return false;
}

}  // namespace vordb::sim::explore

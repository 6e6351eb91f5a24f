// Tests of the model checker: it finds violations, counts states correctly, and merges two states
// only if they have the same successors.
#include "sim/explore/search.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/explore/counterexample_replay.h"

namespace search_test {

using namespace vordb::sim::explore;

namespace {

// Returns a copy, so that the test can change its bounds.
Exploration exploration(std::string_view name) { return find_by_name(explorations(), name); }

// Runs a search to completion or to the first violation.
struct CompletedSearch {
  std::vector<VisitedStates::Slot> slots, terminating_slots;
  VisitedStates visited, terminating;
  Search search;

  explicit CompletedSearch(const Exploration& exploration)
      : slots(1 << 18),
        terminating_slots(1 << 18),
        visited(slots),
        terminating(terminating_slots),
        search(SearchState(exploration), visited) {
    while (search.frontier_size() > 0 && search.violation().empty())
      search.expand(&terminating, [] { return false; });
  }
};

// An abstract model of a write through n0, independent of the production code. n0 persists the
// write and sends it to the two other owners, which each persist and acknowledge it. The first
// acknowledgement completes the write and the second is ignored.
struct AbstractState {
  int local_phase = 0;  // 0: not submitted, 1: being persisted, 2: persisted and sent
  struct Replica {
    int phase = 0;  // 0: idle, 1: write in flight, 2: being persisted, 3: acknowledgement in flight
    bool holds = false;
    auto operator<=>(const Replica&) const = default;
  };
  Replica replicas[2];
  bool settled = false;
  int losses = 0;
  auto operator<=>(const AbstractState&) const = default;
};

std::vector<AbstractState> successors(const AbstractState& state, int losses) {
  std::vector<AbstractState> next;
  const auto add = [&](auto change) {
    next.push_back(state);
    change(next.back());
  };
  if (state.local_phase == 0) add([](AbstractState& s) { s.local_phase = 1; });
  if (state.local_phase == 1)
    add([](AbstractState& s) { s.local_phase = 2, s.replicas[0].phase = s.replicas[1].phase = 1; });
  for (int i = 0; i < 2; ++i) {
    const int at = state.replicas[i].phase;
    if (at == 1) add([i](AbstractState& s) { s.replicas[i].phase = 2; });
    if (at == 2) add([i](AbstractState& s) { s.replicas[i] = {3, true}; });
    if (at == 3) add([i](AbstractState& s) { s.replicas[i].phase = 0, s.settled = true; });
    if ((at == 1 || at == 3) && state.losses < losses)
      add([i](AbstractState& s) { s.replicas[i].phase = 0, ++s.losses; });
  }
  return next;
}

size_t count_abstract_states(int losses) {
  std::set<AbstractState> seen = {{}};
  std::vector<AbstractState> open = {{}};
  while (!open.empty()) {
    const AbstractState state = open.back();
    open.pop_back();
    for (const AbstractState& next : successors(state, losses)) {
      if (seen.insert(next).second) open.push_back(next);
    }
  }
  return seen.size();
}

// Returns the fingerprints of a state's successors.
std::multiset<std::pair<Step::Kind, uint64_t>> successor_keys(const SearchState& state) {
  std::multiset<std::pair<Step::Kind, uint64_t>> keys;
  for (const Step& step : state.enabled_steps().steps) {
    SearchState next = state;
    PathReport report;
    next.take(step, report);
    keys.emplace(step.kind, next.key());
  }
  return keys;
}

}  // namespace

TEST_CASE("search: the state count of a write matches an independent abstract model") {
  for (const int losses : {0, 1, 2}) {
    CAPTURE(losses);
    Exploration write = exploration("write");
    write.losses = size_t(losses);
    const CompletedSearch searched(write);
    CHECK(searched.search.frontier_size() == 0);
    CHECK(searched.search.stats().states == count_abstract_states(losses));
  }
  CHECK(count_abstract_states(0) == 18);
}

TEST_CASE("search: states with the same fingerprint have the same successors" *
          doctest::test_suite("long")) {
  for (const std::string_view name : {"write-read", "write-crash", "two-writes-read", "grow"}) {
    CAPTURE(std::string(name));
    const Exploration all = exploration(name);
    std::map<uint64_t, SearchState> seen;
    std::vector<SearchState> frontier = {SearchState(all)};
    seen.emplace(frontier[0].key(), frontier[0]);
    size_t revisits = 0;
    while (!frontier.empty() && seen.size() < 3000) {
      std::vector<SearchState> next;
      for (const SearchState& state : frontier) {
        for (const Step& step : state.enabled_steps().steps) {
          SearchState reached = state;
          PathReport report;
          reached.take(step, report);
          const auto [at, inserted] = seen.emplace(reached.key(), reached);
          if (inserted) {
            next.push_back(std::move(reached));
          } else {
            ++revisits;
            REQUIRE(successor_keys(reached) == successor_keys(at->second));
          }
        }
      }
      frontier = std::move(next);
    }
    CHECK(revisits > 100);
  }
}

TEST_CASE("search: a counterexample is minimal and can be replayed") {
  const Exploration canary = exploration("canary");
  const CompletedSearch searched(canary);
  const Counterexample found = searched.search.counterexample();
  CHECK(found.violation == "read is missing previously acknowledged or observed element 'b'");
  CHECK(found.choices.size() == 3);  // write, persist, read
  SearchState state(canary);
  PathReport report;
  for (const size_t choice : found.choices) {
    CHECK(report.violation.empty());
    state.take(state.enabled_steps().steps[choice], report);
  }
  CHECK(report.violation == found.violation);
}

TEST_CASE("search: a path is recorded with its default-schedule suffix and replayed") {
  const Exploration move = exploration("move-write");
  Counterexample path;  // a path without a violation
  path.choices = {0, 0, 0};
  path.ends_with_default_schedule = true;
  const RecordedCounterexample recorded = record_counterexample(move, path);
  CHECK(recorded.timeline.contains("\n   4  switching to the default schedule\n"));
  const auto recording = vordb::sim::read_recording(recorded.bytes);
  REQUIRE(recording.ok());
  const auto decoded = parse_exploration(*recording);
  REQUIRE(decoded.ok());
  REQUIRE(decoded->has_value());
  const vordb::sim::Timeline timeline = build_timeline(*recording, **decoded, {});
  CHECK(timeline.divergence == "");
  CHECK(timeline.is_complete);
  CHECK(timeline.events.size() > 150);
  CHECK(recording->end->events == timeline.events.size());
  // A different bound enables different steps.
  Exploration other = **decoded;
  other.deviations = 0;
  CHECK(build_timeline(*recording, other, {})
            .divergence.starts_with("diverges from the recording at decision 0"));
}

TEST_CASE("search: a full visited table marks the search as incomplete") {
  std::vector<VisitedStates::Slot> slots(16);
  VisitedStates visited(slots);
  const Exploration all = exploration("write-crash");
  Search search(SearchState(all), visited);
  while (search.frontier_size() > 0 && !visited.has_overflowed())
    search.expand(nullptr, [] { return false; });
  CHECK(visited.has_overflowed());
  CHECK(search.stats().states == 16);
}

TEST_CASE(
    "search: every state leads to a terminal state in which all owners hold acknowledged writes") {
  const CompletedSearch searched(exploration("write-crash"));
  CHECK(searched.search.violation() == "");
  CHECK(searched.search.stats().relevant_checks[size_t(CheckedProperty::kConvergence)] > 10);

  // The final check fails if the only disk that held an acknowledged element is lost.
  const Exploration canary = exploration("canary");
  SystemState lost(canary.model);
  PathReport report;
  lost.take({Step::Kind::kWrite, 0}, report);
  lost.take({Step::Kind::kMakeDurable, 0}, report);
  CHECK(lost.clients().acknowledged_writes() == 1);
  while (!lost.cluster().packets().empty()) lost.take({Step::Kind::kLose, 0, 0}, report);
  lost.cluster().destroy(0);
  lost.check_final_state(report);
  CHECK(report.violation == "read is missing previously acknowledged or observed element 'a'");
}

}  // namespace search_test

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

#include "sim/explore/retracing.h"

namespace search_test {

using namespace vordb::sim::explore;

namespace {

// Returns a copy, so that the test can change its bounds.
Exploration exploration(std::string_view name) { return named(explorations(), name); }

// Runs a search to completion or to the first violation.
struct Searched {
  std::vector<VisitedStates::Slot> slots, ending_slots;
  VisitedStates visited, ending;
  Search search;

  explicit Searched(const Exploration& exploration)
      : slots(1 << 18),
        ending_slots(1 << 18),
        visited(slots),
        ending(ending_slots),
        search(SearchState(exploration), visited) {
    while (search.layer_size() > 0 && search.violation().empty())
      search.expand(&ending, [] { return false; });
  }
};

// An abstract model of a write through n0, independent of the production code. n0 persists the
// write and sends it to the two other owners, which each persist and acknowledge it. The first
// acknowledgement completes the write and the second is ignored.
struct ModelState {
  int own = 0;  // 0: not submitted, 1: being persisted, 2: persisted and sent
  struct Other {
    int at = 0;  // 0: idle, 1: write in flight, 2: being persisted, 3: acknowledgement in flight
    bool holds = false;
    auto operator<=>(const Other&) const = default;
  };
  Other others[2];
  bool settled = false;
  int losses = 0;
  auto operator<=>(const ModelState&) const = default;
};

std::vector<ModelState> successors(const ModelState& state, int losses) {
  std::vector<ModelState> next;
  const auto add = [&](auto change) {
    next.push_back(state);
    change(next.back());
  };
  if (state.own == 0) add([](ModelState& s) { s.own = 1; });
  if (state.own == 1) add([](ModelState& s) { s.own = 2, s.others[0].at = s.others[1].at = 1; });
  for (int i = 0; i < 2; ++i) {
    const int at = state.others[i].at;
    if (at == 1) add([i](ModelState& s) { s.others[i].at = 2; });
    if (at == 2) add([i](ModelState& s) { s.others[i] = {3, true}; });
    if (at == 3) add([i](ModelState& s) { s.others[i].at = 0, s.settled = true; });
    if ((at == 1 || at == 3) && state.losses < losses)
      add([i](ModelState& s) { s.others[i].at = 0, ++s.losses; });
  }
  return next;
}

size_t states_of_model(int losses) {
  std::set<ModelState> seen = {{}};
  std::vector<ModelState> open = {{}};
  while (!open.empty()) {
    const ModelState state = open.back();
    open.pop_back();
    for (const ModelState& next : successors(state, losses)) {
      if (seen.insert(next).second) open.push_back(next);
    }
  }
  return seen.size();
}

// Returns the fingerprints of a state's successors.
std::multiset<std::pair<Step::Kind, uint64_t>> futures(const SearchState& state) {
  std::multiset<std::pair<Step::Kind, uint64_t>> keys;
  for (const Step& step : state.choices().steps) {
    SearchState next = state;
    WalkReport report;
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
    const Searched searched(write);
    CHECK(searched.search.layer_size() == 0);
    CHECK(searched.search.figures().states == states_of_model(losses));
  }
  CHECK(states_of_model(0) == 18);
}

TEST_CASE("search: states with the same fingerprint have the same successors") {
  for (const std::string_view name : {"write-read", "write-crash", "two-writes-read", "grow"}) {
    CAPTURE(std::string(name));
    const Exploration all = exploration(name);
    std::map<uint64_t, SearchState> seen;
    std::vector<SearchState> layer = {SearchState(all)};
    seen.emplace(layer[0].key(), layer[0]);
    size_t twins = 0;
    while (!layer.empty() && seen.size() < 3000) {
      std::vector<SearchState> next;
      for (const SearchState& state : layer) {
        for (const Step& step : state.choices().steps) {
          SearchState reached = state;
          WalkReport report;
          reached.take(step, report);
          const auto [at, fresh] = seen.emplace(reached.key(), reached);
          if (fresh) {
            next.push_back(std::move(reached));
          } else {
            ++twins;
            REQUIRE(futures(reached) == futures(at->second));
          }
        }
      }
      layer = std::move(next);
    }
    CHECK(twins > 100);
  }
}

TEST_CASE("search: a counterexample is minimal and can be replayed") {
  const Exploration canary = exploration("canary");
  const Searched searched(canary);
  const Violation found = searched.search.found();
  CHECK(found.what == "read is missing previously acknowledged or observed element 'b'");
  CHECK(found.choices.size() == 3);  // write, persist, read
  SearchState state(canary);
  WalkReport report;
  for (const size_t choice : found.choices) {
    CHECK(report.violation.empty());
    state.take(state.choices().steps[choice], report);
  }
  CHECK(report.violation == found.what);
}

TEST_CASE("search: a path is recorded with its default-schedule suffix and replayed") {
  const Exploration move = exploration("move-write");
  Violation way;  // a path without a violation
  way.choices = {0, 0, 0};
  way.then_plain = true;
  const RecordedWay recorded = record_of(move, way);
  CHECK(recorded.story.find("\n   4  switching to the default schedule\n") != std::string::npos);
  const auto record = vordb::sim::read_record(recorded.bytes);
  REQUIRE(record.ok());
  const auto again = exploration_of(*record);
  REQUIRE(again.ok());
  REQUIRE(again->has_value());
  const vordb::sim::Story story = tell_story(*record, **again, {});
  CHECK(story.parting == "");
  CHECK(story.over);
  CHECK(story.events.size() > 150);
  CHECK(record->end->events == story.events.size());
  // A different bound enables different steps.
  Exploration other = **again;
  other.departures = 0;
  CHECK(tell_story(*record, other, {})
            .parting.starts_with("diverges from the recording at decision 0"));
}

TEST_CASE("search: a full visited table marks the search as incomplete") {
  std::vector<VisitedStates::Slot> slots(16);
  VisitedStates visited(slots);
  const Exploration all = exploration("write-crash");
  Search search(SearchState(all), visited);
  while (search.layer_size() > 0 && !visited.overflowed())
    search.expand(nullptr, [] { return false; });
  CHECK(visited.overflowed());
  CHECK(search.figures().states == 16);
}

TEST_CASE(
    "search: every state leads to a terminal state in which all owners hold acknowledged writes") {
  const Searched searched(exploration("write-crash"));
  CHECK(searched.search.violation() == "");
  CHECK(searched.search.figures().relevant[size_t(Promise::kEnds)] > 10);

  // The final check fails if the only disk that held an acknowledged element is lost.
  const Exploration canary = exploration("canary");
  Situation lost(canary.setup);
  WalkReport report;
  lost.take({Step::Kind::kWrite, 0}, report);
  lost.take({Step::Kind::kDurable, 0}, report);
  CHECK(lost.clients().acknowledged() == 1);
  while (!lost.cluster().letters().empty()) lost.take({Step::Kind::kLose, 0, 0}, report);
  lost.cluster().destroy(0);
  lost.check_end(report);
  CHECK(report.violation == "read is missing previously acknowledged or observed element 'a'");
}

}  // namespace search_test

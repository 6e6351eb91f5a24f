#include "sim/replay/golden.h"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "sim/replay/ddmin.h"
#include "sim/replay/plain_story.h"
#include "sim/replay/shrink_edit.h"
#include "sim/replay/shrink_run.h"
#include "sim/replay/story.h"

namespace vordb::sim {

namespace {

// Bounds a run that diverges from its script.
constexpr uint64_t kEventsMax = 2'000'000;

Attempt run(const Scenario& scenario, uint64_t seed, std::shared_ptr<Script> script) {
  return run_candidate({scenario, seed, std::move(script)}, kEventsMax);
}

// A script makes only a few calls, so the scenario's minimums would mark it UNDER-TESTED.
Scenario without_minimum(const Scenario& scenario) {
  absl::StatusOr<Scenario> out =
      parse_scenario(scenario.text, {{"/minimum", R"({"acknowledged": 0})"}});
  VORDB_ASSERT(out.ok(), "a parsed scenario must parse again");
  return *std::move(out);
}

// Returns the timeline summary of the run, followed by its outcome.
std::string lines_of(const Attempt& attempt) {
  const Story story = tell_story(attempt.record, attempt.scenario);
  std::string text;
  for (const std::string& line : plain_story(story, kGoldenLinesMax).lines)
    absl::StrAppend(&text, line, "\n");
  return absl::StrCat(text, "ends ", to_string(story.outcome), "\n");
}

// Returns the summary without digits, so that times do not affect comparisons.
std::string skeleton_of(const Attempt& attempt) {
  std::string text = lines_of(attempt);
  std::erase_if(text, [](char c) { return '0' <= c && c <= '9'; });
  return text;
}

// The outcome that must be preserved while decisions are removed.
class Essence {
 public:
  explicit Essence(const Attempt& attempt) : property_(property_of(attempt)) {
    if (!property_) skeleton_ = skeleton_of(attempt);
  }
  bool is_in(const Attempt& attempt) const {
    if (property_of(attempt) != property_) return false;
    return property_ || skeleton_of(attempt) == skeleton_;
  }

 private:
  // Returns the first violated property, if any.
  static std::optional<Property> property_of(const Attempt& attempt) {
    const std::vector<Violation>& violations = attempt.result.findings.violations();
    if (violations.empty()) return std::nullopt;
    return violations[0].property;
  }

  std::optional<Property> property_;
  std::string skeleton_;
};

std::map<std::pair<StreamKind, Decision>, std::vector<Place>> by_kind(const Script& script) {
  std::map<std::pair<StreamKind, Decision>, std::vector<Place>> places;
  for (const auto& [stream, drawn] : script.streams) {
    for (size_t at = 0; at < drawn.size(); ++at)
      places[{stream.kind, drawn[at].decision}].push_back({stream, at});
  }
  return places;
}

// Returns a loosely matched copy of `script` without the decisions in `removed`.
std::shared_ptr<Script> without(const Script& script, const std::set<Place>& out) {
  auto rest = std::make_shared<Script>();
  rest->loose = true;
  for (const auto& [stream, drawn] : script.streams) {
    for (size_t at = 0; at < drawn.size(); ++at) {
      if (!out.contains({stream, at})) rest->streams[stream].push_back(drawn[at]);
    }
  }
  return rest;
}

}  // namespace

std::string tell(const Golden& golden) {
  return lines_of(run(golden.scenario, golden.seed, golden.script));
}

absl::StatusOr<Golden> promote(const Record& record, const Scenario& scenario,
                               const std::function<bool()>& go_on) {
  Golden golden;
  golden.scenario = without_minimum(scenario);
  golden.seed = record.run.seed;
  // Loose matching needs the times of the decisions, which a recording does not store.
  const Attempt recorded = run(scenario, golden.seed, record.script);
  if (recorded.record.end != record.end)
    return absl::FailedPreconditionError(
        "the recording is incomplete or does not reproduce with this build");
  const Essence essence(recorded);
  const Script& made = recorded.script();
  std::set<Place> out;
  const auto leave_out = [&](std::span<const Place> places) {
    std::set<Place> more = out;
    more.insert(places.begin(), places.end());
    if (!essence.is_in(run(scenario, golden.seed, without(made, more)))) return false;
    out = std::move(more);
    return true;
  };
  if (!leave_out({}))
    return absl::FailedPreconditionError(
        "the run does not reproduce when its decisions are matched loosely; shrink it first");
  // Most kinds of decision are irrelevant, so try removing whole kinds first.
  std::vector<Place> left;
  for (const auto& [kind, places] : by_kind(made)) {
    if (!go_on() || !leave_out(places)) left.insert(left.end(), places.begin(), places.end());
  }
  DdminList list;
  list.count = [&] { return left.size(); };
  list.go_on = go_on;
  list.leave_out_one = [&](std::span<const Chunk> chunks) {
    const auto [begin, end] = chunks[0];
    if (!leave_out(std::span(left).subspan(begin, end - begin))) return chunks.size();
    left.erase(left.begin() + ptrdiff_t(begin), left.begin() + ptrdiff_t(end));
    return size_t{0};
  };
  ddmin(list);
  if (left.size() > kGoldenDecisionsMax)
    return absl::FailedPreconditionError(
        absl::StrCat(left.size(), " decisions remain, but a golden script allows at most ",
                     kGoldenDecisionsMax, "; shrink the run first or allow more time"));
  golden.script = without(made, out);
  golden.told = tell(golden);
  return golden;
}

}  // namespace vordb::sim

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
  absl::StatusOr<Scenario> parsed =
      parse_scenario(scenario.text, {{"/minimum", R"({"acknowledged": 0})"}});
  VORDB_ASSERT(parsed.ok(), "a parsed scenario must parse again");
  return *std::move(parsed);
}

// Returns the timeline summary of the run, followed by its outcome.
std::string golden_output(const Attempt& attempt) {
  const Timeline timeline = build_timeline(attempt.recording, attempt.scenario);
  std::string text;
  for (const std::string& line : summarize_timeline(timeline, kGoldenLinesMax).lines)
    absl::StrAppend(&text, line, "\n");
  return absl::StrCat(text, "result ", to_string(timeline.outcome), "\n");
}

// Returns the summary without digits, so that times do not affect comparisons.
std::string golden_skeleton(const Attempt& attempt) {
  std::string text = golden_output(attempt);
  std::erase_if(text, [](char c) { return '0' <= c && c <= '9'; });
  return text;
}

// The outcome that must be preserved while decisions are removed.
class PreservedOutcome {
 public:
  explicit PreservedOutcome(const Attempt& attempt) : property_(property_of(attempt)) {
    if (!property_) skeleton_ = golden_skeleton(attempt);
  }
  bool matches(const Attempt& attempt) const {
    if (property_of(attempt) != property_) return false;
    return property_ || golden_skeleton(attempt) == skeleton_;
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

std::map<std::pair<StreamKind, Decision>, std::vector<DecisionRef>> by_kind(const Script& script) {
  std::map<std::pair<StreamKind, Decision>, std::vector<DecisionRef>> refs;
  for (const auto& [stream, drawn] : script.streams) {
    for (size_t pos = 0; pos < drawn.size(); ++pos)
      refs[{stream.kind, drawn[pos].decision}].push_back({stream, pos});
  }
  return refs;
}

// Returns a loosely matched copy of `script` without the decisions in `removed`.
std::shared_ptr<Script> without(const Script& script, const std::set<DecisionRef>& removed) {
  auto rest = std::make_shared<Script>();
  rest->loose = true;
  for (const auto& [stream, drawn] : script.streams) {
    for (size_t pos = 0; pos < drawn.size(); ++pos) {
      if (!removed.contains({stream, pos})) rest->streams[stream].push_back(drawn[pos]);
    }
  }
  return rest;
}

}  // namespace

std::string run_golden(const Golden& golden) {
  return golden_output(run(golden.scenario, golden.seed, golden.script));
}

absl::StatusOr<Golden> promote(const Recording& recording, const Scenario& scenario,
                               const std::function<bool()>& has_time) {
  Golden golden;
  golden.scenario = without_minimum(scenario);
  golden.seed = recording.run.seed;
  // Loose matching needs the times of the decisions, which a recording does not store.
  const Attempt recorded = run(scenario, golden.seed, recording.script);
  if (recorded.recording.end != recording.end)
    return absl::FailedPreconditionError(
        "the recording is incomplete or does not reproduce with this build");
  const PreservedOutcome outcome(recorded);
  const Script& script = recorded.script();
  std::set<DecisionRef> removed;
  const auto try_remove = [&](std::span<const DecisionRef> refs) {
    std::set<DecisionRef> candidate = removed;
    candidate.insert(refs.begin(), refs.end());
    if (!outcome.matches(run(scenario, golden.seed, without(script, candidate)))) return false;
    removed = std::move(candidate);
    return true;
  };
  if (!try_remove({}))
    return absl::FailedPreconditionError(
        "the run does not reproduce when its decisions are matched loosely; shrink it first");
  // Most kinds of decision are irrelevant, so try removing whole kinds first.
  std::vector<DecisionRef> remaining;
  for (const auto& [kind, refs] : by_kind(script)) {
    if (!has_time() || !try_remove(refs))
      remaining.insert(remaining.end(), refs.begin(), refs.end());
  }
  DdminList list;
  list.count = [&] { return remaining.size(); };
  list.has_time = has_time;
  list.remove_one = [&](std::span<const Chunk> chunks) {
    const auto [begin, end] = chunks[0];
    if (!try_remove(std::span(remaining).subspan(begin, end - begin))) return chunks.size();
    remaining.erase(remaining.begin() + ptrdiff_t(begin), remaining.begin() + ptrdiff_t(end));
    return size_t{0};
  };
  ddmin(list);
  if (remaining.size() > kGoldenDecisionsMax)
    return absl::FailedPreconditionError(
        absl::StrCat(remaining.size(), " decisions remain, but a golden script allows at most ",
                     kGoldenDecisionsMax, "; shrink the run first or allow more time"));
  golden.script = without(script, removed);
  golden.expected = run_golden(golden);
  return golden;
}

}  // namespace vordb::sim

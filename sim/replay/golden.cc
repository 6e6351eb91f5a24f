#include "sim/replay/golden.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "core/base/assert.h"
#include "sim/random/fault_kinds.h"
#include "sim/random/fault_point_injector.h"
#include "sim/replay/ddmin.h"
#include "sim/replay/shrink_edit.h"
#include "sim/replay/shrink_run.h"
#include "sim/replay/timeline.h"
#include "sim/replay/timeline_summary.h"

namespace vordb::sim {

namespace {

// Bounds a run that diverges from its script.
constexpr uint64_t kMaxEvents = 2'000'000;

CandidateRun run(const Scenario& scenario, uint64_t seed, std::shared_ptr<Script> script) {
  return run_candidate({scenario, seed, std::move(script)}, kMaxEvents);
}

// A script makes only a few calls, so the scenario's minimums would mark it UNDER-TESTED.
Scenario without_minimum(const Scenario& scenario) {
  absl::StatusOr<Scenario> parsed =
      parse_scenario(scenario.text, {{"/minimum", R"({"acknowledged": 0})"}});
  VORDB_ASSERT(parsed.ok(), "a parsed scenario must parse again");
  return *std::move(parsed);
}

// Returns the timeline summary of the run, followed by its outcome.
std::string golden_output(const CandidateRun& attempt) {
  const Timeline timeline = build_timeline(attempt.recording, attempt.scenario);
  std::string text;
  for (const std::string& line : summarize_timeline(timeline, kMaxGoldenLines).lines)
    absl::StrAppend(&text, line, "\n");
  return absl::StrCat(text, "result ", to_string(timeline.outcome), "\n");
}

// Returns the summary without digits, so that times do not affect comparisons.
std::string golden_skeleton(const CandidateRun& attempt) {
  std::string text = golden_output(attempt);
  std::erase_if(text, [](char c) { return '0' <= c && c <= '9'; });
  return text;
}

// The outcome that must be preserved while decisions are removed.
class PreservedOutcome {
 public:
  explicit PreservedOutcome(const CandidateRun& attempt) : property_(property_of(attempt)) {
    if (!property_) skeleton_ = golden_skeleton(attempt);
  }
  bool matches(const CandidateRun& attempt) const {
    if (property_of(attempt) != property_) return false;
    return property_ || golden_skeleton(attempt) == skeleton_;
  }

 private:
  // Returns the first violated property, if any.
  static std::optional<Property> property_of(const CandidateRun& attempt) {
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
  rest->is_approximate = true;
  for (const auto& [stream, drawn] : script.streams) {
    for (size_t pos = 0; pos < drawn.size(); ++pos) {
      if (!removed.contains({stream, pos})) rest->streams[stream].push_back(drawn[pos]);
    }
  }
  return rest;
}

}  // namespace

std::string run_golden(const GoldenScript& golden) {
  return golden_output(run(golden.scenario, golden.seed, golden.script));
}

absl::StatusOr<GoldenScript> promote(const Recording& recording, const Scenario& scenario,
                                     const std::function<bool()>& has_time) {
  GoldenScript golden;
  golden.scenario = without_minimum(scenario);
  golden.seed = recording.run.seed;
  // Loose matching needs the times of the decisions, which a recording does not store.
  const CandidateRun recorded = run(scenario, golden.seed, recording.script);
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
  if (remaining.size() > kMaxGoldenDecisions)
    return absl::FailedPreconditionError(
        absl::StrCat(remaining.size(), " decisions remain, but a golden script allows at most ",
                     kMaxGoldenDecisions, "; shrink the run first or allow more time"));
  golden.script = without(script, removed);
  golden.expected_output = run_golden(golden);
  return golden;
}

namespace {

using OrderedJson = nlohmann::ordered_json;

constexpr const char* kFirstLine = "VorDB golden script 1";

// Writes one JSON member per line, which keeps diffs readable.
std::string scenario_lines(const std::string& text) {
  const OrderedJson json = OrderedJson::parse(text);
  std::string lines;
  for (const auto& [name, value] : json.items())
    absl::StrAppend(&lines, lines.empty() ? "  {" : ",\n   ", OrderedJson(name).dump(), ": ",
                    value.dump());
  return lines + "}\n";
}

// Prepends `prefix` to each line and adds a final newline if it is missing.
std::string prefix_lines(const std::string& prefix, const std::string& lines) {
  std::string text;
  for (size_t pos = 0; pos < lines.size();) {
    const size_t end = std::min(lines.find('\n', pos), lines.size());
    absl::StrAppend(&text, prefix, lines.substr(pos, end - pos), "\n");
    pos = end + 1;
  }
  return text;
}

std::vector<Draw> in_draw_order(const Script& script) {
  std::vector<Draw> all;
  for (const auto& [stream, drawn] : script.streams)
    all.insert(all.end(), drawn.begin(), drawn.end());
  std::sort(all.begin(), all.end(),
            [](const Draw& a, const Draw& b) { return a.number < b.number; });
  return all;
}

std::optional<FaultKind> fault_kind_of(std::string_view name) {
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (name == to_string(FaultKind(kind))) return FaultKind(kind);
  }
  return std::nullopt;
}

// Parses a line such as "1000000 client 5: key 4 of 6": a time in microseconds, followed by the
// output of text_of().
bool parse_decision(const std::string& line, Draw& out) {
  const std::vector<std::string> words = absl::StrSplit(line, ' ');
  if (words.size() != 5 && words.size() != 7) return false;
  if (!absl::SimpleAtoi(words[0], &out.time_us)) return false;
  const auto kind = parse_stream_kind_name(words[1]);
  const auto decision = parse_decision_name(words[3]);
  if (!kind || !decision || !words[2].ends_with(':')) return false;
  const std::string index = words[2].substr(0, words[2].size() - 1);
  out.decision = *decision;
  out.stream.kind = *kind;
  if (const auto point = find_fault_point(index); point && *kind == StreamKind::kFaultPoint) {
    out.stream.index = uint32_t(*point);
  } else if (const auto fault = fault_kind_of(index)) {
    out.stream.index = uint32_t(*fault);
  } else if (!absl::SimpleAtoi(index, &out.stream.index)) {
    return false;
  }
  if (words.size() == 7)
    return words[5] == "of" && absl::SimpleAtoi(words[4], &out.value) &&
           absl::SimpleAtoi(words[6], &out.bound) && out.value < out.bound;
  if (words[4] == "yes" || words[4] == "no") {
    out.bound = 2;
    out.value = words[4] == "yes";
    return true;
  }
  return absl::SimpleAtoi(words[4], &out.value);
}

// Reads a golden script line by line. Each section starts with a line that contains its name.
class GoldenReader {
 public:
  explicit GoldenReader(const std::string& text) : lines_(absl::StrSplit(text, '\n')) {
    if (!lines_.empty() && lines_.back().empty()) lines_.pop_back();
  }

  bool is_at(std::string_view name) const { return pos_ < lines_.size() && lines_[pos_] == name; }
  bool consume(std::string_view name) {
    if (!is_at(name)) return false;
    ++pos_;
    return true;
  }
  // Consumes the next line and returns it without `prefix`, or returns nullopt if it lacks the
  // prefix.
  std::optional<std::string> consume_prefixed(std::string_view prefix) {
    if (pos_ == lines_.size() || !lines_[pos_].starts_with(prefix)) return std::nullopt;
    return lines_[pos_++].substr(prefix.size());
  }
  bool at_end() const { return pos_ == lines_.size(); }

  // Returns an error for the next line or, if `last` is set, for the last consumed line.
  absl::Status error(const std::string& message, bool last = false) const {
    return absl::InvalidArgumentError(absl::StrCat("line ", pos_ + (last ? 0 : 1), ": ", message));
  }

 private:
  std::vector<std::string> lines_;
  size_t pos_ = 0;
};

}  // namespace

std::string write_golden(const GoldenScript& golden) {
  std::string text = absl::StrCat(kFirstLine, "\n");
  absl::StrAppend(&text, prefix_lines("# ", golden.description));
  absl::StrAppend(&text, "scenario\n", scenario_lines(golden.scenario.text), "seed ", golden.seed,
                  "\ndecisions\n");
  for (const Draw& drawn : in_draw_order(*golden.script))
    absl::StrAppend(&text, "  ", drawn.time_us, " ", text_of(drawn), "\n");
  absl::StrAppend(&text, "timeline\n", prefix_lines("  ", golden.expected_output));
  return text;
}

absl::StatusOr<GoldenScript> read_golden(std::string_view text) {
  GoldenReader reader{std::string(text)};
  GoldenScript golden;
  golden.script->is_approximate = true;
  if (!reader.consume(kFirstLine))
    return reader.error(absl::StrCat("expected \"", kFirstLine, "\""));
  while (const auto line = reader.consume_prefixed("# "))
    absl::StrAppend(&golden.description, *line, "\n");
  if (!reader.consume("scenario")) return reader.error("expected \"scenario\"");
  std::string json;
  while (const auto line = reader.consume_prefixed("  ")) absl::StrAppend(&json, *line, "\n");
  absl::StatusOr<Scenario> scenario = parse_scenario(json);
  if (!scenario.ok())
    return reader.error(absl::StrCat("invalid scenario: ", scenario.status().message()), true);
  golden.scenario = *std::move(scenario);
  const auto seed = reader.consume_prefixed("seed ");
  if (!seed || !absl::SimpleAtoi(*seed, &golden.seed))
    return reader.error("expected \"seed\" and a number", seed.has_value());
  if (!reader.consume("decisions")) return reader.error("expected \"decisions\"");
  uint64_t number = 0;
  while (const auto line = reader.consume_prefixed("  ")) {
    Draw drawn;
    if (!parse_decision(*line, drawn))
      return reader.error(
          "invalid decision: expected a time in us, a stream, a name and a value, as in \"1000000 "
          "client 5: key 4 of 6\"",
          true);
    drawn.number = number++;
    golden.script->streams[drawn.stream].push_back(drawn);
  }
  if (!reader.consume("timeline")) return reader.error("expected a decision or \"timeline\"");
  while (const auto line = reader.consume_prefixed("  "))
    absl::StrAppend(&golden.expected_output, *line, "\n");
  if (!reader.at_end()) return reader.error("expected a line of output, indented by two spaces");
  return golden;
}

}  // namespace vordb::sim

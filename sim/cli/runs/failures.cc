#include "sim/cli/runs/failures.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "sim/checkers/property_description.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/runs/run_report.h"
#include "sim/random/printable.h"
#include "sim/replay/provenance.h"
#include "sim/replay/signature.h"

namespace vordb::sim::cli {

namespace {

constexpr size_t kMaxObserved = 300;

std::string expected_behavior(const std::string& property) {
  if (const auto named = find_property(property)) return describe_property(*named);
  if (property == kRunTimeout) return "Every run finishes within its time limit.";
  return "A node never fails an assertion or crashes on its own.";
}

Failure failure_of_seed(const SwarmResult::SeedResult& seed) {
  Failure failure;
  failure.signature = seed.signature;
  failure.property = seed.property;
  failure.expected = expected_behavior(seed.property);
  failure.observed = seed.observed;
  failure.count = 1;
  failure.seed = seed.seed;
  failure.events = seed.events;
  failure.aborted = seed.hash.empty();
  return failure;
}

}  // namespace

std::vector<Failure> group_failures(const SwarmResult& swarm) {
  std::map<std::string, Failure> by_signature;
  for (const SwarmResult::SeedResult& seed : swarm.seeds) {
    if (seed.outcome != RunOutcome::kViolation) continue;
    Failure current = failure_of_seed(seed);
    const auto [it, is_new] = by_signature.emplace(seed.signature, current);
    if (is_new) continue;
    current.count = it->second.count + 1;
    const bool shorter =
        std::tie(current.events, current.seed) < std::tie(it->second.events, it->second.seed);
    if (shorter)
      it->second = std::move(current);
    else
      it->second.count = current.count;
  }
  std::vector<Failure> failures;
  failures.reserve(by_signature.size());
  for (auto& [signature, failure] : by_signature) failures.push_back(std::move(failure));
  std::stable_sort(failures.begin(), failures.end(),
                   [](const Failure& a, const Failure& b) { return a.count > b.count; });
  return failures;
}

Failure make_failure(const RunResult& result) {
  const Violation& first = result.findings.violations()[0];
  Failure failure;
  failure.property = to_string(first.property);
  failure.expected = describe_property(first.property);
  failure.observed = first.text;
  failure.signature = violation_signature(first.property, first.text);
  failure.seed = result.seed;
  failure.events = result.events;
  return failure;
}

std::string format_failure(const Failure& failure, uint64_t runs,
                           const std::string& replay_command) {
  std::string text = "\nFAILURE " + failure.property;
  if (runs > 0) {
    absl::StrAppend(&text, " in ", failure.count, " of ", runs, " runs");
    if (failure.count > 1) absl::StrAppend(&text, "; the shortest is seed ", failure.seed);
    if (failure.count == 1) absl::StrAppend(&text, ": seed ", failure.seed);
    if (failure.events > 0) absl::StrAppend(&text, ", ", failure.events, " events");
  }
  absl::StrAppend(&text, "\n  expected:  ", failure.expected,
                  "\n  observed:  ", printable(failure.observed, kMaxObserved), "\n");
  if (!failure.timeline.empty()) {
    text += "  timeline:\n";
    for (const absl::string_view line : absl::StrSplit(failure.timeline, '\n', absl::SkipEmpty()))
      absl::StrAppend(&text, "    ", line, "\n");
  }
  absl::StrAppend(&text, "  replay:    ", replay_command, "\n");
  const std::string& saved =
      failure.shrunk_recording.empty() ? failure.recording : failure.shrunk_recording;
  if (!saved.empty())
    absl::StrAppend(&text, "             vordb-sim replay ", shell_quote(saved), " --verbose\n");
  absl::StrAppend(&text, "  version:   ", provenance().version,
                  "\n  signature: ", failure.signature, "\n");
  return text;
}

}  // namespace vordb::sim::cli

#include "sim/cli/runs/shrinking.h"

#include <chrono>
#include <utility>

#include "sim/cli/common/subprocess.h"
#include "sim/cli/common/write_file.h"
#include "sim/replay/replay.h"

namespace vordb::sim::cli {

ShrinkResult shrink_with_budget(CandidateRun original, ShrinkBudget budget,
                                const ShrinkProgress& on_progress) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(budget.seconds);
  const Property property = original.result.findings.violations()[0].property;
  ShrinkOptions options;
  options.has_failure = [property](const RunResult& result) {
    return !result.findings.has_no_violations() &&
           result.findings.violations()[0].property == property;
  };
  options.has_time = [end] { return std::chrono::steady_clock::now() < end; };
  options.start_isolated = async_predicate;
  options.parallelism = budget.jobs;
  if (on_progress) options.progress = on_progress;
  return sim::shrink(std::move(original), options);
}

std::string write_shrunk_recording(const ShrinkResult& result, const std::string& path) {
  const std::string bytes = write_recording(result.attempt.recording);
  const absl::StatusOr<Recording> recording = read_recording(bytes);
  if (!recording.ok()) return std::string(recording.status().message());
  Replay replay(*recording, result.attempt.scenario);
  while (replay.advance()) {
  }
  replay.result();
  if (const auto verdict = replay.verdict(); !verdict.is_match)
    return "the shrunk run does not reproduce: " + verdict.text;
  return write_file_atomically(path, bytes);
}

}  // namespace vordb::sim::cli

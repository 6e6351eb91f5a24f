#include "server/sim/runs/shrinking.h"

#include <chrono>
#include <utility>

#include "server/sim/common/subprocess.h"
#include "server/sim/common/write_file.h"
#include "sim/replay/replay.h"

namespace vordb::server {

sim::ShrinkResult shrink_with_budget(sim::CandidateRun original, ShrinkBudget budget,
                                     const ShrinkProgress& on_progress) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(budget.seconds);
  const sim::Property property = original.result.findings.violations()[0].property;
  sim::ShrinkOptions options;
  options.has_failure = [property](const sim::RunResult& result) {
    return !result.findings.has_no_violations() &&
           result.findings.violations()[0].property == property;
  };
  options.has_time = [end] { return std::chrono::steady_clock::now() < end; };
  options.start_isolated = async_predicate;
  options.parallelism = budget.jobs;
  if (on_progress) options.progress = on_progress;
  return sim::shrink(std::move(original), options);
}

std::string write_shrunk_recording(const sim::ShrinkResult& result, const std::string& path) {
  const std::string bytes = write_recording(result.attempt.recording);
  const absl::StatusOr<sim::Recording> recording = sim::read_recording(bytes);
  if (!recording.ok()) return std::string(recording.status().message());
  sim::Replay replay(*recording, result.attempt.scenario);
  while (replay.advance()) {
  }
  replay.result();
  if (const auto verdict = replay.verdict(); !verdict.is_match)
    return "the shrunk run does not reproduce: " + verdict.text;
  return write_file_atomically(path, bytes);
}

}  // namespace vordb::server

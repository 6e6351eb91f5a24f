// `vordb-sim shrink`: minimizes the recording of a failed run while preserving the violation.

#include <cmath>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/progress.h"
#include "sim/cli/common/recording_file.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/runs/shrinking.h"
#include "sim/cli/runs/timeline_text.h"
#include "sim/replay/replay.h"
#include "sim/replay/shrink.h"

namespace vordb::sim::cli {

namespace {

struct ShrinkArguments {
  std::string recording;
  std::string out;  // path of the shrunk recording
  std::string seconds = "60";
  std::string jobs = "2";
  bool json = false;
};

struct ShrinkJob {
  const ShrinkArguments& arguments;
  ShrinkBudget budget;
  const RecordingFile& file;
};

// One measure of the run's size, before and after shrinking.
struct SizeRow {
  const char* name;
  uint64_t before;
  uint64_t after;
};

std::vector<SizeRow> size_rows(const ShrinkSize& before, const ShrinkSize& after) {
  return {{"events", before.events, after.events},
          {"decisions", before.decisions, after.decisions},
          {"faults", before.faults, after.faults},
          {"calls", before.operations + before.redis_calls, after.operations + after.redis_calls},
          {"nodes", before.machines, after.machines},
          {"clients", before.clients, after.clients}};
}

std::string report_of(const ShrinkJob& job, const ShrinkSize& before, const ShrinkResult& shrunk,
                      double seconds) {
  const TimelineText timeline = timeline_text(shrunk.attempt.recording, shrunk.attempt.scenario);
  const Violation& violation = shrunk.attempt.result.findings.violations()[0];
  const std::string command = absl::StrCat("vordb-sim replay ", job.arguments.out, " --verbose");
  const std::vector<SizeRow> rows = size_rows(before, measure_size(shrunk.attempt));
  if (job.arguments.json) {
    nlohmann::json json = {{"scenario", shrunk.attempt.scenario.name},
                           {"seed", shrunk.attempt.recording.run.seed},
                           {"property", to_string(violation.property)},
                           {"violation", violation.text},
                           {"minimal", shrunk.is_minimal},
                           {"runs", shrunk.runs},
                           {"seconds", seconds},
                           {"hash", shrunk.attempt.result.hash.hex()},
                           {"recording", job.arguments.out},
                           {"load_events", timeline.load_events},
                           {"timeline", timeline.summary.lines},
                           {"timeline_lines", timeline.line_count()},
                           {"replay", command}};
    for (const SizeRow& row : rows) json[row.name] = {{"before", row.before}, {"after", row.after}};
    return json.dump() + "\n";
  }
  std::string text =
      absl::StrCat(shrunk.attempt.scenario.name, " seed ", shrunk.attempt.recording.run.seed, ": ",
                   to_string(violation.property), ": ", violation.text, "\n");
  if (const uint64_t seed = job.file.recording.run.seed; seed != shrunk.attempt.recording.run.seed)
    absl::StrAppend(&text, "this seed replaces seed ", seed,
                    ", and fails in the same way in a smaller scenario\n");
  for (const SizeRow& row : rows) {
    std::string name = row.name;
    name.resize(10, ' ');
    absl::StrAppend(&text, name, " ", row.before, " -> ", row.after, "\n");
  }
  absl::StrAppend(
      &text, shrunk.runs, " runs in ", std::llround(seconds), " s; ",
      shrunk.is_minimal ? "minimal: no single fault or call can be removed"
                        : "not minimal: reached the time limit (--seconds)",
      shrunk.attempt.scenario.timeline.empty() ? "\n" : "; scripted steps are never removed\n",
      timeline.text(job.arguments.out), command, "\n");
  return text;
}

// Returns the reason why the recording cannot be shrunk, or an empty string if it can.
std::string check_shrinkable(const ShrinkJob& job, const CandidateRun& first) {
  const Recording& recording = job.file.recording;
  if (first.recording.end != recording.end) {
    Replay replay(recording, job.file.scenario);
    while (replay.advance()) {
    }
    replay.result();
    return "the recording does not reproduce with this build: " + replay.verdict().text;
  }
  if (first.result.outcome == RunOutcome::kViolation) return "";
  return absl::StrCat("the run ends with ", to_string(first.result.outcome),
                      "; only a run with a violation can be shrunk");
}

int run_job(const ShrinkJob& job) {
  const Stopwatch stopwatch;
  const Recording& recording = job.file.recording;
  CandidateRun first =
      run_candidate({job.file.scenario, recording.run.seed, recording.script}, UINT64_MAX);
  if (const std::string error = check_shrinkable(job, first); !error.empty())
    return usage_error(job.arguments.recording + ": " + error);
  const ShrinkSize before = measure_size(first);
  ProgressPrinter progress(true);
  const ShrinkResult shrunk = shrink_with_budget(
      std::move(first), job.budget, [&](const char* stage, const ShrinkSize& size, uint64_t runs) {
        progress.show(absl::StrCat(stage, ": ", size.events, " events, ", size.faults, " faults, ",
                                   size.operations, " calls, ", runs, " runs, ",
                                   int(stopwatch.seconds()), " s"));
      });
  progress.clear();
  const double seconds = stopwatch.seconds();
  if (const std::string error = write_shrunk_recording(shrunk, job.arguments.out); !error.empty())
    return not_run_error(error);
  return print(report_of(job, before, shrunk, seconds), kExitPass);
}

int shrink(const ShrinkArguments& arguments) {
  ShrinkBudget budget;
  if (!parse_option("--seconds", arguments.seconds, 1, kMaxSeconds, budget.seconds) ||
      !parse_option("--jobs", arguments.jobs, 1, kMaxJobs, budget.jobs))
    return kExitUsage;
  const std::string path_error = check_output_paths({arguments.recording}, {arguments.out});
  if (!path_error.empty()) return usage_error(path_error);
  const absl::StatusOr<RecordingFile> file =
      load_simulation_recording(arguments.recording, "shrink");
  if (!file.ok()) return usage_error(std::string(file.status().message()));
  if (!file->recording.end)
    return usage_error(
        arguments.recording +
        ": the recording is incomplete because its process crashed or was killed; only a "
        "run that ends with a violation can be shrunk");
  ShrinkJob job{arguments, budget, *file};
  return run_job(job);
}

}  // namespace

void add_shrink(CommandLine& line) {
  const auto arguments = std::make_shared<ShrinkArguments>();
  Subcommand command = line.add("shrink", "Minimize the recording of a failed run", [arguments] {
    return run_in_subprocess(arguments->recording, [&] { return shrink(*arguments); });
  });
  command.required("recording", arguments->recording, "Recording from `run --record`");
  command.required("-o,--out", arguments->out, "Write the shrunk recording to this file");
  command.option("--seconds", arguments->seconds,
                 "Stop after this many seconds with the smallest run so far (default: 60)");
  command.option("--jobs", arguments->jobs, "Run this many processes in parallel (default: 2)");
  command.flag("--json", arguments->json, "Print the result as JSON");
}

}  // namespace vordb::sim::cli

// `vordb-sim blame`: estimates the probability of a recorded failure at points along the run, and
// reports the decisions at which it jumps (sim/replay/blame.h).

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/event_text.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/progress.h"
#include "sim/cli/common/recording_file.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/common/subprocess.h"
#include "sim/cli/common/write_file.h"
#include "sim/replay/blame.h"
#include "sim/replay/debugger.h"
#include "sim/report/page.h"
#include "sim/report/page_data.h"

namespace vordb::sim::cli {

namespace {

using nlohmann::json;

constexpr uint64_t kMaxForks = 10'000;
constexpr uint32_t kBarWidth = 40;  // characters of the bar if all forks fail

struct BlameArguments {
  std::string recording;
  std::string out;  // path of the HTML report; empty: none
  std::string forks = "40";
  std::string seconds = "60";
  std::string jobs = "2";
  bool json = false;
};

struct BlameJob {
  const BlameArguments& arguments;
  const RecordingFile& file;
  uint64_t forks = 0;
  uint64_t seconds = 0;
  uint64_t jobs = 0;
};

// Formats the curve as a bar chart with one row per sample point. "<" marks the end of a jump.
std::string format_curve(const BlameResult& blame) {
  std::string text =
      absl::StrFormat("%10s %9s %12s  %s\n", "decision", "event", "time us", "failed forks");
  for (const BlamePoint& point : blame.curve) {
    const bool is_jump = std::any_of(blame.jumps.begin(), blame.jumps.end(),
                                     [&](const BlameJump& jump) { return jump.after == point; });
    absl::StrAppendFormat(&text, "%10u %9u %12u  %3u%% |%s%s\n", point.prefix_length, point.event,
                          point.time_us, 100 * point.failed_forks / blame.forks,
                          std::string(kBarWidth * point.failed_forks / blame.forks, '#'),
                          is_jump ? " <" : "");
  }
  return text;
}

std::string format_jump(const BlameResult& blame, const BlameJump& jump, const Debugger& debugger) {
  const std::string text = absl::StrCat("\n", describe_jump(blame, jump), "\n");
  if (!jump.is_exact()) return text + "increase --seconds to narrow this range to one decision\n";
  const uint64_t event = jump.last_decision.event;
  return event == 0 || event > debugger.event_count()
             ? text
             : text + format_event_details(debugger.event_details({event})[0]);
}

json point_json(const BlamePoint& point) {
  return {{"decisions", point.prefix_length},
          {"event", point.event},
          {"time_us", point.time_us},
          {"failed", point.failed_forks}};
}

std::string blame_json(const BlameJob& job, const BlameResult& blame) {
  json out = {{"scenario", job.file.scenario.name},
              {"seed", job.file.recording.run.seed},
              {"property", to_string(blame.property)},
              {"forks", blame.forks},
              {"decisions", blame.decisions},
              {"finished", blame.is_complete},
              {"curve", json::array()},
              {"jumps", json::array()}};
  for (const BlamePoint& point : blame.curve) out["curve"].push_back(point_json(point));
  for (const BlameJump& jump : blame.jumps)
    out["jumps"].push_back({{"before", point_json(jump.before)},
                            {"after", point_json(jump.after)},
                            {"exact", jump.is_exact()},
                            {"decision", jump.last_decision.number},
                            {"event", jump.last_decision.event},
                            {"stream", text_of(jump.last_decision.stream)},
                            {"name", to_string(jump.last_decision.decision)},
                            {"value", jump.last_decision.value},
                            {"bound", jump.last_decision.bound}});
  return out.dump() + "\n";
}

std::string report_of(const BlameJob& job, const BlameResult& blame, double seconds) {
  std::string text = absl::StrCat(job.file.scenario.name, " seed ", job.file.recording.run.seed,
                                  ": ", to_string(blame.property), ": ", blame.forks,
                                  " forks at each of ", blame.curve.size(), " sample points, ",
                                  int(seconds), " s\n\n", format_curve(blame));
  Debugger debugger(job.file.recording, job.file.scenario);
  if (!blame.jumps.empty()) debugger.go_to_end();
  for (const BlameJump& jump : blame.jumps)
    absl::StrAppend(&text, format_jump(blame, jump, debugger));
  if (!blame.jumps.empty()) return text;
  if (!blame.is_complete)
    return text + "\nno cause found in time: increase --seconds, or reduce --forks\n";
  return text +
         "\nno single cause found: no decision raises the failure probability by 1/8 or more\n";
}

int write_page(const BlameJob& job, const BlameResult& blame) {
  const std::string& out = job.arguments.out;
  if (out.empty()) return kExitPass;
  const Timeline timeline = build_timeline(job.file.recording, job.file.scenario, page_bounds({}));
  const auto data = page_data({{timeline, job.arguments.recording, &blame}});
  if (!data.ok()) return usage_error(std::string(data.status().message()));
  const std::string error = write_file_atomically(out, render_page(*data), kPrivateFileMode);
  return error.empty() ? kExitPass : not_run_error(error);
}

int run_job(const BlameJob& job) {
  const Stopwatch stopwatch;
  ProgressPrinter progress(true);
  BlameOptions options;
  options.forks = uint32_t(job.forks);
  options.has_time = [&] { return stopwatch.seconds() < double(job.seconds); };
  options.run_isolated = [&](uint32_t count, const std::function<bool(uint32_t)>& body) {
    return count_in_subprocess(count, uint32_t(job.jobs), body);
  };
  options.progress = [&](uint64_t points) {
    progress.show(absl::StrCat(points, " sample points, ", int(stopwatch.seconds()), " s"));
  };
  const absl::StatusOr<BlameResult> blame =
      sim::blame(job.file.recording, job.file.scenario, options);
  progress.clear();
  if (!blame.ok())
    return usage_error(absl::StrCat(job.arguments.recording, ": ", blame.status().message()));
  if (const int code = write_page(job, *blame); code != kExitPass) return code;
  return print(
      job.arguments.json ? blame_json(job, *blame) : report_of(job, *blame, stopwatch.seconds()),
      kExitPass);
}

int blame(const BlameArguments& arguments) {
  const std::string path_error = check_output_paths({arguments.recording}, {arguments.out});
  if (!path_error.empty()) return usage_error(path_error);
  const absl::StatusOr<RecordingFile> file =
      load_simulation_recording(arguments.recording, "blame");
  if (!file.ok()) return usage_error(std::string(file.status().message()));
  const std::optional<RecordedEnd>& end = file->recording.end;
  if (!arguments.out.empty() && end && end->events > kMaxPageEvents)
    return usage_error(absl::StrCat(arguments.recording, " has ", end->events,
                                    " events, but a report is limited to ", kMaxPageEvents,
                                    "; omit -o, or reduce the run with `vordb-sim shrink`"));
  BlameJob job{arguments, *file};
  if (!parse_option("--forks", arguments.forks, 1, kMaxForks, job.forks) ||
      !parse_option("--seconds", arguments.seconds, 1, kMaxSeconds, job.seconds) ||
      !parse_option("--jobs", arguments.jobs, 1, kMaxJobs, job.jobs))
    return kExitUsage;
  return run_job(job);
}

}  // namespace

void add_blame(CommandLine& line) {
  const auto arguments = std::make_shared<BlameArguments>();
  Subcommand command =
      line.add("blame", "Find the random decisions that caused a recorded failure", [arguments] {
        return run_in_subprocess(arguments->recording, [&] { return blame(*arguments); });
      });
  command.required("recording", arguments->recording, "Recording from `run --record` or `shrink`");
  command.option("-o,--out", arguments->out,
                 "Write an HTML report to this file, in addition to the normal output");
  command.option("--forks", arguments->forks,
                 "Run this many random continuations from each sample point (default: 40)");
  command.option("--seconds", arguments->seconds,
                 "Stop after this many seconds and report the result so far (default: 60)");
  command.option("--jobs", arguments->jobs, "Run this many processes in parallel (default: 2)");
  command.flag("--json", arguments->json, "Print the result as JSON");
}

}  // namespace vordb::sim::cli

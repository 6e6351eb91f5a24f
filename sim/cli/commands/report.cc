// `vordb-sim report`: renders a recorded run as a space-time diagram, in HTML or as a text grid. If
// the run diverges from the recording, the report shows the run as this build executes it, with a
// warning on standard error and in the HTML page.

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/flight_files.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/recording_file.h"
#include "sim/cli/common/write_file.h"
#include "sim/cli/runs/run_report.h"
#include "sim/replay/replay.h"
#include "sim/report/page.h"
#include "sim/report/page_data.h"
#include "sim/report/text_grid.h"

namespace vordb::sim::cli {

namespace {

struct ReportArguments {
  std::vector<std::string> recordings;  // one file, or directories
  std::string with;                     // a second recording to compare with; empty: none
  std::string out;                      // path of the HTML report
  EventArguments events;
  FlightSelection selection;
  bool text = false;  // print a text grid instead of writing HTML
  bool json = false;  // print a JSON summary of the HTML report
};

struct ReportJob {
  const ReportArguments& arguments;
  TimelineBounds bounds;
  std::vector<RecordingFile> files;  // two with --with, otherwise one
};

Timeline load_timeline(const std::string& name, const RecordingFile& file,
                       const TimelineBounds& bounds) {
  Timeline timeline = file.timeline(bounds);
  if (!timeline.divergence.empty())
    std::cerr << "vordb-sim: " << name << ": " << timeline.divergence << "\n";
  return timeline;
}

std::string pages_json(const ReportArguments& arguments, const std::vector<PageRun>& runs,
                       uint64_t difference) {
  nlohmann::json json = {{"page", arguments.out}, {"runs", nlohmann::json::array()}};
  for (const PageRun& run : runs)
    json["runs"].push_back({{"recording", run.recording},
                            {"scenario", run.timeline.scenario},
                            {"seed", run.timeline.seed},
                            {"first", run.timeline.events.front().number},
                            {"last", run.timeline.events.back().number},
                            {"complete", run.timeline.is_complete},
                            {"replay_is_same", run.timeline.divergence.empty()}});
  if (runs.size() == 2) json["first_difference"] = difference;
  return json_line(json);
}

int write_page(const ReportArguments& arguments, const std::vector<PageRun>& runs) {
  const absl::StatusOr<std::string> data = page_data(runs);
  if (!data.ok()) return usage_error(std::string(data.status().message()));
  if (const std::string error =
          write_file_atomically(arguments.out, render_page(*data), kPrivateFileMode);
      !error.empty())
    return not_run_error(error);
  const uint64_t difference =
      runs.size() == 2 ? first_difference(runs[0].timeline, runs[1].timeline) : 0;
  if (arguments.json) return print(pages_json(arguments, runs, difference), kExitPass);
  std::string text = absl::StrCat(arguments.out, ": ", runs[0].timeline.events.size(), " events");
  if (runs.size() == 2) {
    absl::StrAppend(&text, ", compared with ", runs[1].timeline.events.size(),
                    difference == 0
                        ? ": no event differs"
                        : absl::StrCat(": the first difference is at event ", difference));
  }
  return print(text + "\n", kExitPass);
}

// Returns the whole run if it fits on a page, and otherwise the events that lead to its violation,
// to its first anomaly, or to its load.
Timeline load_focused_timeline(const std::string& name, const RecordingFile& file) {
  Replay replay(file.recording, file.scenario);
  uint64_t load_event = 0;
  while (replay.advance()) {
    if (load_event == 0 && replay.world().is_loading()) load_event = replay.world().event_count();
  }
  const RunResult result = replay.result();
  const std::vector<Anomaly>& anomalies = result.anomalies.anomalies;
  const uint64_t until = !result.findings.has_no_violations() ? result.events
                         : !anomalies.empty() ? anomalies[0].event + kMaxPageEvents / 10
                                              : load_event + kMaxPageEvents;
  const uint64_t from =
      std::max<uint64_t>(std::min(until, result.events), kMaxPageEvents) - kMaxPageEvents + 1;
  Timeline timeline = load_timeline(name, file, {from, from + kMaxPageEvents - 1, true});
  for (const Anomaly& anomaly : anomalies) {
    if (!timeline.find(anomaly.event)) continue;
    timeline.events[anomaly.event - from].notes.push_back(
        {{EventSource::Kind::kProperty, 0, "anomaly"}, anomaly.kind + ": " + anomaly.text});
    if (timeline.focus == 0) timeline.focus = anomaly.event;
  }
  if (result.events > kMaxPageEvents)
    std::cerr << "vordb-sim: showing events " << from << " to " << from + kMaxPageEvents - 1
              << " of " << result.events << "; select others with --from-event and --until\n";
  return timeline;
}

int run_job(const ReportJob& job) {
  const ReportArguments& arguments = job.arguments;
  if (arguments.text)
    return print(render_text_grid(load_timeline(arguments.recordings[0], job.files[0], job.bounds)),
                 kExitPass);
  const TimelineBounds bounds = page_bounds(job.bounds);
  const Timeline timeline =
      arguments.events.empty() && arguments.with.empty() && !job.files[0].exploration
          ? load_focused_timeline(arguments.recordings[0], job.files[0])
          : load_timeline(arguments.recordings[0], job.files[0], bounds);
  if (arguments.with.empty()) return write_page(arguments, {{timeline, arguments.recordings[0]}});
  const Timeline other = load_timeline(arguments.with, job.files[1], bounds);
  return write_page(arguments, {{timeline, arguments.recordings[0]}, {other, arguments.with}});
}

int report_flight_recordings(const ReportArguments& arguments) {
  if (!arguments.with.empty())
    return usage_error(
        "--with compares only simulations; to merge flight recordings, pass each as an argument");
  FlightTimelineOptions options;
  options.include_values = !arguments.text;
  if (!arguments.text) options.max_events = kMaxPageEvents;
  const absl::StatusOr<Timeline> timeline =
      load_flight_timeline(arguments.recordings, arguments.selection, options);
  if (!timeline.ok()) return usage_error(std::string(timeline.status().message()));
  if (arguments.text) return print(render_text_grid(*timeline), kExitPass);
  return write_page(arguments, {{*timeline, absl::StrJoin(arguments.recordings, ", ")}});
}

int report(const ReportArguments& arguments) {
  TimelineBounds bounds;
  if (!parse_event_range(arguments.events, bounds)) return kExitUsage;
  if (arguments.text == !arguments.out.empty())
    return usage_error("report expects exactly one of -o FILE.html and --text");
  if (arguments.text && arguments.json) return usage_error("--text and --json cannot be combined");
  if (arguments.text && !arguments.with.empty())
    return usage_error("--with requires -o FILE.html and cannot be combined with --text");
  std::string error =
      check_recording_options(arguments.recordings, arguments.selection, !arguments.events.empty());
  if (error.empty())
    error = check_output_paths({arguments.recordings[0], arguments.with}, {arguments.out});
  if (!error.empty()) return usage_error(error);
  if (is_flight_recording(arguments.recordings[0])) return report_flight_recordings(arguments);
  ReportJob job{arguments, bounds, {}};
  for (const std::string& name : {arguments.recordings[0], arguments.with}) {
    if (name.empty()) continue;
    absl::StatusOr<RecordingFile> file = load_recording(name);
    if (!file.ok()) return usage_error(std::string(file.status().message()));
    job.files.push_back(*std::move(file));
  }
  return run_job(job);
}

}  // namespace

void add_report(CommandLine& line) {
  const auto arguments = std::make_shared<ReportArguments>();
  Subcommand command = line.add(
      "report", "Render a recorded run as a space-time diagram in HTML or text", [arguments] {
        return run_in_subprocess(arguments->recordings[0], [&] { return report(*arguments); });
      });
  command.required("recording", arguments->recordings,
                   "A file from `run --record`, `explore --record` or `shrink`, or flight "
                   "recording directories");
  command.option("-o,--out", arguments->out, "Write the HTML report to this file");
  command.flag("--text", arguments->text,
               "Print a text diagram with one line per event instead of HTML");
  command.option("--from-event", arguments->events.from_event, "Start the report at this event");
  command.option("--until", arguments->events.until, "End the report after this event");
  add_flight_selection(command, arguments->selection);
  command.option("--with", arguments->with,
                 "Show this second recording side by side and mark the first difference");
  command.flag("--json", arguments->json, "Print a summary of the report as JSON");
}

}  // namespace vordb::sim::cli

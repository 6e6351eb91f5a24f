// `vordb-sim export`: converts a recorded run to the format of an external viewer.

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/api/operations.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/flight_files.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/recording_file.h"
#include "sim/cli/common/write_file.h"
#include "sim/export/mermaid.h"
#include "sim/export/perfetto.h"
#include "sim/export/sqlite.h"
#include "sim/replay/timeline.h"

namespace vordb::sim::cli {

namespace {

using Text = absl::StatusOr<std::string>;

struct Format {
  std::string_view name;
  Text (*convert)(const Timeline& timeline);
  const char* hint;        // how to open the output
  uint64_t default_calls;  // of flight recordings
};

constexpr std::array<Format, 3> kFormats = {{
    {"perfetto", [](const Timeline& timeline) -> Text { return to_perfetto(timeline); },
     "open it in https://ui.perfetto.dev or chrome://tracing", 20'000},
    {"mermaid", to_mermaid, "open it in https://mermaid.live", 100},
    {"sqlite", to_sqlite, "open it with sqlite3", 100'000},
}};

std::string format_requirement() {
  std::vector<std::string> names;
  names.reserve(std::size(kFormats));
  for (const Format& format : kFormats) names.emplace_back(format.name);
  return must_be_one_of(names);
}

struct ExportArguments {
  std::vector<std::string> recordings;  // one file, or directories
  std::string format;                   // a name in kFormats
  std::string out;                      // output path
  EventArguments events;
  FlightSelection selection;
};

absl::StatusOr<Timeline> load_exported_timeline(const ExportArguments& arguments,
                                                const TimelineBounds& bounds,
                                                const Format& format) {
  const std::string& path = arguments.recordings[0];
  if (is_flight_recording(path))
    return load_flight_timeline(arguments.recordings, arguments.selection,
                                {.default_calls = format.default_calls});
  const absl::StatusOr<RecordingFile> file = load_recording(path);
  if (!file.ok()) return file.status();
  Timeline timeline = file->timeline(bounds);
  if (timeline.events.empty())
    return absl::InvalidArgumentError(
        absl::StrCat(path, ": the run ends before event ", bounds.from));
  if (!timeline.divergence.empty())
    std::cerr << "vordb-sim: " << path << ": " << timeline.divergence
              << "; exporting the run as this build executes it\n";
  return timeline;
}

int write_export(const ExportArguments& arguments, const Timeline& timeline, const Format& format) {
  const Text text = format.convert(timeline);
  if (!text.ok())
    return usage_error(absl::StrCat(arguments.recordings[0], ": ", text.status().message()));
  if (const std::string error = write_file_atomically(arguments.out, *text, kPrivateFileMode);
      !error.empty())
    return not_run_error(error);
  return print(absl::StrCat(arguments.out, ": ", timeline.events.size(), " events of ",
                            timeline.title(), "; ", format.hint, "\n"),
               kExitPass);
}

int export_run(const ExportArguments& arguments) {
  TimelineBounds bounds;
  if (!parse_event_range(arguments.events, bounds)) return kExitUsage;
  const auto format = std::find_if(kFormats.begin(), kFormats.end(), [&](const Format& format) {
    return format.name == arguments.format;
  });
  if (format == kFormats.end())
    return usage_error(absl::StrCat("--as ", format_requirement(), ", not ", arguments.format));
  std::string error =
      check_recording_options(arguments.recordings, arguments.selection, !arguments.events.empty());
  if (error.empty()) error = check_output_paths(arguments.recordings, {arguments.out});
  if (!error.empty()) return usage_error(error);
  const absl::StatusOr<Timeline> timeline = load_exported_timeline(arguments, bounds, *format);
  if (!timeline.ok()) return usage_error(std::string(timeline.status().message()));
  return write_export(arguments, *timeline, *format);
}

}  // namespace

void add_export(CommandLine& line) {
  const auto arguments = std::make_shared<ExportArguments>();
  Subcommand command =
      line.add("export", "Export a recorded run for Perfetto, Mermaid or SQLite", [arguments] {
        return run_in_subprocess(arguments->recordings[0], [&] { return export_run(*arguments); });
      });
  command.required("recording", arguments->recordings,
                   "A file from `run --record`, `explore --record` or `shrink`, or flight "
                   "recording directories");
  command.required("--as", arguments->format,
                   "Set the output format; the value " + format_requirement());
  command.required("-o,--out", arguments->out, "Write the output to this file");
  command.option("--from-event", arguments->events.from_event, "Start the export at this event");
  command.option("--until", arguments->events.until, "End the export after this event");
  add_flight_selection(command, arguments->selection);
}

}  // namespace vordb::sim::cli

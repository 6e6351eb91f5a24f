// `vordb-sim export`: converts a recorded run to the format of an external viewer.

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/api/operations.h"
#include "server/sim/commands/commands.h"
#include "server/sim/common/arguments.h"
#include "server/sim/common/output.h"
#include "server/sim/common/output_files.h"
#include "server/sim/common/process.h"
#include "server/sim/common/recording_file.h"
#include "server/sim/common/write_file.h"
#include "sim/export/mermaid.h"
#include "sim/export/perfetto.h"
#include "sim/export/sqlite.h"
#include "sim/replay/timeline.h"

namespace vordb::server {

namespace {

using Text = absl::StatusOr<std::string>;

struct Format {
  std::string_view name;
  Text (*convert)(const sim::Timeline& timeline);
  const char* hint;  // how to open the output
};

constexpr std::array<Format, 3> kFormats = {{
    {"perfetto", [](const sim::Timeline& timeline) -> Text { return sim::to_perfetto(timeline); },
     "open it in https://ui.perfetto.dev or chrome://tracing"},
    {"mermaid", sim::to_mermaid, "open it in https://mermaid.live"},
    {"sqlite", sim::to_sqlite, "open it with sqlite3"},
}};

std::string format_requirement() {
  std::vector<std::string> names;
  names.reserve(std::size(kFormats));
  for (const Format& format : kFormats) names.emplace_back(format.name);
  return must_be_one_of(names);
}

struct ExportArguments {
  std::string recording;
  std::string format;  // a name in kFormats
  std::string out;     // output path
  EventArguments events;
};

struct ExportJob {
  const ExportArguments& arguments;
  sim::TimelineBounds bounds;
  const RecordingFile& file;
  const Format& format;
};

int run_job(const ExportJob& job) {
  const ExportArguments& arguments = job.arguments;
  const sim::Timeline timeline = job.file.timeline(job.bounds);
  if (timeline.events.empty())
    return usage_error(
        absl::StrCat(arguments.recording, ": the run ends before event ", job.bounds.from));
  if (!timeline.divergence.empty())
    std::cerr << "vordb-sim: " << arguments.recording << ": " << timeline.divergence
              << "; exporting the run as this build executes it\n";
  const Text text = job.format.convert(timeline);
  if (!text.ok())
    return usage_error(absl::StrCat(arguments.recording, ": ", text.status().message()));
  if (const std::string error = write_file_atomically(arguments.out, *text); !error.empty())
    return not_run_error(error);
  return print(
      absl::StrCat(arguments.out, ": ", timeline.events.size(), " events of ", timeline.scenario,
                   " seed ", timeline.seed, "; ", job.format.hint, "\n"),
      kExitPass);
}

int export_run(const ExportArguments& arguments) {
  sim::TimelineBounds bounds;
  if (!parse_event_range(arguments.events, bounds)) return kExitUsage;
  const auto format = std::find_if(kFormats.begin(), kFormats.end(), [&](const Format& format) {
    return format.name == arguments.format;
  });
  if (format == kFormats.end())
    return usage_error(absl::StrCat("--as ", format_requirement(), ", not ", arguments.format));
  const std::string path_error = check_output_paths({arguments.recording}, {arguments.out});
  if (!path_error.empty()) return usage_error(path_error);
  const absl::StatusOr<RecordingFile> file = load_recording(arguments.recording);
  if (!file.ok()) return usage_error(std::string(file.status().message()));
  ExportJob job{arguments, bounds, *file, *format};
  return run_job(job);
}

}  // namespace

void add_export(CommandLine& line) {
  const auto arguments = std::make_shared<ExportArguments>();
  Subcommand command =
      line.add("export", "Export a recorded run for Perfetto, Mermaid or SQLite", [arguments] {
        return run_in_subprocess(arguments->recording, [&] { return export_run(*arguments); });
      });
  command.required("recording", arguments->recording,
                   "Recording from `run --record`, `explore --record` or `shrink`");
  command.required("--as", arguments->format, "Select the format, which " + format_requirement());
  command.required("-o,--out", arguments->out, "Write the output to this file");
  command.option("--from-event", arguments->events.from_event, "Start the export at this event");
  command.option("--until", arguments->events.until, "End the export after this event");
}

}  // namespace vordb::server

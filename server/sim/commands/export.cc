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
#include "server/sim/common/record_file.h"
#include "server/sim/common/write_file.h"
#include "sim/export/mermaid.h"
#include "sim/export/perfetto.h"
#include "sim/export/shiviz.h"
#include "sim/export/sqlite.h"
#include "sim/replay/story.h"

namespace vordb::server {

namespace {

using Text = absl::StatusOr<std::string>;

struct Format {
  std::string_view name;
  Text (*of)(const sim::Story& story);
  const char* how;  // how to open the output
};

constexpr std::array<Format, 4> kFormats = {{
    {"perfetto", [](const sim::Story& story) -> Text { return sim::perfetto_of(story); },
     "open it in https://ui.perfetto.dev or chrome://tracing"},
    {"shiviz", [](const sim::Story& story) -> Text { return sim::shiviz_of(story); },
     "open it in https://bestchai.bitbucket.io/shiviz/"},
    {"mermaid", sim::mermaid_of, "open it in https://mermaid.live"},
    {"sqlite", sim::sqlite_of, "open it with sqlite3"},
}};

std::string must_be_a_format() {
  std::vector<std::string> names;
  for (const Format& format : kFormats) names.emplace_back(format.name);
  return must_be_one_of(names);
}

struct ExportArguments {
  std::string record;
  std::string format;  // a name in kFormats
  std::string out;     // output path
  EventArguments events;
};

struct ExportJob {
  const ExportArguments& arguments;
  sim::StoryBounds bounds;
  const RecordFile& file;
  const Format& format;
};

int run_job(const ExportJob& job) {
  const ExportArguments& arguments = job.arguments;
  const sim::Story story = job.file.story(job.bounds);
  if (story.events.empty())
    return usage(absl::StrCat(arguments.record, ": the run ends before event ", job.bounds.from));
  if (!story.parting.empty())
    std::cerr << "vordb-sim: " << arguments.record << ": " << story.parting
              << "; exporting the run as this build executes it\n";
  const Text text = job.format.of(story);
  if (!text.ok()) return usage(absl::StrCat(arguments.record, ": ", text.status().message()));
  if (const std::string why = write_whole(arguments.out, *text); !why.empty()) return not_run(why);
  return print(absl::StrCat(arguments.out, ": ", story.events.size(), " events of ", story.scenario,
                            " seed ", story.seed, "; ", job.format.how, "\n"),
               kExitPass);
}

int export_run(const ExportArguments& arguments) {
  sim::StoryBounds bounds;
  if (!parse(arguments.events, bounds)) return kExitUsage;
  const auto format = std::find_if(kFormats.begin(), kFormats.end(), [&](const Format& format) {
    return format.name == arguments.format;
  });
  if (format == kFormats.end())
    return usage(absl::StrCat("--as ", must_be_a_format(), ", not ", arguments.format));
  const std::string objection = objection_to_outputs({arguments.record}, {arguments.out});
  if (!objection.empty()) return usage(objection);
  const absl::StatusOr<RecordFile> file = load_record(arguments.record);
  if (!file.ok()) return usage(std::string(file.status().message()));
  ExportJob job{arguments, bounds, *file, *format};
  return run_job(job);
}

}  // namespace

void add_export(CommandLine& line) {
  const auto arguments = std::make_shared<ExportArguments>();
  Subcommand command = line.add(
      "export", "Export a recorded run for Perfetto, ShiViz, Mermaid or SQLite", [arguments] {
        return run_in_subprocess(arguments->record, [&] { return export_run(*arguments); });
      });
  command.required("recording", arguments->record,
                   "Recording from `run --record`, `explore --record` or `shrink`");
  command.required("--as", arguments->format, "Select the format, which " + must_be_a_format());
  command.required("-o,--out", arguments->out, "Write the output to this file");
  command.option("--from-event", arguments->events.from_event, "Start the export at this event");
  command.option("--until", arguments->events.until, "End the export after this event");
}

}  // namespace vordb::server

#include "sim/cli/runs/timeline_text.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "sim/cli/common/arguments.h"
#include "sim/replay/timeline.h"

namespace vordb::sim::cli {

namespace {

constexpr size_t kMaxLines = 24;

}  // namespace

std::string TimelineText::text(const std::string& recording) const {
  std::string text;
  for (const std::string& line : summary.lines) absl::StrAppend(&text, line, "\n");
  if (summary.omitted_lines > 0)
    absl::StrAppend(&text, "... ", summary.omitted_lines, " more lines: vordb-sim report ",
                    shell_quote(recording), " --text\n");
  return text;
}

TimelineText timeline_text(const Recording& recording, const Scenario& scenario) {
  const Timeline timeline = build_timeline(recording, scenario);
  const auto load = std::find_if(timeline.events.begin(), timeline.events.end(),
                                 [](const auto& event) { return event.phase == "load"; });
  return {summarize_timeline(timeline, kMaxLines), uint64_t(timeline.events.end() - load)};
}

}  // namespace vordb::sim::cli

// The short timeline summary that commands print for the recording of a failed simulation run.
#pragma once

#include <cstdint>
#include <string>

#include "sim/replay/recording.h"
#include "sim/replay/timeline_summary.h"
#include "sim/scenario/scenario.h"

namespace vordb::server {

struct TimelineText {
  sim::TimelineSummary summary;
  uint64_t load_events = 0;  // events from the start of the load phase, excluding setup

  uint64_t line_count() const { return summary.lines.size() + summary.omitted_lines; }
  // `recording` is the file name to show in the command that prints the full timeline.
  std::string text(const std::string& recording) const;
};

// Replays the recording to build the summary.
TimelineText timeline_text(const sim::Recording& recording, const sim::Scenario& scenario);

}  // namespace vordb::server

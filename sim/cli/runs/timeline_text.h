// A short list of the events that led to the failure of a simulation run, for commands to print.
#pragma once

#include <cstdint>
#include <string>

#include "sim/replay/recording.h"
#include "sim/replay/timeline_summary.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::cli {

struct TimelineText {
  TimelineSummary summary;
  uint64_t load_events = 0;  // the number of events after setup, from the start of the workload

  uint64_t line_count() const { return summary.lines.size() + summary.omitted_lines; }
  // Formats the summary. `recording` is the file name to show in the command that prints the full
  // timeline.
  std::string text(const std::string& recording) const;
};

// Replays the recording to build the summary.
TimelineText timeline_text(const Recording& recording, const Scenario& scenario);

}  // namespace vordb::sim::cli

// A short text summary of a simulation run: client calls, faults, lost messages and violations. It
// is most useful for a minimized run; a long run's summary is truncated.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/replay/timeline.h"

namespace vordb::sim {

struct TimelineSummary {
  std::vector<std::string> lines;  // in time order, without newlines
  size_t omitted_lines = 0;        // dropped to stay within `max_lines`
};

// Returns at most `max_lines` lines, starting at the load phase if the run reached it. Each call is
// one line, at the time it was sent. Messages lost on the same link for the same reason share a
// line. Truncation first drops successful calls and background (non-client) message losses.
TimelineSummary summarize_timeline(const Timeline& timeline, size_t max_lines);

}  // namespace vordb::sim

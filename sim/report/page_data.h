// Serializes the timelines of simulation runs as JSON for the HTML report (sim/report/data.js).
// Strings are interned and events are stored by column, so that 10,000 events take well under 5 MB.
// The output is escaped for use inside a <script> element.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/replay/blame.h"
#include "sim/replay/timeline.h"

namespace vordb::sim {

// Larger pages are hard to read and slow to draw.
inline constexpr uint64_t kMaxPageEvents = 20'000;

struct PageRun {
  const Timeline& timeline;
  std::string recording;               // file name, as shown in commands
  const BlameResult* blame = nullptr;  // root-cause analysis; may be null
};

// Limits `requested_bounds` to kMaxPageEvents + 1 events; the extra event lets page_data() detect a
// run that is too long. Also sets `include_values`.
TimelineBounds page_bounds(const TimelineBounds& requested_bounds);

// Takes one run, or two to compare. Returns InvalidArgument if a timeline has no events or more
// than kMaxPageEvents.
absl::StatusOr<std::string> page_data(const std::vector<PageRun>& runs);

// Returns the number of the first event that differs in kind, location or payload hash, or that
// only one timeline has. Returns 0 if there is none.
uint64_t first_difference(const Timeline& a, const Timeline& b);

// Returns one flag per event: false if its message was overtaken by one that was sent later on the
// same link.
std::vector<bool> arrived_in_order(const Timeline& timeline);

}  // namespace vordb::sim

// Formats the events of a simulation run as text.
#pragma once

#include <string>

#include "sim/replay/timeline.h"

namespace vordb::sim::cli {

// Returns one line, such as "12  31250 us  n1/0 peer_message: digest from n2".
std::string format_event_line(const TimelineEvent& event);
// Returns that line, followed by the event's phase, cause, messages and notes.
std::string format_event_details(const TimelineEvent& event);

}  // namespace vordb::sim::cli

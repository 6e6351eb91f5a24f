// Derives the data that all exporters share from the timeline of a simulation run: its messages,
// the faults that overlap it, and its phases. The results point into the timeline, which must
// outlive them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/replay/timeline.h"

namespace vordb::sim {

// An arrow of a sequence diagram: a peer message, a client request or a response.
struct Arrow {
  enum class Kind : uint8_t { kMessage, kRequest, kResponse };
  Kind kind = Kind::kMessage;
  Lane from;
  Lane to;
  const TimelineEvent* send_event = nullptr;  // null: sent before the timeline starts
  const TimelineEvent* end_event = nullptr;   // the event of its arrival or loss; never null
  DeliveryResult result = DeliveryResult::kArrived;
  std::string label;
  const TimelineMessage* message = nullptr;  // null unless it is a peer message
};
const char* to_string(Arrow::Kind kind);

// Returns the arrows in the order in which they ended. Requests and responses sent before the
// timeline starts are omitted, because their sender is unknown.
std::vector<Arrow> collect_arrows(const Timeline& timeline);

// Returns the faults that are active at some time during the timeline.
std::vector<const TimelineFault*> faults_within(const Timeline& timeline);

struct TimelinePhase {
  std::string name;
  const TimelineEvent* first_event = nullptr;
  uint64_t end_us = 0;  // the start of the next phase, or the end of the timeline
};
std::vector<TimelinePhase> collect_phases(const Timeline& timeline);

// Returns the event's index in `timeline.events`.
inline size_t index_of(const Timeline& timeline, const TimelineEvent& event) {
  return size_t(&event - timeline.events.data());
}

// Returns a title such as "partitions seed 1, events 1 to 297: VIOLATION". The outcome is omitted
// if the run continues after the timeline.
std::string format_title(const Timeline& timeline);

// Formats a time such as "12.000345 s".
std::string format_seconds(uint64_t time_us);

// For line-based formats: replaces control and non-ASCII characters with question marks.
std::string to_single_line(std::string_view text);

}  // namespace vordb::sim

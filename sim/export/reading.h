// Views of a timeline that all exporters share: its messages, the faults that overlap it, and its
// phases. The results point into the timeline, which must outlive them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/replay/story.h"

namespace vordb::sim {

// A peer message, a client request or a response.
struct Arrow {
  enum class Kind : uint8_t { kMessage, kCall, kAnswer };
  Kind kind = Kind::kMessage;
  Lane from;
  Lane to;
  const StoryEvent* sent = nullptr;   // null: sent before the timeline starts
  const StoryEvent* ended = nullptr;  // the event of its arrival or loss; never null
  Fate fate = Fate::kArrived;
  std::string what;
  const StoryMessage* message = nullptr;  // null unless it is a peer message
};
const char* to_string(Arrow::Kind kind);

// Returns the arrows in the order in which they ended. Requests and responses sent before the
// timeline starts are omitted, because their sender is unknown.
std::vector<Arrow> arrows_of(const Story& story);

// Returns the faults that start in the timeline or last into it.
std::vector<const StoryFault*> faults_within(const Story& story);

struct StoryPhase {
  std::string name;
  const StoryEvent* first = nullptr;
  uint64_t end_us = 0;  // the start of the next phase, or the end of the timeline
};
std::vector<StoryPhase> phases_of(const Story& story);

// Returns the event's index in `timeline.events`.
inline size_t index_of(const Story& story, const StoryEvent& event) {
  return size_t(&event - story.events.data());
}

// For example, "partitions seed 1, events 1 to 297: VIOLATION". The outcome is omitted if the run
// continues after the timeline.
std::string title_of(const Story& story);

// "12.000345 s"
std::string seconds_text(uint64_t time_us);

// For line-based formats: replaces control and non-ASCII characters with question marks.
std::string one_line(std::string_view text);

}  // namespace vordb::sim

#include "sim/cli/common/event_text.h"

#include "absl/strings/str_cat.h"

namespace vordb::sim::cli {

std::string format_event_line(const TimelineEvent& event) {
  std::string text = absl::StrCat(event.number, "  ", event.time_us, " us  ", event.lane.id());
  if (event.lane.kind == Lane::Kind::kNode) absl::StrAppend(&text, "/", event.shard);
  absl::StrAppend(&text, " ", to_string(event.kind));
  if (!event.input.empty()) absl::StrAppend(&text, ": ", event.input);
  for (const TimelineMessage& message : event.received_messages) {
    absl::StrAppend(&text, " from n", message.from);
    if (message.result != DeliveryResult::kArrived)
      absl::StrAppend(&text, " (", to_string(message.result), ")");
  }
  return text;
}

std::string format_event_details(const TimelineEvent& event) {
  std::string text = format_event_line(event) + "\n";
  absl::StrAppend(&text, "  phase ", event.phase, ", scheduled by event ", event.cause, "\n");
  for (const TimelineMessage& message : event.received_messages)
    absl::StrAppend(&text, "  ", message.body, "\n");
  for (const TimelineMessage& message : event.lost_messages)
    absl::StrAppend(&text, "  ", message.name, " to n", message.to, ": ", to_string(message.result),
                    "\n");
  for (const TimelineNote& note : event.notes)
    absl::StrAppend(&text, "  ", note.source.text(), ": ", note.text, "\n");
  return text;
}

}  // namespace vordb::sim::cli

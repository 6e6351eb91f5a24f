#include "server/sim/common/event_text.h"

#include "absl/strings/str_cat.h"

namespace vordb::server {

std::string line_of(const sim::TimelineEvent& event) {
  std::string text = absl::StrCat(event.number, "  ", event.time_us, " us  ", event.lane.name());
  if (event.lane.kind == sim::Lane::Kind::kNode) absl::StrAppend(&text, "/", event.shard);
  absl::StrAppend(&text, " ", to_string(event.kind));
  if (!event.input.empty()) absl::StrAppend(&text, ": ", event.input);
  for (const sim::TimelineMessage& message : event.arrived) {
    absl::StrAppend(&text, " from n", message.from);
    if (message.result != sim::DeliveryResult::kArrived)
      absl::StrAppend(&text, " (", to_string(message.result), ")");
  }
  return text;
}

std::string text_of(const sim::TimelineEvent& event) {
  std::string text = line_of(event) + "\n";
  absl::StrAppend(&text, "  phase ", event.phase, ", scheduled by event ", event.cause, "\n");
  for (const sim::TimelineMessage& message : event.arrived)
    absl::StrAppend(&text, "  ", message.body, "\n");
  for (const sim::TimelineMessage& message : event.lost)
    absl::StrAppend(&text, "  ", message.name, " to n", message.to, ": ", to_string(message.result),
                    "\n");
  for (const sim::TimelineNote& note : event.notes)
    absl::StrAppend(&text, "  ", note.source.text(), ": ", note.text, "\n");
  return text;
}

}  // namespace vordb::server

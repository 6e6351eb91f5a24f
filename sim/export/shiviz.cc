#include "sim/export/shiviz.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "sim/export/timeline_views.h"

namespace vordb::sim {

namespace {

std::string text_of(const TimelineEvent& event) {
  std::string text =
      absl::StrCat(seconds_text(event.time_us), " #", event.number, " ", to_string(event.kind));
  if (!event.input.empty()) absl::StrAppend(&text, ": ", event.input);
  for (const TimelineMessage& message : event.arrived) {
    absl::StrAppend(&text, " from n", message.from);
    if (message.result != DeliveryResult::kArrived)
      absl::StrAppend(&text, " (", to_string(message.result), ")");
  }
  for (const TimelineMessage& message : event.lost)
    absl::StrAppend(&text, "; ", message.name, " to n", message.to, " (", to_string(message.result),
                    ")");
  for (const TimelineNote& note : event.notes)
    absl::StrAppend(&text, "; ", note.source.text(), ": ", note.text);
  return one_line(text);
}

}  // namespace

std::string to_shiviz(const Timeline& timeline) {
  const TimelineClocks clocks = vector_clocks_of(timeline);
  std::string text = absl::StrCat(kShivizExpression, "\n\n");
  for (size_t i = 0; i < timeline.events.size(); ++i) {
    nlohmann::json clock = nlohmann::json::object();
    for (size_t lane = 0; lane < clocks.lanes.size(); ++lane) {
      if (clocks.clocks[i][lane] > 0) clock[clocks.lanes[lane].name()] = clocks.clocks[i][lane];
    }
    absl::StrAppend(&text, clocks.lanes[clocks.lane_of[i]].name(), " ", clock.dump(), "\n",
                    text_of(timeline.events[i]), "\n");
  }
  return text;
}

}  // namespace vordb::sim

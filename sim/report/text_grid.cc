#include "sim/report/text_grid.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/random/printable.h"

namespace vordb::sim {

namespace {

constexpr size_t kMinLaneWidth = 4;  // in characters
constexpr size_t kMaxDescription = 100;

char symbol_of(EventKind kind) {
  static constexpr char kSymbols[] = "^.,loDdqaz?F=!c*SRXB~";
  static_assert(sizeof kSymbols == kEventKinds + 1);
  return kSymbols[int(kind)];
}

// Returns the lanes that have events, in the same order as the HTML report.
std::vector<Lane> lanes_of(const Timeline& timeline) {
  std::vector<Lane> all = {{}};
  for (uint32_t client = 0; client < timeline.clients; ++client)
    all.push_back({Lane::Kind::kClient, client});
  for (uint32_t node = 0; node < timeline.nodes; ++node) all.push_back({Lane::Kind::kNode, node});
  std::erase_if(all, [&](const Lane& lane) {
    return std::none_of(timeline.events.begin(), timeline.events.end(),
                        [&](const TimelineEvent& event) { return event.lane == lane; });
  });
  return all;
}

class Grid {
 public:
  explicit Grid(const Timeline& timeline) : timeline_(timeline), lanes_(lanes_of(timeline)) {
    for (const Lane& lane : lanes_)
      lane_width_ = std::max(lane_width_, timeline.name_of(lane).size() + 1);
  }

  std::string header() const {
    std::string names;
    for (const Lane& lane : lanes_) names += padded(timeline_.name_of(lane), lane_width_);
    return absl::StrCat(right_aligned("event", 7), right_aligned("time us", 12), "  ", names,
                        " description\n");
  }

  std::string line(const TimelineEvent& event) const {
    std::string row = background(event);
    const size_t here = column_of(event.lane);
    for (const TimelineMessage& message : event.received_messages) {
      const bool delivered = message.result == DeliveryResult::kArrived;
      draw(row, column_of({Lane::Kind::kNode, message.from}), here, delivered ? '>' : 'x');
    }
    if (event.received_messages.empty()) {
      const TimelineEvent* cause = timeline_.find(event.cause);
      const bool is_client_message =
          event.kind == EventKind::kRequest || event.kind == EventKind::kReply;
      if (cause && is_client_message) draw(row, column_of(cause->lane), here, '>');
    }
    for (const TimelineMessage& message : event.lost_messages)
      draw(row, column_of({Lane::Kind::kNode, message.from}),
           column_of({Lane::Kind::kNode, message.to}), 'x');
    if (here < row.size()) row[here] = symbol_of(event.kind);
    return absl::StrCat(right_aligned(absl::StrCat(event.number), 7),
                        right_aligned(absl::StrCat(event.time_us), 12), "  ", row, " ",
                        description(event), "\n");
  }

 private:
  static std::string padded(std::string text, size_t width) {
    text.resize(std::max(width, text.size()), ' ');
    return text;
  }
  static std::string right_aligned(const std::string& text, size_t width) {
    return std::string(width - std::min(width, text.size()), ' ') + text;
  }

  // A hidden lane maps to the position after the last column.
  size_t column_of(const Lane& lane) const {
    return size_t(std::find(lanes_.begin(), lanes_.end(), lane) - lanes_.begin()) * lane_width_;
  }

  // Returns the row's background: a bar for each lane, except for nodes that are down.
  std::string background(const TimelineEvent& event) const {
    std::string row(lanes_.size() * lane_width_, ' ');
    for (size_t i = 0; i < lanes_.size(); ++i) row[i * lane_width_] = '|';
    for (const TimelineDowntime& downtime : timeline_.downtimes) {
      const size_t column = column_of({Lane::Kind::kNode, downtime.node});
      if (column < row.size() && downtime.begin_us <= event.time_us &&
          event.time_us < downtime.end_us)
        row[column] = ' ';
    }
    return row;
  }

  // Draws an arrow that ends one character before the target lane.
  static void draw(std::string& row, size_t from, size_t to, char end) {
    if (from >= row.size() || to >= row.size() || from == to) return;
    const bool to_right = from < to;
    row[from] = '+';
    for (size_t column = std::min(from, to) + 1; column < std::max(from, to); ++column)
      row[column] = '-';
    row[to_right ? to - 1 : to + 1] = end == '>' && !to_right ? '<' : end;
  }

  std::string description(const TimelineEvent& event) const {
    std::string text = event.input.empty() ? to_string(event.kind) : event.input;
    for (const TimelineMessage& message : event.received_messages) {
      if (message.result != DeliveryResult::kArrived)
        absl::StrAppend(&text, " (", to_string(message.result), ")");
    }
    for (const TimelineMessage& message : event.lost_messages)
      absl::StrAppend(&text, "; ", message.name, " to ",
                      timeline_.name_of(Lane{Lane::Kind::kNode, message.to}), ": ",
                      to_string(message.result));
    for (const TimelineNote& note : event.notes) {
      const bool is_state_change =
          note.source.kind == EventSource::Kind::kNode && *note.source.name == '\0';
      if (!is_state_change)
        absl::StrAppend(&text, "; ", timeline_.name_of(note.source), ": ", note.text);
    }
    return printable(std::move(text), kMaxDescription);
  }

  const Timeline& timeline_;
  std::vector<Lane> lanes_;
  size_t lane_width_ = kMinLaneWidth;
};

}  // namespace

std::string render_text_grid(const Timeline& timeline) {
  std::string text = timeline.title() + "\n";
  for (int kind = 0; kind < kEventKinds; ++kind)
    absl::StrAppend(&text, kind % 7 == 0 ? "" : "  ", std::string(1, symbol_of(EventKind(kind))),
                    " ", to_string(EventKind(kind)),
                    kind % 7 == 6 || kind == kEventKinds - 1 ? "\n" : "");
  absl::StrAppend(&text, "| running  + sender  --> delivered  --x lost\n\n");
  const Grid grid(timeline);
  text += grid.header();
  for (const TimelineEvent& event : timeline.events) text += grid.line(event);
  for (const Violation& violation : timeline.violations)
    absl::StrAppend(&text, "violated ", to_string(violation.property), " at event ", violation.step,
                    ": ", violation.text, "\n");
  return text;
}

}  // namespace vordb::sim

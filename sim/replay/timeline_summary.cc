#include "sim/replay/timeline_summary.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/random/printable.h"

namespace vordb::sim {

namespace {

constexpr size_t kMaxLine = 150;
constexpr size_t kMaxViolations = 2;
constexpr size_t kMaxNames = 4;

// A parsed client note, such as "call 6 put 0/1 via node 0 ok at 17, attempt 1, token t-5".
struct CallNote {
  std::string id;       // call 6
  std::string request;  // call 6 put 0/1 via node 0
  std::string result;   // ok at 17
};

bool parse(std::string_view note, CallNote& out) {
  constexpr std::string_view kOf = " via node ";
  const size_t node_pos = note.find(kOf);
  const size_t attempt = note.rfind(", attempt ");
  if (!note.starts_with("call ") || node_pos == std::string_view::npos ||
      attempt == std::string_view::npos)
    return false;
  const size_t result_pos = note.find(' ', node_pos + kOf.size());
  if (result_pos >= attempt) return false;
  out.id = note.substr(0, note.find(' ', 5));
  out.request = note.substr(0, result_pos);
  out.result = note.substr(result_pos + 1, attempt - result_pos - 1);
  out.result.resize(out.result.find_last_not_of(' ') + 1);
  return true;
}

struct Line {
  uint64_t time_us = 0;
  std::string text;
  bool important = true;
  bool awaits_result = false;  // `text` does not have the call's result yet
  // For lost messages:
  std::map<std::string, uint64_t> names;
  std::string cause;  // the first client request that caused one of them
};

class Summarizer {
 public:
  explicit Summarizer(const Timeline& timeline) : timeline_(timeline) {}

  std::vector<Line> build() {
    const size_t first = first_event();
    for (size_t i = first; i < timeline_.events.size(); ++i) {
      const TimelineEvent& event = timeline_.events[i];
      for (const TimelineNote& note : event.notes) add_note(event, note);
      for (const TimelineMessage& message : event.received_messages) {
        if (message.result != DeliveryResult::kArrived) add_loss(event, message);
      }
      for (const TimelineMessage& message : event.lost_messages) add_loss(event, message);
    }
    for (Line& line : lines_) finish(line);
    for (size_t i = 0; i < std::min(timeline_.violations.size(), kMaxViolations); ++i) {
      const Violation& violation = timeline_.violations[i];
      add(violation.time_us,
          absl::StrCat("VIOLATED ", to_string(violation.property), ": ", violation.text));
    }
    return std::move(lines_);
  }

 private:
  // Returns the index of the first event of the load phase, or 0 if there is none.
  size_t first_event() const {
    for (size_t i = 0; i < timeline_.events.size(); ++i) {
      if (timeline_.events[i].phase == "load") return i;
    }
    return 0;
  }

  bool has_violation(const TimelineEvent& event) const {
    return std::any_of(timeline_.violations.begin(), timeline_.violations.end(),
                       [&](const Violation& violation) { return violation.step == event.number; });
  }

  Line& add(uint64_t time_us, std::string text) {
    Line line;
    line.time_us = time_us;
    line.text = std::move(text);
    return lines_.emplace_back(std::move(line));
  }

  void add_note(const TimelineEvent& event, const TimelineNote& note) {
    const std::string text = absl::StrCat(timeline_.name_of(note.source), ": ", note.text);
    switch (note.source.kind) {
      case EventSource::Kind::kClient:
        // The audit reads every key through every node, so show only a read that fails.
        if (event.phase != "audit" || has_violation(event)) add_call(event, note, text);
        return;
      case EventSource::Kind::kFault:
        add(event.time_us, "fault " + text);
        return;
      case EventSource::Kind::kOperator:
        add(event.time_us, text);
        return;
      case EventSource::Kind::kNode:
        if (!note.text.contains(" changed:")) add(event.time_us, text);
        return;
      case EventSource::Kind::kRun:
        if (note.source.name == std::string_view("phase") && note.text != "load")
          add(event.time_us, note.text == "settle" ? "settle: all faults end" : note.text);
        // A run that has not been shrunk can have thousands.
        if (note.source.name == std::string_view(kFaultPointNote))
          add(event.time_us, absl::StrCat(timeline_.name_of(event.lane), ": ", text)).important =
              false;
        return;
      case EventSource::Kind::kProperty:
        return;
    }
  }

  void add_call(const TimelineEvent& event, const TimelineNote& note, const std::string& text) {
    CallNote call;
    if (!parse(note.text, call)) {
      add(event.time_us, text).important = false;
      return;
    }
    const std::string prefix = timeline_.name_of(note.source) + ": ";
    const auto it = calls_.find(prefix + call.id);
    const bool sent = call.result == "sent";
    if (sent || it == calls_.end()) {
      calls_[prefix + call.id] = lines_.size();
      Line& line = add(event.time_us, prefix + call.request + (sent ? "" : ": " + call.result));
      line.awaits_result = sent;
      return;
    }
    Line& line = lines_[it->second];
    absl::StrAppend(&line.text, line.awaits_result ? ": " : "; ", call.result, ", ",
                    event.time_us - line.time_us, " us later");
    line.awaits_result = false;
    line.important = !call.result.starts_with("ok");
  }

  // Returns the client request that caused `event`, or an empty string if there is none.
  std::string causing_request(const TimelineEvent& event) const {
    const TimelineEvent* current = &event;
    while (current != nullptr && current->kind != EventKind::kRequest)
      current = timeline_.find(current->cause);
    return current == nullptr ? "" : current->input;
  }

  void add_loss(const TimelineEvent& event, const TimelineMessage& message) {
    const auto key = std::tuple(message.from, message.to, message.result);
    const auto [it, is_new] = losses_.emplace(key, lines_.size());
    if (is_new) {
      add(event.time_us,
          absl::StrCat("n", message.from, " to n", message.to, ": ", to_string(message.result)))
          .important = false;
    }
    Line& line = lines_[it->second];
    ++line.names[message.name];
    if (!line.cause.empty()) return;
    line.cause = causing_request(event);
    line.important = !line.cause.empty();
  }

  static void finish(Line& line) {
    if (line.awaits_result) line.text += ": no response";
    const char* separator = ": ";
    size_t listed = 0;
    for (const auto& [name, count] : line.names) {
      if (++listed > kMaxNames) continue;
      absl::StrAppend(&line.text, separator, count, " ", name);
      separator = ", ";
    }
    if (listed > kMaxNames) absl::StrAppend(&line.text, " and others");
    if (!line.cause.empty()) absl::StrAppend(&line.text, " (caused by ", line.cause, ")");
  }

  const Timeline& timeline_;
  std::vector<Line> lines_;
  std::map<std::string, size_t> calls_;
  std::map<std::tuple<uint32_t, uint32_t, DeliveryResult>, size_t> losses_;
};

}  // namespace

TimelineSummary summarize_timeline(const Timeline& timeline, size_t max_lines) {
  std::vector<Line> lines = Summarizer(timeline).build();
  TimelineSummary result;
  result.omitted_lines = lines.size() - std::min(lines.size(), max_lines);
  size_t excess = result.omitted_lines;
  // Drop the oldest lines first, and important lines only if no others remain.
  for (const bool important : {false, true})
    std::erase_if(lines, [&](const Line& line) {
      if (excess == 0 || line.important != important) return false;
      --excess;
      return true;
    });
  for (const Line& line : lines)
    result.lines.push_back(absl::StrFormat("%4u.%06u s  %s", line.time_us / 1'000'000,
                                           line.time_us % 1'000'000,
                                           printable(line.text, kMaxLine)));
  return result;
}

}  // namespace vordb::sim

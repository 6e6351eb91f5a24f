#include "sim/export/mermaid.h"

#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/export/timeline_views.h"
#include "sim/replay/provenance.h"

namespace vordb::sim {

namespace {

constexpr size_t kMaxText = 120;

// Truncates `text` and writes as an entity every character that Mermaid might interpret (statement
// separators, entities, tags, directives and formulas).
std::string escaped(std::string_view text) {
  std::string result;
  for (const char c : to_single_line(text.substr(0, kMaxText))) {
    if (!std::string_view(";#%<>&$\\{}`").contains(c))
      result += c;
    else
      absl::StrAppend(&result, "#", int(c), ";");
  }
  if (text.size() > kMaxText) result += " ...";
  return result;
}

class Diagram {
 public:
  explicit Diagram(const Timeline& timeline)
      : timeline_(timeline), arrows_(collect_arrows(timeline)) {
    for (const Arrow& arrow : arrows_) {
      if (arrow.kind == Arrow::Kind::kRequest)
        arrow_labels_.emplace(arrow.send_event->number, arrow.label);
      if (arrow.kind == Arrow::Kind::kResponse)
        arrow_labels_.emplace(arrow.end_event->number, arrow.label);
    }
  }

  size_t arrows() const { return arrows_.size(); }

  std::string text() {
    absl::StrAppend(&text_, "sequenceDiagram\n    title ", escaped(format_title(timeline_)), "\n");
    if (!provenance().text().empty())
      absl::StrAppend(&text_, "    %% ", to_single_line(provenance().text()), "\n");
    name_participants();
    for (const TimelineFault* fault : faults_within(timeline_)) {
      if (fault->event < timeline_.events.front().number)
        note_all(absl::StrCat("since ", format_seconds(fault->begin_us), ", until ",
                              format_seconds(fault->end_us), ": ", fault->kind, ", ", fault->text));
    }
    for (const TimelineEvent& event : timeline_.events) add_event(event);
    while (violation_ < timeline_.violations.size()) add_violation();
    return text_;
  }

 private:
  void name_participants() {
    for (uint32_t node = 0; node < timeline_.nodes; ++node)
      add_participant({Lane::Kind::kNode, node});
    std::set<uint32_t> clients;  // those that appear in an arrow or a note
    for (const Arrow& arrow : arrows_) {
      if (arrow.kind != Arrow::Kind::kMessage)
        clients.insert((arrow.kind == Arrow::Kind::kRequest ? arrow.from : arrow.to).index);
    }
    for (const TimelineEvent& event : timeline_.events) {
      for (const TimelineNote& entry : event.notes) {
        if (entry.source.kind == EventSource::Kind::kClient) clients.insert(entry.source.index);
      }
    }
    for (const uint32_t client : clients) add_participant({Lane::Kind::kClient, client});
  }

  void add_participant(const Lane& lane) {
    const std::string name = timeline_.name_of(lane);
    absl::StrAppend(&text_, "    participant ", lane.id(),
                    name == lane.id() ? "" : " as " + escaped(name), "\n");
  }

  void add_event(const TimelineEvent& event) {
    if (phase_ != event.phase) {
      phase_ = event.phase;
      note_all("phase " + phase_);
    }
    if (event.kind == EventKind::kBoot) note(event.lane.id(), event, "boot");
    while (arrow_ < arrows_.size() && arrows_[arrow_].end_event == &event)
      add_arrow(arrows_[arrow_++]);
    for (const TimelineNote& entry : event.notes) {
      if (entry.source.kind == EventSource::Kind::kFault)
        note_all(absl::StrCat("[", event.number, "] ", format_seconds(event.time_us),
                              " fault: ", entry.source.name, ", ", entry.text));
      const bool is_client = entry.source.kind == EventSource::Kind::kClient;
      if (is_client && !arrow_labels_.contains({event.number, entry.text}))
        note(Lane{Lane::Kind::kClient, entry.source.index}.id(), event, entry.text);
    }
    while (violation_ < timeline_.violations.size() &&
           timeline_.violations[violation_].step <= event.number)
      add_violation();
  }

  void add_arrow(const Arrow& arrow) {
    const char* const line = arrow.result != DeliveryResult::kArrived ? "--x"
                             : arrow.kind == Arrow::Kind::kResponse   ? "-->>"
                                                                      : "->>";
    std::string label = absl::StrCat("[", arrow.end_event->number, "] ",
                                     format_seconds(arrow.end_event->time_us), " ", arrow.label);
    if (arrow.result != DeliveryResult::kArrived)
      absl::StrAppend(&label, " (", to_string(arrow.result), ")");
    absl::StrAppend(&text_, "    ", arrow.from.id(), line, arrow.to.id(), ": ", escaped(label),
                    "\n");
  }

  void add_violation() {
    const Violation& violation = timeline_.violations[violation_++];
    note_all(absl::StrCat("[", violation.step, "] ", format_seconds(violation.time_us),
                          " VIOLATION: ", to_string(violation.property), ", ", violation.text));
  }

  void note(const std::string& over, const TimelineEvent& event, const std::string& label) {
    absl::StrAppend(&text_, "    Note over ", over, ": ",
                    escaped(absl::StrCat("[", event.number, "] ", label)), "\n");
  }

  // Adds a note that spans all nodes.
  void note_all(const std::string& label) {
    absl::StrAppend(&text_, "    Note over n0", timeline_.nodes > 1 ? ",n" : "",
                    timeline_.nodes > 1 ? absl::StrCat(timeline_.nodes - 1) : "", ": ",
                    escaped(label), "\n");
  }

  const Timeline& timeline_;
  std::vector<Arrow> arrows_;
  // The client notes that already label an arrow, with their event numbers.
  std::set<std::pair<uint64_t, std::string>> arrow_labels_;
  std::string text_;
  std::string phase_;
  size_t arrow_ = 0;      // index of the next arrow
  size_t violation_ = 0;  // index of the next violation
};

}  // namespace

absl::StatusOr<std::string> to_mermaid(const Timeline& timeline) {
  Diagram diagram(timeline);
  if (diagram.arrows() <= kMaxMermaidArrows) return diagram.text();
  return absl::InvalidArgumentError(absl::StrCat(
      "has ", diagram.arrows(), " messages, requests and responses, but the diagram limit is ",
      kMaxMermaidArrows,
      timeline.is_flight_recording()
          ? ": export a shorter span with --from and --to"
          : ": export a range with --from-event and --until, or shorten the run with `vordb-sim "
            "shrink`"));
}

}  // namespace vordb::sim

#include "sim/report/page_data.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/replay/provenance.h"
#include "sim/replay/utc_time.h"

namespace vordb::sim {

namespace {

using Json = nlohmann::json;

// Interns strings, numbering them in order of first use.
class Strings {
 public:
  uint64_t add(std::string_view text) {
    const auto [it, added] = numbers_.try_emplace(std::string(text), texts_.size());
    if (added) texts_.push_back(it->first);
    return it->second;
  }
  const Json& texts() const { return texts_; }

 private:
  std::map<std::string, uint64_t> numbers_;
  Json texts_ = Json::array();
};

// Lane 0 is the simulator, followed by the nodes and then the clients.
uint64_t lane_number(const Timeline& timeline, const Lane& lane) {
  switch (lane.kind) {
    case Lane::Kind::kNode:
      return 1 + uint64_t{lane.index};
    case Lane::Kind::kClient:
      return 1 + uint64_t{timeline.nodes} + lane.index;
    case Lane::Kind::kRun:
      break;
  }
  return 0;
}

// JavaScript numbers are exact only up to 2^53, so "never" is encoded as -1.
int64_t end_of(uint64_t end_us) { return end_us == UINT64_MAX ? -1 : int64_t(end_us); }

// Most events have no payload, so a zero digest gets a short encoding.
Json digest_text(uint64_t digest) {
  return digest == 0 ? Json(0) : Json(absl::StrCat(absl::Hex(digest, absl::kZeroPad16)));
}

class RunData {
 public:
  RunData(const Timeline& timeline, Strings& strings) : timeline_(timeline), strings_(strings) {}

  Json build(const std::string& recording, const BlameResult* blame) {
    Json run = {{"recording", recording},
                {"scenario", timeline_.scenario},
                // A string, because a JavaScript number cannot hold 64 bits.
                {"seed", absl::StrCat(timeline_.seed)},
                {"nodes", timeline_.nodes},
                {"clients", timeline_.clients},
                {"client_names", timeline_.client_names},
                {"focus", timeline_.focus},
                {"complete", timeline_.is_complete},
                {"outcome", to_string(timeline_.outcome)},
                {"divergence", timeline_.divergence},
                {"first", timeline_.events.front().number}};
    if (timeline_.is_flight_recording()) run["flight"] = flight();
    run["events"] = events();
    run["messages"] = messages();
    run["notes"] = notes();
    run["faults"] = Json::array();
    for (const TimelineFault& fault : timeline_.faults)
      run["faults"].push_back({strings_.add(fault.kind), strings_.add(fault.text), fault.event,
                               fault.begin_us, fault.end_us});
    run["downtimes"] = Json::array();
    for (const TimelineDowntime& downtime : timeline_.downtimes)
      run["downtimes"].push_back({downtime.node, strings_.add(downtime.reason), downtime.event,
                                  downtime.begin_us, end_of(downtime.end_us)});
    run["violations"] = Json::array();
    for (const Violation& violation : timeline_.violations)
      run["violations"].push_back(
          {to_string(violation.property), violation.step, violation.time_us, violation.text});
    if (blame != nullptr) run["blame"] = blame_of(*blame);
    return run;
  }

 private:
  static Json blame_of(const BlameResult& blame) {
    Json json = {{"forks", blame.forks}, {"curve", Json::array()}, {"jumps", Json::array()}};
    for (const BlamePoint& point : blame.curve)
      json["curve"].push_back(Json::array({point.event, point.failed_forks}));
    for (const BlameJump& jump : blame.jumps)
      json["jumps"].push_back(Json::array({jump.last_decision.event, describe_jump(blame, jump)}));
    return json;
  }

  Json flight() const {
    Json calls = Json::array();
    for (const TimelineEvent& event : timeline_.events) calls.push_back(event.call);
    return {{"origin", format_utc(timeline_.origin_us / 1000)},
            {"node_ids", timeline_.node_ids},
            {"directories", timeline_.directories},
            {"calls", std::move(calls)}};
  }

  // One array per field. Monotonic values are delta-encoded.
  Json events() {
    Json columns = Json::object();
    uint64_t time_us = 0, draws = 0;
    for (const TimelineEvent& event : timeline_.events) {
      columns["cause"].push_back(event.cause);
      columns["time"].push_back(event.time_us - std::exchange(time_us, event.time_us));
      columns["draws"].push_back(event.draws - std::exchange(draws, event.draws));
      columns["lane"].push_back(lane_number(timeline_, event.lane));
      columns["start_id"].push_back(event.start_id);
      columns["shard"].push_back(event.shard);
      columns["kind"].push_back(int(event.kind));
      columns["phase"].push_back(strings_.add(event.phase));
      columns["input"].push_back(strings_.add(event.input));
      columns["digest"].push_back(digest_text(event.digest));
    }
    return columns;
  }

  Json messages() {
    const std::vector<bool> in_order = arrived_in_order(timeline_);
    Json rows = Json::array();
    for (size_t index = 0; index < timeline_.events.size(); ++index) {
      for (const TimelineMessage& message : timeline_.events[index].received_messages)
        rows.push_back(message_row(index, true, in_order[index], message));
      for (const TimelineMessage& message : timeline_.events[index].lost_messages)
        rows.push_back(message_row(index, false, true, message));
    }
    return rows;
  }

  Json message_row(size_t index, bool arrived, bool in_order, const TimelineMessage& message) {
    return Json::array({index, int(arrived), int(!in_order), message.from, message.to,
                        int(message.result), strings_.add(message.name), strings_.add(message.body),
                        message.bytes});
  }

  Json notes() {
    Json rows = Json::array();
    for (const TimelineNote& note : timeline_.initial_notes)
      rows.push_back(
          Json::array({-1, strings_.add(timeline_.name_of(note.source)), strings_.add(note.text)}));
    for (size_t index = 0; index < timeline_.events.size(); ++index) {
      for (const TimelineNote& note : timeline_.events[index].notes) {
        rows.push_back(Json::array(
            {index, strings_.add(timeline_.name_of(note.source)), strings_.add(note.text)}));
        if (!note.changes.empty()) rows.back().push_back(changes_of(note));
      }
    }
    return rows;
  }

  // Interning pays off here: the new value of one change is usually the old value of the next.
  Json changes_of(const TimelineNote& note) {
    Json changes = Json::array();
    for (const StateChange& change : note.changes)
      changes.push_back(Json::array(
          {strings_.add(change.field), strings_.add(change.before), strings_.add(change.after)}));
    return changes;
  }

  const Timeline& timeline_;
  Strings& strings_;
};

template <typename Enum>
Json names_of(int count) {
  Json names = Json::array();
  for (int i = 0; i < count; ++i) names.push_back(to_string(Enum(i)));
  return names;
}

// Escapes the HTML metacharacters, so that the JSON cannot close its script element.
std::string escape_for_script(const std::string& json) {
  std::string safe;
  safe.reserve(json.size());
  for (const char c : json) {
    if (c == '<' || c == '>' || c == '&') {
      absl::StrAppend(&safe, "\\u00", absl::Hex(c, absl::kZeroPad2));
    } else {
      safe += c;
    }
  }
  return safe;
}

absl::Status too_long(const PageRun& run) {
  return absl::InvalidArgumentError(
      absl::StrCat(run.recording, ": a report is limited to ", kMaxPageEvents,
                   " events; select a range with --from-event and --until, or reduce the run with "
                   "`vordb-sim shrink`"));
}

}  // namespace

TimelineBounds page_bounds(const TimelineBounds& requested_bounds) {
  const bool fits = requested_bounds.until < requested_bounds.from + kMaxPageEvents;
  return {requested_bounds.from,
          fits ? requested_bounds.until : requested_bounds.from + kMaxPageEvents, true};
}

absl::StatusOr<std::string> page_data(const std::vector<PageRun>& runs) {
  Strings strings;
  Json page = {
      {"kinds", names_of<EventKind>(kEventKinds)},
      {"delivery_results", names_of<DeliveryResult>(int(DeliveryResult::kReceiverDown) + 1)},
      {"runs", Json::array()},
      {"provenance", provenance().text()},
      {"first_difference", 0}};
  for (const PageRun& run : runs) {
    if (run.timeline.events.empty())
      return absl::InvalidArgumentError(
          run.recording + ": no events in the selected range; change --from-event or --until");
    if (run.timeline.events.size() > kMaxPageEvents) return too_long(run);
    page["runs"].push_back(RunData(run.timeline, strings).build(run.recording, run.blame));
  }
  if (runs.size() == 2)
    page["first_difference"] = first_difference(runs[0].timeline, runs[1].timeline);
  page["strings"] = strings.texts();
  return escape_for_script(page.dump(-1, ' ', false, Json::error_handler_t::replace));
}

uint64_t first_difference(const Timeline& a, const Timeline& b) {
  const size_t shared = std::min(a.events.size(), b.events.size());
  for (size_t index = 0; index < shared; ++index) {
    const TimelineEvent& left = a.events[index];
    const TimelineEvent& right = b.events[index];
    const bool same =
        left.kind == right.kind && left.lane == right.lane && left.digest == right.digest;
    if (!same) return left.number;
  }
  if (a.events.size() == b.events.size()) return 0;
  return (a.events.size() > shared ? a : b).events[shared].number;
}

std::vector<bool> arrived_in_order(const Timeline& timeline) {
  std::vector<bool> in_order(timeline.events.size(), true);
  std::map<std::pair<uint32_t, uint32_t>, uint64_t> newest;  // latest send event per link
  for (size_t index = 0; index < timeline.events.size(); ++index) {
    const TimelineEvent& event = timeline.events[index];
    for (const TimelineMessage& message : event.received_messages) {
      uint64_t& sent = newest[{message.from, message.to}];
      in_order[index] = event.cause >= sent;
      sent = std::max(sent, event.cause);
    }
  }
  return in_order;
}

}  // namespace vordb::sim

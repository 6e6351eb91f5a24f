#include "sim/export/perfetto.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/export/timeline_views.h"
#include "sim/replay/provenance.h"

namespace vordb::sim {

namespace {

using Json = nlohmann::json;

constexpr uint64_t kNsPerUs = 1000;  // nanoseconds per microsecond

// Simulated events take no time, but a slice of length zero would be invisible.
constexpr uint64_t kSliceNs = 20 * kNsPerUs;

// Thread IDs are unique across processes, because viewers sort and select by them.
constexpr uint64_t kThreadsPerProcess = 100'000;
constexpr uint64_t kRunProcess = 1;
constexpr uint64_t kClientProcess = 2;
constexpr uint64_t kFirstNodeProcess = 3;

struct Track {
  uint64_t process = kRunProcess;
  uint64_t thread = kRunProcess * kThreadsPerProcess;
};
constexpr Track kPhases{kRunProcess, kRunProcess * kThreadsPerProcess + 1};

Track track_of(const TimelineEvent& event) {
  switch (event.lane.kind) {
    case Lane::Kind::kNode: {
      const uint64_t process = kFirstNodeProcess + event.lane.index;
      return {process, process * kThreadsPerProcess + event.shard};
    }
    case Lane::Kind::kClient:
      return {kClientProcess, kClientProcess * kThreadsPerProcess + event.lane.index};
    case Lane::Kind::kRun:
      break;
  }
  return {};
}

std::string process_name(const Timeline& timeline, const TimelineEvent& event) {
  switch (event.lane.kind) {
    case Lane::Kind::kNode:
      if (timeline.is_flight_recording()) return timeline.name_of(event.lane);
      return absl::StrCat("node ", event.lane.index);
    case Lane::Kind::kClient:
      return "clients";
    case Lane::Kind::kRun:
      break;
  }
  return "run";
}

std::string thread_name(const Timeline& timeline, const TimelineEvent& event) {
  switch (event.lane.kind) {
    case Lane::Kind::kNode:
      return absl::StrCat("shard ", event.shard);
    case Lane::Kind::kClient:
      return timeline.name_of(EventSource::client(event.lane.index));
    case Lane::Kind::kRun:
      break;
  }
  return "faults and checks";
}

Json notes_of(const Timeline& timeline, const std::vector<TimelineNote>& notes) {
  Json result = Json::array();
  for (const TimelineNote& note : notes)
    result.push_back(timeline.name_of(note.source) + ": " + note.text);
  return result;
}

struct Slice {
  uint64_t begin_ns = 0;
  uint64_t length_ns = 0;
};

std::string microseconds(uint64_t ns) {
  char text[40];
  std::snprintf(text, sizeof text, "%llu.%03llu", static_cast<unsigned long long>(ns / kNsPerUs),
                static_cast<unsigned long long>(ns % kNsPerUs));
  return text;
}

// Slices of one thread must not overlap. Events with the same thread and timestamp, of which there
// may be hundreds, are spread in order over that microsecond, and each slice ends no later than the
// next one starts.
std::vector<Slice> slices_of(const Timeline& timeline) {
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> group_sizes;  // by thread and timestamp
  std::vector<uint64_t> ranks;                                    // each event's rank in its group
  ranks.reserve(timeline.events.size());
  for (const TimelineEvent& event : timeline.events)
    ranks.push_back(group_sizes[{track_of(event).thread, event.time_us}]++);
  std::vector<Slice> slices(timeline.events.size());
  std::map<uint64_t, uint64_t> next_ns;  // by thread
  for (size_t i = slices.size(); i-- > 0;) {
    const TimelineEvent& event = timeline.events[i];
    const uint64_t thread = track_of(event).thread;
    const uint64_t group_size = group_sizes[{thread, event.time_us}];
    slices[i] = {event.time_us * kNsPerUs + ranks[i] * kNsPerUs / group_size, kSliceNs};
    if (const auto next = next_ns.find(thread); next != next_ns.end())
      slices[i].length_ns = std::min(kSliceNs, next->second - slices[i].begin_ns);
    next_ns[thread] = slices[i].begin_ns;
  }
  return slices;
}

class Document {
 public:
  explicit Document(const Timeline& timeline)
      : timeline_(timeline),
        arrows_(collect_arrows(timeline)),
        sent_(timeline.events.size()),
        ended_(timeline.events.size()) {
    for (const Arrow& arrow : arrows_) {
      ended_[index_of(timeline, *arrow.end_event)].push_back(&arrow);
      if (arrow.send_event && arrow.result == DeliveryResult::kArrived)
        sent_[index_of(timeline, *arrow.send_event)].push_back(&arrow);
    }
  }

  std::string text() {
    name_tracks();
    for (const TimelinePhase& phase : collect_phases(timeline_))
      add_slice({phase.first_event->time_us * kNsPerUs,
                 (phase.end_us - phase.first_event->time_us) * kNsPerUs},
                kPhases, {{"cat", "phase"}, {"name", phase.name}});
    add_faults();
    const std::vector<Slice> slices = slices_of(timeline_);
    for (size_t i = 0; i < timeline_.events.size(); ++i) add_event(i, slices[i]);
    for (const Violation& violation : timeline_.violations)
      add("i", violation.time_us * kNsPerUs, {},
          {{"cat", "violation"},
           {"name", absl::StrCat("violated ", to_string(violation.property))},
           {"s", "g"},
           {"args", {{"event", violation.step}, {"text", violation.text}}}});
    Json about = {{"run", format_title(timeline_)},
                  {"beginning", notes_of(timeline_, timeline_.initial_notes)}};
    if (!provenance().text().empty()) about["provenance"] = provenance().text();
    return absl::StrCat("{\"traceEvents\":[\n", lines_, "\n],\n\"displayTimeUnit\":\"ns\",\n",
                        "\"otherData\":", dump(about), "}\n");
  }

 private:
  static std::string dump(const Json& json) {
    return json.dump(-1, ' ', false, Json::error_handler_t::replace);
  }

  void add_line(const std::string& line) {
    absl::StrAppend(&lines_, lines_.empty() ? "" : ",\n", line);
  }

  // `json` must not be empty. Times are prepended as text to keep their decimal fractions exact.
  void add(const char* type, uint64_t time_ns, const Track& track, Json json) {
    append(absl::StrCat("\"ts\":", microseconds(time_ns)), type, track, std::move(json));
  }

  void add_slice(const Slice& slice, const Track& track, Json json) {
    append(absl::StrCat("\"ts\":", microseconds(slice.begin_ns),
                        ",\"dur\":", microseconds(slice.length_ns)),
           "X", track, std::move(json));
  }

  void append(const std::string& times, const char* type, const Track& track, Json json) {
    json["ph"] = type;
    json["pid"] = track.process;
    json["tid"] = track.thread;
    add_line(absl::StrCat("{", times, ",", dump(json).substr(1)));
  }

  void name(const char* type, const Track& track, const std::string& name) {
    add_line(dump({{"ph", "M"},
                   {"name", type},
                   {"pid", track.process},
                   {"tid", track.thread},
                   {"args", {{"name", name}}}}));
  }

  // Names only the tracks that have events.
  void name_tracks() {
    std::map<uint64_t, const TimelineEvent*> first;
    for (const TimelineEvent& event : timeline_.events)
      first.emplace(track_of(event).thread, &event);
    name("process_name", kPhases, "run");
    name("thread_name", kPhases, "phases");
    uint64_t process = kRunProcess;
    for (const auto& [thread, event] : first) {
      const Track track = track_of(*event);
      if (track.process != process) name("process_name", track, process_name(timeline_, *event));
      process = track.process;
      name("thread_name", track, thread_name(timeline_, *event));
    }
  }

  void add_faults() {
    uint64_t id = 0;
    for (const TimelineFault* fault : faults_within(timeline_)) {
      const Json key = {
          {"cat", "fault"}, {"name", fault->kind}, {"id", absl::StrCat("fault", ++id)}};
      Json begin = key;
      begin["args"] = {{"event", fault->event}, {"description", fault->text}};
      add("b", fault->begin_us * kNsPerUs, {}, std::move(begin));
      add("e", fault->end_us * kNsPerUs, {}, key);
    }
  }

  // Flow events must directly follow their slice, because viewers bind them to the open slice.
  void add_event(size_t index, const Slice& slice) {
    const TimelineEvent& event = timeline_.events[index];
    const Track track = track_of(event);
    Json args = {{"number", event.number},
                 {"cause", event.cause},
                 {"phase", event.phase},
                 {"draws", event.draws},
                 {"start_id", event.start_id}};
    if (!event.input.empty()) args["input"] = event.input;
    if (!event.received_messages.empty()) args["message"] = event.received_messages[0].body;
    if (!event.notes.empty()) args["notes"] = notes_of(timeline_, event.notes);
    const std::string kind = to_string(event.kind);
    add_slice(slice, track,
              {{"cat", kind},
               {"name", event.input.empty() ? kind : event.input},
               {"args", std::move(args)}});
    const auto is_lost = [](const Arrow* arrow) {
      return arrow->result != DeliveryResult::kArrived;
    };
    const auto lost = uint64_t(std::count_if(ended_[index].begin(), ended_[index].end(), is_lost));
    uint64_t lost_index = 0;
    for (const Arrow* arrow : ended_[index]) {
      if (is_lost(arrow)) {
        // Place it inside the slice: viewers do not draw an instant event at a slice's start.
        const uint64_t offset_ns = slice.length_ns * ++lost_index / (lost + 1);
        add_lost(*arrow, track, slice.begin_ns + std::max<uint64_t>(offset_ns, 1));
      } else if (arrow->send_event) {
        Json flow = flow_of(*arrow);
        flow["bp"] = "e";
        add("f", slice.begin_ns, track, std::move(flow));
      }
    }
    for (const Arrow* arrow : sent_[index]) add("s", slice.begin_ns, track, flow_of(*arrow));
  }

  // An event has at most one arrival, so its number identifies the arrow.
  static Json flow_of(const Arrow& arrow) {
    return {{"cat", to_string(arrow.kind)},
            {"name", to_string(arrow.kind)},
            {"id", arrow.end_event->number}};
  }

  void add_lost(const Arrow& arrow, const Track& track, uint64_t time_ns) {
    Json args = {{"from", timeline_.name_of(arrow.from)},
                 {"to", timeline_.name_of(arrow.to)},
                 {"why", to_string(arrow.result)}};
    if (arrow.message) args["message"] = arrow.message->body;
    if (arrow.send_event) args["sent"] = arrow.send_event->number;
    add("i", time_ns, track,
        {{"cat", "lost"},
         {"name", absl::StrCat("lost: ", arrow.label)},
         {"s", "t"},
         {"args", std::move(args)}});
  }

  const Timeline& timeline_;
  std::vector<Arrow> arrows_;
  std::vector<std::vector<const Arrow*>> sent_;   // per event: arrows it sent that arrive
  std::vector<std::vector<const Arrow*>> ended_;  // per event: arrows that end there
  std::string lines_;
};

}  // namespace

std::string to_perfetto(const Timeline& timeline) { return Document(timeline).text(); }

}  // namespace vordb::sim

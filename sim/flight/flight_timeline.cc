#include "sim/flight/flight_timeline.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/flight/call_collector.h"
#include "sim/replay/utc_time.h"

namespace vordb::sim {

namespace {

// The time span that the recording of one process covers on all of its shards, in Unix time.
struct RecordedProcess {
  std::string directory;
  std::string node_id;
  uint64_t begin_ms = 0;
  uint64_t end_ms = 0;
  bool has_start = true;  // the recording begins with the start of the process
  uint64_t first_shard_end_ms = UINT64_MAX;

  // A shard gets a call at least once per tick, so one that ends much earlier than the others hung.
  uint64_t incident_ms() const {
    constexpr uint64_t kHungShardMs = 1'000;
    return end_ms - std::min(first_shard_end_ms, end_ms) > kHungShardMs ? first_shard_end_ms
                                                                        : end_ms;
  }
};

// Sorted by node and time.
std::vector<RecordedProcess> processes_of(const std::vector<ShardRecording>& recordings) {
  std::map<std::string, RecordedProcess> by_directory;
  for (const ShardRecording& recording : recordings) {
    RecordedProcess& process = by_directory[recording.directory];
    process.directory = recording.directory;
    process.node_id = recording.header().node_id;
    process.has_start &= recording.header().start.calls == 0;
    process.begin_ms = std::max(process.begin_ms, recording.segments.front().begin_ms);
    process.end_ms = std::max(process.end_ms, recording.end().wall_ms);
    if (recording.end().calls > 0)
      process.first_shard_end_ms = std::min(process.first_shard_end_ms, recording.end().wall_ms);
  }
  std::vector<RecordedProcess> processes;
  processes.reserve(by_directory.size());
  for (auto& [directory, process] : by_directory) processes.push_back(std::move(process));
  std::stable_sort(processes.begin(), processes.end(), [](const auto& a, const auto& b) {
    return std::tie(a.node_id, a.end_ms) < std::tie(b.node_id, b.end_ms);
  });
  return processes;
}

CallSelection select_calls(const std::vector<ShardRecording>& recordings,
                           const std::vector<RecordedProcess>& processes,
                           const FlightTimelineOptions& options) {
  constexpr uint64_t kNever = UINT64_MAX / 2000;
  CallSelection selection{options.from_ms.value_or(0),
                          std::min(kNever, options.to_ms.value_or(kNever)), options.key,
                          options.include_values, options.max_events};
  if (options.key || (options.from_ms && options.to_ms)) return selection;
  if (!options.from_ms && !options.to_ms) {
    for (const RecordedProcess& process : processes)
      selection.to_ms = std::min(selection.to_ms, process.incident_ms());
  }
  std::vector<uint64_t> times;
  for (const ShardRecording& recording : recordings) {
    for (const RecordedSegment& segment : recording.segments) {
      for (const uint64_t ms : call_times_ms(segment)) {
        if (selection.from_ms <= ms && ms <= selection.to_ms) times.push_back(ms);
      }
    }
  }
  if (times.size() <= options.default_calls) return selection;
  const auto count = std::ptrdiff_t(options.default_calls);
  const auto limit = options.from_ms ? times.begin() + count : times.end() - count;
  std::nth_element(times.begin(), limit, times.end());
  (options.from_ms ? selection.to_ms : selection.from_ms) = *limit;
  return selection;
}

class TimelineMerger {
 public:
  TimelineMerger(std::vector<RecordedProcess> processes, const CallSelection& selection)
      : processes_(std::move(processes)), selection_(selection) {
    for (const RecordedProcess& process : processes_) {
      node_index(process.node_id);
      timeline_.directories.push_back(process.directory);
    }
    timeline_.scenario = "flight recording of " + absl::StrJoin(timeline_.node_ids, ", ");
    timeline_.clients = uint32_t(timeline_.node_ids.size());
  }

  void add_shard(const ShardRecording& recording, ShardReplayOptions options) {
    const auto process = uint32_t(
        std::find(timeline_.directories.begin(), timeline_.directories.end(), recording.directory) -
        timeline_.directories.begin());
    CallCollector collector(selection_, process, recording.header().shard);
    options.from_wall_ms =
        selection_.from_ms - std::min(selection_.from_ms, CallCollector::kArrivalMarginMs);
    options.observer = &collector;
    const ShardReplayResult result = replay_shard(recording, options);
    collector.finish();
    Stream& stream = streams_.emplace_back();
    stream.node = node_index(recording.header().node_id);
    stream.events = std::move(collector.events);
    stream.causes.resize(stream.events.size());
    for (const uint64_t digest : collector.hidden_arrivals) arrivals_.insert({digest, stream.node});
    if (!result.failure.empty()) {
      stream.failed_call = result.last.calls;
      stream.failure = result.failure;
      failed_processes_.insert(process);
    }
    std::vector<std::string> problems = result.corruption;
    if (!result.divergence.empty()) problems.push_back(result.divergence);
    for (const std::string& problem : problems) {
      absl::StrAppend(&timeline_.divergence, timeline_.divergence.empty() ? "" : "; ",
                      recording.name(), ": ", problem);
    }
    timeline_.shards = std::max(timeline_.shards, uint16_t(recording.header().shard + 1));
    event_count_ += stream.events.size();
  }

  uint64_t event_count() const { return event_count_; }
  const std::string& problems() const { return timeline_.divergence; }

  Timeline merge() {
    pair_transfers();
    for (Stream* next = next_stream(); next != nullptr; next = next_stream()) append_event(*next);
    timeline_.nodes = uint32_t(timeline_.node_ids.size());
    timeline_.origin_us = timeline_.events.front().time_us / 1000 * 1000;
    for (TimelineEvent& event : timeline_.events) event.time_us -= timeline_.origin_us;
    for (Violation& violation : timeline_.violations) violation.time_us -= timeline_.origin_us;
    add_downtimes();
    return std::move(timeline_);
  }

 private:
  struct EventRef {
    size_t stream = 0;
    size_t index = 0;
  };
  struct Stream {
    uint32_t node = 0;
    std::vector<CollectedEvent> events;
    std::vector<std::optional<EventRef>> causes;  // by event
    std::vector<uint64_t> numbers;                // of the events that are in the timeline so far
    uint64_t failed_call = 0;
    std::string failure;
  };
  struct Send {
    EventRef event;
    const Transfer* transfer = nullptr;
    uint64_t time_us = 0;
    size_t used_by = SIZE_MAX;  // the last stream that was paired with it
  };

  uint32_t node_index(const std::string& node_id) {
    std::vector<std::string>& ids = timeline_.node_ids;
    const auto found = std::find(ids.begin(), ids.end(), node_id);
    if (found != ids.end()) return uint32_t(found - ids.begin());
    ids.push_back(node_id);
    return uint32_t(ids.size() - 1);
  }

  // Identical messages are indistinguishable, so an arrival is paired with the send that is closest
  // in time. One send can reach several shards of a node.
  void pair_transfers() {
    std::map<uint64_t, std::vector<Send>> sends;
    for (size_t stream = 0; stream < streams_.size(); ++stream) {
      for (size_t index = 0; index < streams_[stream].events.size(); ++index) {
        const CollectedEvent& sender = streams_[stream].events[index];
        for (const Transfer& sent : sender.sent)
          sends[sent.digest].push_back({{stream, index}, &sent, sender.event.time_us});
      }
    }
    for (size_t stream = 0; stream < streams_.size(); ++stream) {
      for (size_t index = 0; index < streams_[stream].events.size(); ++index) {
        const CollectedEvent& receiver = streams_[stream].events[index];
        if (!receiver.received) continue;
        arrivals_.insert({receiver.received->digest, streams_[stream].node});
        Send* closest = closest_send(sends[receiver.received->digest], receiver, {stream, index});
        if (closest == nullptr) continue;
        closest->used_by = stream;
        streams_[stream].causes[index] = closest->event;
      }
    }
  }

  static Send* closest_send(std::vector<Send>& sends, const CollectedEvent& receiver, EventRef at) {
    const uint64_t time_us = receiver.event.time_us;
    const auto distance = [&](const Send& send) {
      return std::max(send.time_us, time_us) - std::min(send.time_us, time_us);
    };
    Send* closest = nullptr;
    for (Send& send : sends) {
      const bool is_later = send.event.stream == at.stream && send.event.index >= at.index;
      const bool is_for_other =
          send.transfer->to != 0 && send.transfer->to != receiver.received->to;
      if (send.used_by == at.stream || is_later || is_for_other) continue;
      if (closest == nullptr || distance(send) < distance(*closest)) closest = &send;
    }
    return closest;
  }

  // Returns 0 if the event is not in the timeline yet.
  uint64_t number_of(const EventRef& event) const {
    const std::vector<uint64_t>& numbers = streams_[event.stream].numbers;
    return event.index < numbers.size() ? numbers[event.index] : 0;
  }

  // Returns the stream with the earliest event whose cause is in the timeline. If a wrong pairing
  // has made a cycle, the earliest event loses its cause.
  Stream* next_stream() {
    const auto rank = [&](const Stream& stream) {
      const size_t index = stream.numbers.size();
      const std::optional<EventRef>& cause = stream.causes[index];
      return std::pair(cause && number_of(*cause) == 0, stream.events[index].event.time_us);
    };
    Stream* next = nullptr;
    for (Stream& stream : streams_) {
      if (stream.numbers.size() == stream.events.size()) continue;
      if (next == nullptr || rank(stream) < rank(*next)) next = &stream;
    }
    return next;
  }

  void append_event(Stream& stream) {
    CollectedEvent& collected = stream.events[stream.numbers.size()];
    const std::optional<EventRef>& cause = stream.causes[stream.numbers.size()];
    TimelineEvent event = std::move(collected.event);
    const uint64_t own_time_us = event.time_us;
    event.number = timeline_.events.size() + 1;
    event.cause = cause ? number_of(*cause) : 0;
    event.lane.index = stream.node;
    if (!timeline_.events.empty())
      event.time_us = std::max(event.time_us, timeline_.events.back().time_us);
    for (TimelineNote& note : event.notes) note.source.index = stream.node;
    if (collected.received && collected.received->message) {
      TimelineMessage& message = event.received_messages.emplace_back(*collected.received->message);
      message.from = cause ? streams_[cause->stream].node : node_index(collected.received->peer);
      message.to = stream.node;
    }
    for (const Transfer& sent : collected.sent) {
      const std::optional<DeliveryResult> loss = loss_of(sent, own_time_us / 1000);
      if (!loss) continue;
      TimelineMessage& message = event.lost_messages.emplace_back(*sent.message);
      message.from = stream.node;
      message.to = node_index(sent.peer);
      message.result = *loss;
    }
    if (event.call != 0 && event.call == stream.failed_call) {
      timeline_.violations.push_back(
          {Property::kAssertionsHold, event.number, event.time_us, stream.failure});
      timeline_.outcome = RunOutcome::kViolation;
      timeline_.is_complete = true;
    }
    stream.numbers.push_back(event.number);
    timeline_.events.push_back(std::move(event));
  }

  // Whether the process is known to have ended with its recording.
  bool has_stopped(size_t process) const {
    const bool is_restarted = process + 1 < processes_.size() &&
                              processes_[process + 1].node_id == processes_[process].node_id &&
                              processes_[process + 1].has_start &&
                              processes_[process + 1].begin_ms > processes_[process].end_ms;
    return is_restarted || failed_processes_.contains(uint32_t(process));
  }

  // Returns nullopt if the message arrived, or if the recordings cannot tell.
  std::optional<DeliveryResult> loss_of(const Transfer& sent, uint64_t sent_ms) {
    if (!sent.message) return std::nullopt;
    std::optional<DeliveryResult> loss;
    for (size_t index = 0; index < processes_.size(); ++index) {
      const RecordedProcess& process = processes_[index];
      if (process.node_id != sent.peer) continue;
      if (arrivals_.contains({sent.digest, node_index(sent.peer)})) return std::nullopt;
      if (process.begin_ms > sent_ms) break;
      const bool is_covered = sent_ms + CallCollector::kArrivalMarginMs <= process.end_ms;
      loss = is_covered           ? std::optional(DeliveryResult::kLost)
             : has_stopped(index) ? std::optional(DeliveryResult::kReceiverDown)
                                  : std::nullopt;
    }
    return loss;
  }

  // A node is shown as down outside of its recordings.
  void add_downtimes() {
    const auto relative_us = [&](uint64_t ms) {
      return std::max(ms * 1000, timeline_.origin_us) - timeline_.origin_us;
    };
    for (size_t index = 0; index < processes_.size(); ++index) {
      const RecordedProcess& process = processes_[index];
      TimelineDowntime downtime{node_index(process.node_id),
                                has_stopped(index) ? "stopped" : "end of the recording", 0,
                                relative_us(process.end_ms + 1)};
      for (const TimelineEvent& event : timeline_.events) {
        if (event.start_id != index) continue;
        downtime.event = event.number;
        if (process.end_ms <= selection_.to_ms) downtime.begin_us = event.time_us + 1;
      }
      if (index + 1 < processes_.size() && processes_[index + 1].node_id == process.node_id)
        downtime.end_us = relative_us(processes_[index + 1].begin_ms);
      if (process.end_ms <= selection_.to_ms && downtime.begin_us < downtime.end_us)
        timeline_.downtimes.push_back(std::move(downtime));
    }
    std::stable_sort(timeline_.downtimes.begin(), timeline_.downtimes.end(),
                     [](const auto& a, const auto& b) { return a.begin_us < b.begin_us; });
  }

  const std::vector<RecordedProcess> processes_;
  const CallSelection& selection_;
  std::vector<Stream> streams_;
  std::set<std::pair<uint64_t, uint32_t>> arrivals_;  // digest and node
  std::set<uint32_t> failed_processes_;
  uint64_t event_count_ = 0;
  Timeline timeline_;
};

std::string describe_spans(const std::vector<RecordedProcess>& processes) {
  std::string text;
  for (const RecordedProcess& process : processes) {
    absl::StrAppend(&text, "\n  ", process.directory, ": ", format_utc(process.begin_ms), " to ",
                    format_utc(process.end_ms));
  }
  return text;
}

}  // namespace

absl::StatusOr<Timeline> build_flight_timeline(const std::vector<ShardRecording>& recordings,
                                               const FlightTimelineOptions& options) {
  const std::vector<RecordedProcess> processes = processes_of(recordings);
  for (size_t i = 1; i < processes.size(); ++i) {
    const RecordedProcess& earlier = processes[i - 1];
    if (processes[i].node_id != earlier.node_id || processes[i].begin_ms >= earlier.end_ms)
      continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "two recordings of ", earlier.node_id,
        " overlap; specify only one of them. The recordings cover:", describe_spans(processes)));
  }
  const CallSelection selection = select_calls(recordings, processes, options);
  TimelineMerger merger(processes, selection);
  for (const ShardRecording& recording : recordings) {
    merger.add_shard(recording, options.replay);
    if (merger.event_count() <= options.max_events) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("the selection has more than ", options.max_events,
                     " events; narrow it with --from, --to or --key. The recordings cover:",
                     describe_spans(processes)));
  }
  if (merger.event_count() == 0 && !merger.problems().empty())
    return absl::InvalidArgumentError("no selected call could be replayed: " + merger.problems());
  if (merger.event_count() == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("no recorded call matches the selection; check --from, --to and --key. The "
                     "recordings cover:",
                     describe_spans(processes)));
  }
  return merger.merge();
}

}  // namespace vordb::sim

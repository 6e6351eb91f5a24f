#include "sim/replay/timeline.h"

#include <algorithm>

#include "proto/peer.pb.h"
#include "sim/replay/recording.h"
#include "sim/replay/replay.h"
#include "sim/replay/utc_time.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

TimelineMessage make_timeline_message(const PeerDelivery& delivery) {
  constexpr size_t kMaxBody = 400;
  TimelineMessage message;
  message.from = delivery.from;
  message.to = delivery.to;
  message.result = delivery.result;
  message.bytes = delivery.bytes.size();
  message.name = peer_message_name(delivery.bytes);
  pb::PeerMessage parsed;
  if (!parsed.ParseFromArray(delivery.bytes.data(), int(delivery.bytes.size()))) return message;
  message.body = parsed.ShortDebugString();
  if (message.body.size() > kMaxBody) message.body = message.body.substr(0, kMaxBody) + " ...";
  return message;
}

Lane lane_of(const Event& event) {
  switch (event.kind) {
    case EventKind::kFault:
    case EventKind::kCheck:
    case EventKind::kOperator:
    case EventKind::kOpenLoop:
    case EventKind::kRedisLoad:
    case EventKind::kBucketChange:
    case EventKind::kExit:
    case EventKind::kScriptedStep:
      return {};
    default:
      return {is_client_event(event.kind) ? Lane::Kind::kClient : Lane::Kind::kNode, event.actor};
  }
}

void TimelineWriter::begin_at(uint64_t events, uint64_t now_us) {
  number_ = events;
  now_us_ = now_us;
  in_bounds_ = false;
}

void TimelineWriter::on_event(const Event& event, uint64_t draws) {
  ++number_;
  now_us_ = event.time_us;
  in_bounds_ = bounds_.from <= number_ && number_ <= bounds_.until;
  if (!in_bounds_) return;
  TimelineEvent entry;
  entry.number = number_;
  entry.cause = event.cause;
  entry.time_us = event.time_us;
  entry.draws = draws;
  entry.digest = event.digest;
  entry.lane = lane_of(event);
  if (entry.lane.kind == Lane::Kind::kClient)
    timeline_.clients = std::max(timeline_.clients, event.actor + 1);
  entry.start_id = event.start_id;
  entry.shard = event.kind == EventKind::kReply ? 0 : event.shard;
  entry.kind = event.kind;
  entry.phase = phase_;
  timeline_.events.push_back(std::move(entry));
}

void TimelineWriter::on_input(std::string_view text) {
  if (in_bounds_) timeline_.events.back().input = text;
}

void TimelineWriter::on_delivery(const PeerDelivery& delivery) {
  if (!in_bounds_) return;
  TimelineEvent& event = timeline_.events.back();
  const bool is_arrival = event.kind == EventKind::kPeerMessage &&
                          event.received_messages.empty() && delivery.to == event.lane.index;
  (is_arrival ? event.received_messages : event.lost_messages)
      .push_back(make_timeline_message(delivery));
  if (is_arrival) event.input = event.received_messages[0].name;
}

void TimelineWriter::on_note(const EventSource& source, std::string_view text,
                             uint64_t duration_us) {
  // The end time of a lasting fault is already known from its first note.
  if (source.kind == EventSource::Kind::kFault && text == kHealedNote) {
    for (TimelineFault& fault : timeline_.faults) {
      if (fault.end_us - fault.begin_us == kUntilHealedUs) fault.end_us = now_us_;
    }
  } else if (source.kind == EventSource::Kind::kFault && text != "ended")
    timeline_.faults.push_back(
        {source.name, std::string(text), number_, now_us_, now_us_ + duration_us});
  if (source.kind == EventSource::Kind::kClient && in_bounds_)
    timeline_.clients = std::max(timeline_.clients, source.index + 1);
  if (source.kind == EventSource::Kind::kRun && std::string_view(source.name) == "phase")
    enter_phase(text);
  if (source.kind == EventSource::Kind::kNode && source.name == std::string_view(kNodeStart))
    end_downtime(source.index);
  if (source.kind == EventSource::Kind::kNode && source.name == std::string_view(kNodeStop))
    timeline_.downtimes.push_back({source.index, std::string(text), number_, now_us_});
  if (number_ == 0) timeline_.initial_notes.push_back({source, std::string(text), {}});
  if (in_bounds_) timeline_.events.back().notes.push_back({source, std::string(text), {}});
}

void TimelineWriter::on_state_change(const EventSource& source, std::string_view actor,
                                     std::vector<StateChange> changes) {
  if (!in_bounds_) return;
  TimelineNote note{source, text_of(actor, changes), {}};
  if (bounds_.include_values) note.changes = std::move(changes);
  timeline_.events.back().notes.push_back(std::move(note));
}

void TimelineWriter::end_downtime(uint32_t node) {
  for (TimelineDowntime& downtime : timeline_.downtimes) {
    if (downtime.node == node && downtime.end_us == UINT64_MAX) downtime.end_us = now_us_;
  }
}

void TimelineWriter::enter_phase(std::string_view phase) {
  phase_ = phase;
  if (phase != "settle" && phase != "recover") return;
  // All faults end when these phases begin.
  for (TimelineFault& fault : timeline_.faults) fault.end_us = std::min(fault.end_us, now_us_);
}

std::string Lane::id() const {
  if (kind == Kind::kRun) return "run";
  return (kind == Kind::kNode ? "n" : "c") + std::to_string(index);
}

std::string Timeline::title() const {
  if (!is_flight_recording()) return scenario + " seed " + std::to_string(seed);
  return scenario + " from " + format_utc(origin_us / 1000);
}

std::string Timeline::name_of(const Lane& lane) const {
  if (lane.kind == Lane::Kind::kClient && client_names.contains(lane.index))
    return client_names.at(lane.index);
  if (!is_flight_recording() || lane.kind == Lane::Kind::kRun) return lane.id();
  return (lane.kind == Lane::Kind::kClient ? "c@" : "") + node_ids[lane.index];
}

std::string Timeline::name_of(const EventSource& source) const {
  const bool is_client = source.kind == EventSource::Kind::kClient;
  if (!is_flight_recording() && !(is_client && client_names.contains(source.index)))
    return source.text();
  return name_of(Lane{is_client ? Lane::Kind::kClient : Lane::Kind::kNode, source.index});
}

const TimelineEvent* Timeline::find(uint64_t number) const {
  if (events.empty() || number < events[0].number) return nullptr;
  const uint64_t pos = number - events[0].number;
  return pos < events.size() ? &events[pos] : nullptr;
}

Timeline build_timeline(const Recording& recording, const Scenario& scenario,
                        const TimelineBounds& bounds) {
  Timeline timeline;
  timeline.scenario = scenario.name;
  timeline.seed = recording.run.seed;
  timeline.nodes = scenario.nodes.count + scenario.nodes.spare_count;
  timeline.clients = scenario.workload.clients;
  timeline.shards = scenario.node.shards;
  for (uint32_t node = 0; node < timeline.nodes; ++node) timeline.downtimes.push_back({node});
  TimelineWriter writer(timeline, bounds);
  Replay replay(recording, scenario, nullptr, &writer);
  bool more = true;
  while (more && replay.world().event_count() < bounds.until) more = replay.advance();
  timeline.is_complete =
      !more || (recording.end && recording.end->events == replay.world().event_count());
  // Compare a partial run only with that part of the recording, and a complete run with its end
  // too.
  Replay::Verdict verdict = replay.verdict();
  const RunResult result = replay.result();
  if (timeline.is_complete) verdict = replay.verdict();
  if (!verdict.is_match) timeline.divergence = verdict.text;
  for (TimelineFault& fault : timeline.faults) {
    if (fault.end_us - fault.begin_us == kUntilHealedUs) fault.end_us = result.simulated_us;
  }
  timeline.client_names = replay.world().application().client_names();
  timeline.outcome = result.outcome;
  timeline.violations = result.findings.violations();
  return timeline;
}

}  // namespace vordb::sim

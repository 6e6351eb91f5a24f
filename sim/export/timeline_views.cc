#include "sim/export/timeline_views.h"

#include <algorithm>
#include <cstdio>

#include "absl/strings/str_cat.h"

namespace vordb::sim {

namespace {

// A paused machine defers incoming events: the same event recurs later.
bool is_deferred(const TimelineEvent& event, const TimelineEvent& cause) {
  return event.kind == cause.kind && event.lane == cause.lane;
}

const TimelineEvent* sender_of(const Timeline& timeline, const TimelineEvent& event) {
  const TimelineEvent* cause = timeline.find(event.cause);
  while (cause && is_deferred(event, *cause)) cause = timeline.find(cause->cause);
  return cause;
}

// Whether an event caused other events, and whether one of them is its own deferral.
struct Consequence {
  bool any = false;
  bool deferred = false;
};

std::vector<Consequence> consequences_of(const Timeline& timeline) {
  std::vector<Consequence> result(timeline.events.size());
  for (const TimelineEvent& event : timeline.events) {
    const TimelineEvent* cause = timeline.find(event.cause);
    if (!cause) continue;
    Consequence& of_cause = result[index_of(timeline, *cause)];
    of_cause.any = true;
    const bool is_external =
        event.kind == EventKind::kRequest || event.kind == EventKind::kPeerMessage;
    if (is_external && is_deferred(event, *cause)) of_cause.deferred = true;
  }
  return result;
}

// Returns the event's client note, or null unless there is exactly one.
const std::string* client_note(const TimelineEvent& event) {
  const std::string* text = nullptr;
  for (const TimelineNote& note : event.notes) {
    if (note.source.kind != EventSource::Kind::kClient) continue;
    if (text) return nullptr;
    text = &note.text;
  }
  return text;
}

Arrow message_arrow(const TimelineMessage& message, const TimelineEvent* sent,
                    const TimelineEvent& ended) {
  return {Arrow::Kind::kMessage,
          {Lane::Kind::kNode, message.from},
          {Lane::Kind::kNode, message.to},
          sent,
          &ended,
          message.result,
          message.name,
          &message};
}

Arrow request_arrow(const TimelineEvent& sent, const TimelineEvent& ended,
                    const Consequence& consequence) {
  Arrow arrow{Arrow::Kind::kRequest, sent.lane, ended.lane, &sent, &ended};
  const std::string* text = client_note(sent);
  arrow.label = text ? *text : ended.input.empty() ? "request" : ended.input;
  // A node that is down, or has restarted since the request was sent, does not receive it.
  if (ended.input.empty() && !consequence.any) arrow.result = DeliveryResult::kReceiverDown;
  return arrow;
}

Arrow response_arrow(const TimelineEvent& sent, const TimelineEvent& ended) {
  Arrow arrow{Arrow::Kind::kResponse, sent.lane, ended.lane, &sent, &ended};
  const std::string* text = client_note(ended);
  arrow.label = text ? *text : "response";
  return arrow;
}

}  // namespace

const char* to_string(Arrow::Kind kind) {
  static constexpr const char* kNames[] = {"message", "request", "response"};
  return kNames[int(kind)];
}

std::vector<Arrow> collect_arrows(const Timeline& timeline) {
  const std::vector<Consequence> consequences = consequences_of(timeline);
  std::vector<Arrow> arrows;
  for (const TimelineEvent& event : timeline.events) {
    const Consequence& consequence = consequences[index_of(timeline, event)];
    const TimelineEvent* sent = sender_of(timeline, event);
    for (const TimelineMessage& message : event.received_messages)
      arrows.push_back(message_arrow(message, sent, event));
    if (sent && event.kind == EventKind::kRequest && !consequence.deferred)
      arrows.push_back(request_arrow(*sent, event, consequence));
    if (sent && event.kind == EventKind::kReply) arrows.push_back(response_arrow(*sent, event));
    for (const TimelineMessage& message : event.lost_messages)
      arrows.push_back(message_arrow(message, &event, event));
  }
  return arrows;
}

std::vector<const TimelineFault*> faults_within(const Timeline& timeline) {
  std::vector<const TimelineFault*> faults;
  if (timeline.events.empty()) return faults;
  const TimelineEvent& first = timeline.events.front();
  for (const TimelineFault& fault : timeline.faults) {
    if (fault.event >= first.number || fault.end_us > first.time_us) faults.push_back(&fault);
  }
  return faults;
}

std::vector<TimelinePhase> collect_phases(const Timeline& timeline) {
  std::vector<TimelinePhase> phases;
  for (const TimelineEvent& event : timeline.events) {
    if (phases.empty() || phases.back().name != event.phase)
      phases.push_back({event.phase, &event, event.time_us});
    if (phases.size() > 1) phases[phases.size() - 2].end_us = phases.back().first_event->time_us;
    phases.back().end_us = event.time_us;
  }
  return phases;
}

std::string format_title(const Timeline& timeline) {
  std::string title = timeline.title();
  if (!timeline.events.empty())
    absl::StrAppend(&title, ", events ", timeline.events.front().number, " to ",
                    timeline.events.back().number);
  if (timeline.is_complete) absl::StrAppend(&title, ": ", to_string(timeline.outcome));
  return title;
}

std::string format_seconds(uint64_t time_us) {
  char text[40];
  std::snprintf(text, sizeof text, "%llu.%06llu s",
                static_cast<unsigned long long>(time_us / 1'000'000),
                static_cast<unsigned long long>(time_us % 1'000'000));
  return text;
}

std::string to_single_line(std::string_view text) {
  std::string line(text);
  std::replace_if(line.begin(), line.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return line;
}

}  // namespace vordb::sim

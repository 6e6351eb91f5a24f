// A small simulation timeline for report tests, with two nodes, one client, and an example of each
// element that a report draws.
#pragma once

#include <utility>

#include "sim/replay/timeline.h"

namespace vordb::sim {

inline TimelineEvent timeline_event(uint64_t number, uint64_t cause, Lane lane, EventKind kind) {
  TimelineEvent event;
  event.number = number;
  event.cause = cause;
  event.time_us = number * 10;
  event.draws = number * 2;
  event.lane = lane;
  event.kind = kind;
  event.phase = "load";
  return event;
}

inline TimelineMessage timeline_message(uint32_t from, uint32_t to, DeliveryResult result) {
  return {from, to, result, "digest", "body", 20};
}

// Node 0 sends three messages to node 1: the second overtakes the first, and the third is lost. A
// fault lasts 40 us. Node 1 stops, and event 6 violates a property.
inline Timeline hand_made_timeline() {
  const Lane n0{Lane::Kind::kNode, 0}, n1{Lane::Kind::kNode, 1}, c0{Lane::Kind::kClient, 0};
  Timeline timeline;
  timeline.scenario = "by hand";
  timeline.seed = UINT64_MAX;
  timeline.nodes = 2;
  timeline.clients = 1;
  timeline.is_complete = true;
  timeline.events = {timeline_event(1, 0, n0, EventKind::kBoot),
                     timeline_event(2, 0, c0, EventKind::kThink),
                     timeline_event(3, 2, n0, EventKind::kRequest),
                     timeline_event(4, 0, {}, EventKind::kFault),
                     timeline_event(5, 3, n1, EventKind::kPeerMessage),
                     timeline_event(6, 1, n1, EventKind::kPeerMessage),
                     timeline_event(7, 3, c0, EventKind::kReply)};
  timeline.events[2].input = "put of client 0";
  timeline.events[2].digest = 0x1f;
  timeline.events[2].lost_messages = {timeline_message(0, 1, DeliveryResult::kLinkCut)};
  timeline.events[3].notes = {{{EventSource::Kind::kFault, 0, "split"}, "n0 | n1 for 40 us"}};
  timeline.events[4].received_messages = {timeline_message(0, 1, DeliveryResult::kArrived)};
  timeline.events[4].input = "digest";
  timeline.events[5].received_messages = {timeline_message(0, 1, DeliveryResult::kArrived)};
  timeline.events[5].input = "digest";
  timeline.events[5].notes = {{{EventSource::Kind::kNode, 1, kNodeStop}, "power loss"}};
  timeline.faults = {{"split", "n0 | n1 for 40 us", 4, 40, 80}};
  timeline.downtimes = {{0, "", 0, 0, 10}, {1, "", 0, 0, 10}, {1, "power loss", 6, 60, UINT64_MAX}};
  timeline.outcome = RunOutcome::kViolation;
  timeline.violations = {{Property::kConverged, 6, 60, "n0 and n1 differ"}};
  return timeline;
}

}  // namespace vordb::sim

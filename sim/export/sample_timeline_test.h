// A handwritten simulation timeline for the tests of the exporters: two nodes, one client, a
// delivered and a lost message, an ongoing fault, a request with its response, and a violation.
#pragma once

#include "sim/replay/timeline.h"

namespace vordb::sim {

inline TimelineEvent sample_event(Timeline& timeline, EventKind kind, const Lane& lane,
                                  uint64_t time_us, uint64_t cause) {
  TimelineEvent event;
  event.number = timeline.events.size() + 1;
  event.cause = cause;
  event.time_us = time_us;
  event.draws = 10 * event.number;
  event.digest = 0xabc0 + event.number;
  event.lane = lane;
  event.kind = kind;
  event.phase = "load";
  return event;
}

inline Timeline sample_timeline() {
  const Lane n0{Lane::Kind::kNode, 0}, n1{Lane::Kind::kNode, 1}, c0{Lane::Kind::kClient, 0};
  Timeline timeline;
  timeline.scenario = "sample";
  timeline.seed = 7;
  timeline.nodes = 2;
  timeline.clients = 1;
  timeline.shards = 2;
  timeline.initial_notes = {{{EventSource::Kind::kRun, 0, "phase"}, "form"}};
  const auto add = [&timeline](TimelineEvent event) {
    timeline.events.push_back(std::move(event));
  };

  TimelineEvent boot = sample_event(timeline, EventKind::kBoot, n0, 0, 0);
  boot.phase = "form";
  add(boot);
  TimelineEvent client_send = sample_event(timeline, EventKind::kThink, c0, 1000, 0);
  client_send.notes = {
      {EventSource::client(0), "call 1 register_put 1/1 via node 0 sent, attempt 1"}};
  add(client_send);
  TimelineEvent request = sample_event(timeline, EventKind::kRequest, n0, 1100, 2);
  request.start_id = 1;
  request.shard = 1;
  request.input = "register_put of client 0";
  add(request);
  TimelineEvent commit = sample_event(timeline, EventKind::kEndTurn, n0, 1101, 3);
  commit.start_id = 1;
  commit.shard = 1;
  commit.notes = {{EventSource::node(0), "vnode 1/1 changed: log next_op"}};
  add(commit);
  TimelineEvent fault = sample_event(timeline, EventKind::kFault, {}, 1200, 0);
  fault.notes = {{{EventSource::Kind::kFault, 0, "partition"}, "n0 | n1 for 5000 us"}};
  add(fault);
  timeline.faults = {{"partition", "n0 | n1 for 5000 us", 5, 1200, 6200}};
  TimelineEvent arrival = sample_event(timeline, EventKind::kPeerMessage, n1, 1201, 4);
  arrival.start_id = 1;
  arrival.shard = 1;
  arrival.input = "replicate";
  arrival.received_messages = {
      {0, 1, DeliveryResult::kArrived, "replicate", "key: \"k;1\" # 100%", 42}};
  arrival.lost_messages = {{1, 0, DeliveryResult::kLinkCut, "replicated", "ok: true", 9}};
  add(arrival);
  // A second event with the same timestamp.
  TimelineEvent second_commit = sample_event(timeline, EventKind::kEndTurn, n1, 1201, 6);
  second_commit.start_id = 1;
  second_commit.shard = 1;
  add(second_commit);
  TimelineEvent response = sample_event(timeline, EventKind::kReply, c0, 1300, 4);
  response.notes = {
      {EventSource::client(0), "call 1 register_put 1/1 via node 0 ok at 5 \xc3\xa4\n<b>"}};
  add(response);
  TimelineEvent check = sample_event(timeline, EventKind::kCheck, {}, 2000, 5);
  check.phase = "settle";
  check.notes = {{{EventSource::Kind::kProperty, 0, "write_durability"}, "k1 is not on the disk"}};
  add(check);
  timeline.is_complete = true;
  timeline.outcome = RunOutcome::kViolation;
  timeline.violations = {{Property::kWriteDurability, 9, 2000, "k1 is not on the disk"}};
  return timeline;
}

}  // namespace vordb::sim

// Tests of the events, messages, faults and vector clocks of timelines.
#include "sim/replay/timeline.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "sim/replay/recorded_run_test.h"
#include "sim/replay/recording.h"
#include "sim/scenario/scenario_file_test.h"

namespace vordb::sim::timeline_test {
namespace {

struct RunWithTimeline {
  Scenario scenario;
  RunResult result;
  Recording recording;
  Timeline timeline;

  RunWithTimeline(const std::string& name, uint64_t seed, const TimelineBounds& bounds = {})
      : scenario(short_scenario(name)) {
    RecordedResult run = run_and_record(scenario, seed);
    result = std::move(run.result);
    recording = std::move(run.recording);
    timeline = build_timeline(recording, scenario, bounds);
  }
};

TEST_CASE("timeline: events are numbered consecutively and follow their causes") {
  const RunWithTimeline run("three-node-crashes", 3);
  const Timeline& timeline = run.timeline;
  REQUIRE(timeline.events.size() == run.result.events);
  uint64_t caused = 0;
  for (const TimelineEvent& event : timeline.events) {
    CHECK(event.number == uint64_t(&event - timeline.events.data()) + 1);
    REQUIRE(event.cause < event.number);
    const TimelineEvent* cause = timeline.find(event.cause);
    CHECK((cause == nullptr) == (event.cause == 0));
    if (!cause) continue;
    ++caused;
    REQUIRE(cause->time_us <= event.time_us);
    if (!event.received_messages.empty()) {
      CHECK(event.kind == EventKind::kPeerMessage);
      CHECK(event.received_messages[0].to == event.lane.index);
      // The causing event ran on the sender.
      if (cause->lane.kind == Lane::Kind::kNode && cause->kind != EventKind::kPeerMessage)
        CHECK(event.received_messages[0].from == cause->lane.index);
    }
  }
  CHECK(caused > timeline.events.size() / 2);
  CHECK(timeline.events.back().phase == "probe");
  CHECK(timeline.is_complete);
  CHECK(timeline.outcome == run.result.outcome);
}

TEST_CASE("timeline: messages have names, and lost messages have a reason") {
  const RunWithTimeline run("partitions", 2);
  uint64_t arrived = 0, lost = 0;
  bool digest = false;
  for (const TimelineEvent& event : run.timeline.events) {
    for (const TimelineMessage& message : event.received_messages) {
      ++(message.result == DeliveryResult::kArrived ? arrived : lost);
      CHECK(message.name != "malformed");
      digest = digest || message.name == "digest";
    }
    for (const TimelineMessage& message : event.lost_messages) {
      ++lost;
      CHECK(message.result != DeliveryResult::kArrived);
    }
  }
  const NetworkStats& stats = run.result.network;
  CHECK(digest);
  CHECK(arrived == stats.arrived);
  // The other counters of losses count segments, not messages.
  CHECK(stats.cut_drops > 0);
  CHECK(lost > stats.random_drops);
}

TEST_CASE("timeline: all faults end by the settle phase" * doctest::test_suite("long")) {
  uint64_t lasting = 0;
  for (const uint64_t seed : {4, 5, 6, 7}) {
    const RunWithTimeline run("everything", seed);
    uint64_t settles_us = 0;
    for (const TimelineEvent& event : run.timeline.events) {
      if (event.phase == "settle" && settles_us == 0) settles_us = event.time_us;
    }
    REQUIRE(settles_us > 0);
    for (const TimelineFault& fault : run.timeline.faults) {
      CHECK(fault.begin_us <= fault.end_us);
      CHECK(fault.end_us <= settles_us);
      CHECK(fault.text != "ended");
      lasting += fault.begin_us < fault.end_us;
    }
  }
  CHECK(lasting > 0);
}

// Returns whether `node` started at `time_us`.
bool starts_at(const Timeline& timeline, uint32_t node, uint64_t time_us) {
  return std::any_of(timeline.events.begin(), timeline.events.end(),
                     [&](const TimelineEvent& event) {
                       return event.kind == EventKind::kBoot && event.lane.index == node &&
                              event.time_us == time_us;
                     });
}

TEST_CASE("timeline: a node receives no messages between a crash and its restart") {
  uint64_t crashes = 0;
  for (const uint64_t seed : {5, 6, 7}) {
    const RunWithTimeline run("three-node-crashes", seed);
    CHECK(run.timeline.is_complete);
    CHECK(run.timeline.divergence.empty());
    for (const TimelineDowntime& downtime : run.timeline.downtimes) {
      CHECK(downtime.begin_us <= downtime.end_us);
      crashes += !downtime.reason.empty();
      if (downtime.end_us != UINT64_MAX)
        CHECK(starts_at(run.timeline, downtime.node, downtime.end_us));
      for (const TimelineEvent& event : run.timeline.events) {
        const bool during = downtime.begin_us < event.time_us && event.time_us < downtime.end_us;
        if (!during || event.lane != Lane{Lane::Kind::kNode, downtime.node}) continue;
        for (const TimelineMessage& message : event.received_messages)
          CHECK(message.result != DeliveryResult::kArrived);
      }
    }
  }
  CHECK(crashes > 0);
}

TEST_CASE("timeline: a bounded timeline matches that range of the full one") {
  const RunWithTimeline whole("three-node-crashes", 5);
  const Timeline part = build_timeline(whole.recording, whole.scenario, {1000, 1100});
  REQUIRE(part.events.size() == 101);
  CHECK_FALSE(part.is_complete);
  for (const TimelineEvent& event : part.events) {
    const TimelineEvent* same = whole.timeline.find(event.number);
    REQUIRE(same != nullptr);
    CHECK(same->time_us == event.time_us);
    CHECK(same->cause == event.cause);
    CHECK(same->notes.size() == event.notes.size());
    CHECK(same->phase == event.phase);
  }
  CHECK_FALSE(part.is_complete);
  CHECK(part.divergence.empty());
  CHECK(part.find(999) == nullptr);
  CHECK(part.find(1101) == nullptr);
}

TEST_CASE("timeline: a different end is a divergence only if it is within the bounds") {
  RunWithTimeline run("three-node-crashes", 5);
  CHECK(run.timeline.divergence.empty());
  ++run.recording.end->events;
  const Timeline whole = build_timeline(run.recording, run.scenario);
  CHECK(whole.divergence.find("all decisions match, but the run ends differently") == 0);
  CHECK(build_timeline(run.recording, run.scenario, {1000, 1100}).divergence.empty());
}

TEST_CASE("timeline: a diverging replay reports the first differing decision") {
  const RunWithTimeline run("three-node-crashes", 3);
  Scenario other = run.scenario;
  ++other.workload.max_think_us;
  const Timeline timeline = build_timeline(run.recording, other);
  CHECK(timeline.divergence.starts_with("diverges from the recording at decision "));
}

TEST_CASE("timeline: a trace listener does not affect the run") {
  const RunWithTimeline run("everything", 7);
  Replay replay(run.recording, run.scenario);
  while (replay.advance()) {
  }
  replay.result();
  CHECK(replay.verdict().is_match);
  CHECK(run.timeline.events.size() == run.result.events);
}

}  // namespace
}  // namespace vordb::sim::timeline_test

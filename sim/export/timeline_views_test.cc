// Tests the arrows, faults and phases that exporters derive from a timeline.
#include "sim/export/timeline_views.h"

#include <doctest/doctest.h>

#include "sim/export/sample_timeline_test.h"

namespace vordb::sim::timeline_views_test {
namespace {

TEST_CASE("export: arrows have their senders and are ordered by their end") {
  const Timeline timeline = sample_timeline();
  const std::vector<Arrow> arrows = collect_arrows(timeline);
  REQUIRE(arrows.size() == 4);
  CHECK(arrows[0].kind == Arrow::Kind::kRequest);
  CHECK(arrows[0].send_event->number == 2);
  CHECK(arrows[0].from.id() == "c0");
  CHECK(arrows[1].kind == Arrow::Kind::kMessage);
  CHECK(arrows[1].send_event->number == 4);
  CHECK(arrows[1].message->bytes == 42);
  CHECK(arrows[2].result == DeliveryResult::kLinkCut);
  CHECK(arrows[2].send_event == arrows[2].end_event);
  CHECK(arrows[3].kind == Arrow::Kind::kResponse);
  CHECK(arrows[3].end_event->number == 8);
}

TEST_CASE("export: a request deferred by a paused machine arrives once, from its original sender") {
  Timeline timeline = sample_timeline();
  // The request reaches a paused node and is redelivered after the pause.
  TimelineEvent later = timeline.events[2];
  later.number = timeline.events.size() + 1;
  later.cause = 3;
  later.time_us = 3000;
  timeline.events[2].input.clear();
  timeline.events.push_back(later);
  const std::vector<Arrow> arrows = collect_arrows(timeline);
  REQUIRE(arrows.size() == 4);
  CHECK(arrows[3].kind == Arrow::Kind::kRequest);
  CHECK(arrows[3].send_event->number == 2);
  CHECK(arrows[3].end_event->number == 10);
  CHECK(arrows[3].result == DeliveryResult::kArrived);
}

TEST_CASE("export: a request that the node does not process counts as lost") {
  Timeline timeline = sample_timeline();
  timeline.events[2].input.clear();
  timeline.events[3].cause = 0;
  CHECK(collect_arrows(timeline)[0].result == DeliveryResult::kReceiverDown);
}

TEST_CASE("export: a fault belongs to every timeline that it overlaps") {
  Timeline timeline = sample_timeline();
  timeline.faults.push_back({"crash", "n1", 3, 1100, 1100});
  CHECK(faults_within(timeline).size() == 2);
  timeline.events.erase(timeline.events.begin(), timeline.events.begin() + 5);
  REQUIRE(faults_within(timeline).size() == 1);
  CHECK(faults_within(timeline)[0]->text == "n0 | n1 for 5000 us");
}

TEST_CASE("export: phases are contiguous") {
  const Timeline timeline = sample_timeline();
  const std::vector<TimelinePhase> phases = collect_phases(timeline);
  REQUIRE(phases.size() == 3);
  CHECK(phases[1].name == "load");
  CHECK(phases[1].first_event->number == 2);
  CHECK(phases[1].end_us == 2000);
}

}  // namespace
}  // namespace vordb::sim::timeline_views_test

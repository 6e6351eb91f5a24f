// Tests of the exact text of timeline summaries.
#include "sim/replay/timeline_summary.h"

#include <doctest/doctest.h>

#include <string>

#include "sim/report/hand_made_timeline_test.h"

namespace vordb::sim::timeline_summary_test {

namespace {

std::string text_of(const TimelineSummary& timeline) {
  std::string text;
  for (const std::string& line : timeline.lines) text += line + "\n";
  return text;
}

TimelineNote client_note(uint32_t client, const std::string& text) {
  return {EventSource::client(client), text};
}

// Client 0 makes two calls and receives a response only to the first.
Timeline with_calls() {
  Timeline timeline = hand_made_timeline();
  timeline.events[1].notes = {
      client_note(0, "call 1 put 0/0 via node 0 sent, attempt 1, token t98-0"),
      client_note(0, "call 2 set_add 1/1  via node 0 sent, attempt 1")};
  timeline.events[6].notes = {
      client_note(0, "call 1 put 0/0 via node 0 ok at 17 , attempt 1, token t98-0")};
  return timeline;
}

}  // namespace

TEST_CASE("timeline summary: lists calls, faults, losses, node stops and the violation") {
  const TimelineSummary timeline = summarize_timeline(with_calls(), 25);
  CHECK(text_of(timeline) ==
        "   0.000020 s  client 0: call 1 put 0/0 via node 0: ok at 17, 50 us later\n"
        "   0.000020 s  client 0: call 2 set_add 1/1  via node 0: no response\n"
        "   0.000030 s  n0 to n1: lost, the link is cut: 1 digest (caused by put of client 0)\n"
        "   0.000040 s  fault split: n0 | n1 for 40 us\n"
        "   0.000060 s  n1: power loss\n"
        "   0.000060 s  VIOLATED converged: n0 and n1 differ\n");
  CHECK(timeline.omitted_lines == 0);
}

TEST_CASE("timeline summary: omits successful calls first, then the oldest lines") {
  const TimelineSummary five = summarize_timeline(with_calls(), 5);
  CHECK(five.omitted_lines == 1);
  CHECK(!text_of(five).contains("call 1"));
  CHECK(text_of(five).contains("call 2"));
  const TimelineSummary two = summarize_timeline(with_calls(), 2);
  CHECK(two.omitted_lines == 4);
  CHECK(text_of(two) ==
        "   0.000060 s  n1: power loss\n"
        "   0.000060 s  VIOLATED converged: n0 and n1 differ\n");
}

TEST_CASE("timeline summary: messages lost on one link for one reason share a line") {
  Timeline timeline = hand_made_timeline();
  timeline.events[0].lost_messages = {timeline_message(0, 1, DeliveryResult::kLost),
                                      timeline_message(0, 1, DeliveryResult::kLost)};
  timeline.events[4].lost_messages = {timeline_message(0, 1, DeliveryResult::kLost),
                                      timeline_message(1, 0, DeliveryResult::kLost)};
  const std::string text = text_of(summarize_timeline(timeline, 25));
  CHECK(text.contains("0.000010 s  n0 to n1: lost: 3 digest (caused by put of client 0)\n"));
  CHECK(text.contains("0.000050 s  n1 to n0: lost: 1 digest (caused by put of client 0)\n"));
}

TEST_CASE("timeline summary: starts at the load phase and shows only failed audit reads") {
  Timeline timeline = with_calls();
  for (size_t i = 0; i < 3; ++i) timeline.events[i].phase = "setup";
  timeline.events[4].phase = timeline.events[5].phase = timeline.events[6].phase = "audit";
  timeline.events[4].notes = {
      client_note(0, "call 3 get 0/0 via node 1 ok at 0 7:0:0:A, attempt 1")};
  timeline.events[5].notes = {
      client_note(0, "call 4 get 0/0 via node 1 ok at 0 8:0:0:B, attempt 1")};
  CHECK(text_of(summarize_timeline(timeline, 25)) ==
        "   0.000040 s  fault split: n0 | n1 for 40 us\n"
        "   0.000060 s  client 0: call 4 get 0/0 via node 1: ok at 0 8:0:0:B\n"
        "   0.000060 s  VIOLATED converged: n0 and n1 differ\n");
}

}  // namespace vordb::sim::timeline_summary_test

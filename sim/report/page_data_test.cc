// Tests of the content, escaping and size of the HTML report's data.
#include "sim/report/page_data.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>

#include "absl/strings/match.h"
#include "sim/replay/recording.h"
#include "sim/replay/replay.h"
#include "sim/report/hand_made_timeline_test.h"
#include "sim/report/page.h"
#include "sim/scenario/scenario_file_test.h"

namespace vordb::sim::page_data_test {
namespace {

using Json = nlohmann::json;

Json parsed(const std::vector<PageRun>& runs) {
  const absl::StatusOr<std::string> data = page_data(runs);
  REQUIRE_MESSAGE(data.ok(), data.status().ToString());
  return Json::parse(*data);
}

Timeline run_timeline(const Scenario& scenario, uint64_t seed, const TimelineBounds& bounds) {
  std::string bytes;
  record_run(scenario, seed, nullptr, [&](std::string_view frame) { bytes += frame; });
  return build_timeline(*read_recording(bytes), scenario, bounds);
}

}  // namespace

TEST_CASE("report: page data stores every event by column") {
  const Timeline timeline = hand_made_timeline();
  const Json page = parsed({{timeline, "run.rec"}});
  REQUIRE(page["runs"].size() == 1);
  const Json& run = page["runs"][0];
  CHECK(run["recording"] == "run.rec");
  CHECK(run["scenario"] == "by hand");
  CHECK(run["seed"] == "18446744073709551615");
  CHECK(run["outcome"] == "VIOLATION");
  CHECK(run["first"] == 1);
  CHECK(run["events"]["cause"] == Json({0, 0, 2, 0, 3, 1, 3}));
  CHECK(run["events"]["time"] == Json({10, 10, 10, 10, 10, 10, 10}));
  CHECK(run["events"]["lane"] == Json({1, 3, 1, 0, 2, 2, 3}));
  CHECK(run["events"]["digest"] == Json({0, 0, "000000000000001f", 0, 0, 0, 0}));
  for (const auto& column : run["events"].items())
    CHECK_MESSAGE(column.value().size() == timeline.events.size(), column.key());
  CHECK(page["kinds"].size() == size_t(kEventKinds));
  CHECK(page["delivery_results"][int(DeliveryResult::kLinkCut)] == "lost, the link is cut");
}

TEST_CASE("report: messages are flagged as arrived and as overtaken") {
  const Timeline timeline = hand_made_timeline();
  const Json page = parsed({{timeline, "run.rec"}});
  const Json& messages = page["runs"][0]["messages"];
  // Columns: event, arrived, overtaken, from, to, delivery result.
  const auto check_row = [&](size_t row, std::vector<int> begin) {
    for (size_t i = 0; i < begin.size(); ++i) CHECK(messages[row][i] == begin[i]);
  };
  REQUIRE(messages.size() == 3);
  check_row(0, {2, 0, 0, 0, 1, int(DeliveryResult::kLinkCut)});
  check_row(1, {4, 1, 0, 0, 1, int(DeliveryResult::kArrived)});
  check_row(2, {5, 1, 1, 0, 1, int(DeliveryResult::kArrived)});
  // Strings are interned.
  CHECK(messages[0][6] == messages[2][6]);
  CHECK(page["strings"][messages[0][6].get<size_t>()] == "digest");
}

TEST_CASE("report: state changes include the old and new values") {
  Timeline timeline = hand_made_timeline();
  timeline.events[3].notes = {
      {EventSource::node(0), "vnode 3/5 changed: clock", {{"clock", "[1]", "[1, 2]"}}},
      {EventSource::node(0), "vnode 3/6 changed: clock", {{"clock", "[1]", "[1, 3]"}}}};
  const Json page = parsed({{timeline, "run.rec"}});
  const Json& notes = page["runs"][0]["notes"];
  const auto text = [&](const Json& number) { return page["strings"][number.get<size_t>()]; };
  std::vector<Json> changes;
  for (const Json& note : notes) {
    if (note.size() > 3) changes.push_back(note[3][0]);
  }
  REQUIRE(changes.size() == 2);
  CHECK(text(changes[0][0]) == "clock");
  CHECK(text(changes[0][1]) == "[1]");
  CHECK(text(changes[1][2]) == "[1, 3]");
  CHECK(changes[0][1] == changes[1][1]);

  // In a real run, each change has two different values.
  const Timeline run = run_timeline(short_scenario("kill"), 3, {5000, 5200, true});
  size_t seen = 0;
  for (const TimelineEvent& event : run.events) {
    for (const TimelineNote& note : event.notes) {
      for (const StateChange& change : note.changes) {
        ++seen;
        CHECK(note.text.contains(" " + change.field));
        CHECK_MESSAGE(change.before != change.after, change.field);
      }
    }
  }
  CHECK(seen > 50);
}

TEST_CASE("report: page data includes faults, downtimes and violations") {
  const Timeline timeline = hand_made_timeline();
  const Json page = parsed({{timeline, "run.rec"}});
  const Json& run = page["runs"][0];
  REQUIRE(run["faults"].size() == 1);
  CHECK(page["strings"][run["faults"][0][0].get<size_t>()] == "split");
  CHECK(run["faults"][0][2] == 4);
  CHECK(run["faults"][0][3] == 40);
  CHECK(run["faults"][0][4] == 80);
  REQUIRE(run["downtimes"].size() == 3);
  CHECK(run["downtimes"][1][4] == 10);
  CHECK(run["downtimes"][2][2] == 6);
  CHECK(run["downtimes"][2][4] == -1);
  CHECK(run["violations"] == Json({{"converged", 6, 60, "n0 and n1 differ"}}));
}

TEST_CASE("report: text from a run cannot escape the script element") {
  Timeline timeline = hand_made_timeline();
  const std::string evil = "</script><script>alert(1)</script><!-- & \" \\ \n {{page.js}}";
  timeline.scenario = evil;
  timeline.events[3].notes.push_back({EventSource::node(0), evil});
  timeline.events[4].received_messages[0].body = evil;
  timeline.violations[0].text = "no UTF-8: \xff\xfe.";
  const absl::StatusOr<std::string> data = page_data({{timeline, "a<b>&.rec"}});
  REQUIRE(data.ok());
  CHECK(data->find_first_of("<>&\n") == std::string::npos);
  const Json page = Json::parse(*data);
  CHECK(page["runs"][0]["scenario"] == evil);
  CHECK(page["runs"][0]["recording"] == "a<b>&.rec");
  CHECK(page["runs"][0]["violations"][0][3] == "no UTF-8: \xef\xbf\xbd\xef\xbf\xbd.");
  // Placeholders inside the data are not expanded.
  CHECK(render_page(*data).contains("{{page.js}}"));
}

TEST_CASE("report: the first difference is found by kind, lane or digest") {
  const Timeline timeline = hand_made_timeline();
  CHECK(first_difference(timeline, timeline) == 0);
  Timeline other = timeline;
  other.events[5].digest = 1;
  CHECK(first_difference(timeline, other) == 6);
  other.events[4].kind = EventKind::kTick;
  CHECK(first_difference(timeline, other) == 5);
  other.events[2].lane.index = 1;
  CHECK(first_difference(timeline, other) == 3);
  other = timeline;
  other.events.pop_back();
  CHECK(first_difference(timeline, other) == 7);
  CHECK(first_difference(other, timeline) == 7);
  const Json page = parsed({{timeline, "a"}, {other, "b"}});
  CHECK(page["first_difference"] == 7);
  CHECK(page["runs"].size() == 2);
}

TEST_CASE("report: a timeline with no events or too many is rejected") {
  Timeline timeline = hand_made_timeline();
  const TimelineEvent more = timeline.events.back();
  while (timeline.events.size() < kMaxPageEvents) timeline.events.push_back(more);
  CHECK(page_data({{timeline, "run.rec"}}).ok());
  timeline.events.push_back(more);
  const absl::Status rejected = page_data({{timeline, "run.rec"}}).status();
  CHECK(rejected.code() == absl::StatusCode::kInvalidArgument);
  for (const char* word : {"run.rec", "20000", "--from-event", "--until", "vordb-sim shrink"})
    CHECK_MESSAGE(absl::StrContains(rejected.message(), word), word);
  timeline.events.clear();
  CHECK(page_data({{timeline, "run.rec"}}).status().code() == absl::StatusCode::kInvalidArgument);

  CHECK(page_bounds({5, 100}).until == 100);
  CHECK(page_bounds({}).until == kMaxPageEvents + 1);
  CHECK(page_bounds({7, UINT64_MAX}).until == kMaxPageEvents + 7);
  // The largest range that fits is unchanged.
  CHECK(page_bounds({7, kMaxPageEvents + 6}).until == kMaxPageEvents + 6);
}

TEST_CASE("report: 10,000 events of a cluster under load take less than 5 MB" *
          doctest::test_suite("long")) {
  constexpr uint64_t kEvents = 10'000, kMaxBytes = 5'000'000;
  const Scenario scenario = short_scenario("everything");
  uint64_t longest = 0;
  for (const uint64_t from : {uint64_t{1}, uint64_t{20'000}}) {
    const Timeline timeline = run_timeline(scenario, 7, {from, from + kEvents - 1, true});
    if (timeline.events.empty()) continue;
    const std::string page = render_page(*page_data({{timeline, "run.rec"}}));
    longest = std::max<uint64_t>(longest, timeline.events.size());
    CHECK_MESSAGE(page.size() * kEvents / timeline.events.size() < kMaxBytes, page.size());
  }
  CHECK(longest == kEvents);
}

TEST_CASE("report: the page is self-contained") {
  const Timeline timeline = hand_made_timeline();
  const std::string data = *page_data({{timeline, "run.rec"}});
  const std::string page = render_page(data);
  CHECK(page == render_page(data));
  CHECK(page.starts_with("<!DOCTYPE html>"));
  CHECK(page.ends_with("</html>\n"));
  CHECK(!page.contains("{{"));
  CHECK(page.contains(data));
  for (const char* external : {"http://", "https://", " src=", " href=", "@import", "url("})
    CHECK_MESSAGE(!page.contains(external), external);
  for (const EmbeddedFile& file : page_files()) {
    const bool is_included = file.name == "page.html" || page.contains(file.text);
    CHECK_MESSAGE(is_included, file.name);
    // The embedded file matches the source tree.
    std::ostringstream text;
    text << std::ifstream(VORDB_SOURCE_DIR "/sim/report/" + std::string(file.name)).rdbuf();
    CHECK_MESSAGE(file.text == text.str(), file.name);
  }
}

}  // namespace vordb::sim::page_data_test

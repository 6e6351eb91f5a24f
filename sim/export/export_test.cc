// Golden tests of the text exporters on a handwritten timeline. The expected output is in
// sim/export/samples/ and can be opened in the viewers. After an intended change, regenerate it
// with VORDB_REWRITE_SAMPLES=1 and review the diff.
#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/match.h"
#include "sim/export/mermaid.h"
#include "sim/export/perfetto.h"
#include "sim/export/sample_timeline_test.h"

namespace vordb::sim::export_test {
namespace {

void check_sample(const std::string& name, const std::string& text) {
  const std::string file = std::string(VORDB_SOURCE_DIR) + "/sim/export/samples/" + name;
  if (std::getenv("VORDB_REWRITE_SAMPLES")) std::ofstream(file, std::ios::binary) << text;
  std::ifstream stream(file, std::ios::binary);
  const std::string sample{std::istreambuf_iterator<char>(stream), {}};
  CHECK(text == sample);
}

TEST_CASE("export: the sample timeline in Perfetto format") {
  const std::string text = to_perfetto(sample_timeline());
  CHECK_FALSE(nlohmann::json::parse(text, nullptr, false).is_discarded());
  check_sample("sample.json", text);
}

TEST_CASE("export: the sample timeline in Mermaid format") {
  const absl::StatusOr<std::string> text = to_mermaid(sample_timeline());
  REQUIRE(text.ok());
  check_sample("sample.mmd", *text);
}

TEST_CASE("export: non-text bytes do not break any format") {
  Timeline timeline = sample_timeline();
  timeline.events[5].input = "a\xff\x01\n{b";
  timeline.events[5].received_messages[0].name = "a\xff\x01\n;b";
  CHECK_FALSE(nlohmann::json::parse(to_perfetto(timeline), nullptr, false).is_discarded());
  CHECK(to_mermaid(timeline)->contains("n0->>n1: [6] 0.001201 s a???#59;b\n"));
}

TEST_CASE("export: an oversized diagram is rejected with a remedy") {
  Timeline timeline = sample_timeline();
  const std::vector<TimelineMessage> lost(kMaxMermaidArrows - 4,
                                          timeline.events[5].lost_messages[0]);
  timeline.events[5].lost_messages = lost;
  timeline.events[5].lost_messages.push_back(lost[0]);
  CHECK(to_mermaid(timeline).ok());
  timeline.events[5].lost_messages.push_back(lost[0]);
  const absl::Status status = to_mermaid(timeline).status();
  CHECK(status.code() == absl::StatusCode::kInvalidArgument);
  CHECK(status.message().find("has 401 messages") == 0);
  CHECK(absl::StrContains(status.message(), "--from-event and --until"));
}

TEST_CASE("export: two client notes in one event both appear") {
  Timeline timeline = sample_timeline();
  timeline.events[1].notes.push_back({EventSource::client(0), "call 0 abandoned"});
  const std::string diagram = *to_mermaid(timeline);
  CHECK(diagram.contains("c0->>n0: [3] 0.001100 s register_put of client 0\n"));
  CHECK(diagram.contains("Note over c0: [2] call 1 register_put 1/1"));
  CHECK(diagram.contains("Note over c0: [2] call 0 abandoned\n"));
}

TEST_CASE("export: a partial timeline includes ongoing faults and no incomplete flows") {
  Timeline timeline = sample_timeline();
  timeline.events.erase(timeline.events.begin(), timeline.events.begin() + 5);
  CHECK(!to_perfetto(timeline).contains("\"id\":6"));
  const std::string diagram = *to_mermaid(timeline);
  CHECK(diagram.contains("since 0.001200 s, until 0.006200 s: partition"));
  CHECK(diagram.contains("n0->>n1: [6]"));
  // The sender of the response is unknown.
  CHECK(diagram.contains("Note over c0: [8] call 1"));
  CHECK(!diagram.contains(">>c0"));
}

}  // namespace
}  // namespace vordb::sim::export_test

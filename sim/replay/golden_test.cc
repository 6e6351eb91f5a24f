// Replays the checked-in golden scripts, and tests the creation and parsing of scripts.
#include "sim/replay/golden.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>

#include "sim/random/fault_point_injector.h"
#include "sim/replay/recorded_run_test.h"
#include "sim/scenario/scenario_file_test.h"

namespace vordb::sim::golden_test {
namespace {

std::string read(const std::filesystem::path& file) {
  std::ostringstream text;
  text << std::ifstream(file, std::ios::binary).rdbuf();
  return text.str();
}

TEST_CASE("golden scripts: every checked-in script produces its expected output") {
  std::set<std::filesystem::path> files;
  for (const auto& entry :
       std::filesystem::directory_iterator(VORDB_SOURCE_DIR "/scenarios/golden"))
    files.insert(entry.path());
  REQUIRE(!files.empty());
  for (const std::filesystem::path& file : files) {
    CAPTURE(file.string());
    const std::string text = read(file);
    const absl::StatusOr<GoldenScript> golden = read_golden(text);
    REQUIRE_MESSAGE(golden.ok(), golden.status().ToString());
    CHECK_MESSAGE(
        write_golden(*golden) == text,
        "the file is not in the format that `vordb-sim promote` writes; do not edit it by hand");
    CHECK_MESSAGE(!golden->description.empty(), "the script has no description");
    const std::string actual = run_golden(*golden);
    CHECK_MESSAGE(actual == golden->expected_output,
                  "the output has changed to:\n"
                      << actual << "If this is intended, run: vordb-sim promote --rewrite "
                      << file.string());
  }
}

TEST_CASE("golden scripts: promoting a passing run keeps its timeline and few decisions" *
          doctest::test_suite("long")) {
  const Scenario scenario = load_scenario(
      "one-node-crashes", {{"/duration_ms", "4"},  // extended tenfold for lack of writes
                           {"/redis/clients", "0"},
                           {"/settle_ms", "0"},
                           {"/clients/count", "1"},
                           {"/operations", R"({"put": 1, "get": 1})"},
                           {"/buckets", R"([{"name": "few", "type": "lww", "keys": 2}])"},
                           {"/minimum/full_run_ms", "4"}});
  const Recording recording = run_and_record(scenario, 3).recording;
  REQUIRE(recording.end->outcome == RunOutcome::kUnderTested);
  int tries = 0;
  const auto golden = promote(recording, scenario, [&] { return ++tries < 400; });
  REQUIRE_MESSAGE(golden.ok(), golden.status().ToString());
  CHECK(golden->expected_output.contains("client 0: call"));
  CHECK(golden->expected_output.contains("result PASS"));
  size_t decisions = 0, recorded = 0;
  for (const auto& [stream, drawn] : golden->script->streams) decisions += drawn.size();
  for (const auto& [stream, drawn] : recording.script->streams) recorded += drawn.size();
  CHECK(decisions * 2 < recorded);

  const auto again = read_golden(write_golden(*golden));
  REQUIRE_MESSAGE(again.ok(), again.status().ToString());
  CHECK(run_golden(*again) == golden->expected_output);
  CHECK(write_golden(*again) == write_golden(*golden));
}

TEST_CASE("golden scripts: promotion fails if too many decisions remain when time runs out") {
  const Scenario scenario = short_scenario("one-node-crashes");
  const auto golden =
      promote(run_and_record(scenario, 3).recording, scenario, [] { return false; });
  REQUIRE(!golden.ok());
  CHECK(std::string(golden.status().message()).contains("a golden script allows at most 1000"));
}

TEST_CASE("golden scripts: a decision of any stream can be written and read back") {
  for (size_t kind = 0; kind < kStreamKinds; ++kind) {
    const auto script = std::make_shared<Script>();
    // Some kinds print their index as the name of a fault or of a fault point.
    for (uint32_t index = 0; index <= std::max<size_t>(kFaultKinds, fault_point_count()); ++index) {
      const Stream stream{StreamKind(kind), index};
      script->streams[stream] = {{.number = index, .stream = stream, .bound = 2, .value = 1}};
    }
    GoldenScript golden;
    golden.scenario = short_scenario("one-node-crashes");
    golden.script = script;
    const auto parsed = read_golden(write_golden(golden));
    REQUIRE_MESSAGE(parsed.ok(), parsed.status().ToString());
    CHECK(parsed->script->streams == script->streams);
  }
}

TEST_CASE("golden scripts: an invalid script is rejected with its line number") {
  const auto parse_error = [](const std::string& text) {
    return std::string(read_golden(text).status().message());
  };
  CHECK(parse_error("") == "line 1: expected \"VorDB golden script 1\"");
  const std::string header = "VorDB golden script 1\nscenario\n";
  CHECK(parse_error(header + "seed 1\n").starts_with("line 2: invalid scenario: "));
  CHECK(parse_error("VorDB golden script 1\nseed 1\n") == "line 2: expected \"scenario\"");
  std::string scenario = short_scenario("one-node-crashes").text;
  CHECK(parse_error(header + "  " + scenario + "\nseed x\n") ==
        "line 4: expected \"seed\" and a number");
  const std::string prefix = header + "  " + scenario + "\nseed 1\ndecisions\n";
  CHECK(parse_error(prefix) == "line 6: expected a decision or \"timeline\"");
  for (const char* line : {"1 client 5: send_request maybe", "1 client 5: send_request 3 of 3",
                           "client 5: send_request yes", "1 nobody 5: send_request yes",
                           "1 client 5: dances yes", "1 fault x: send_request yes"})
    CHECK(
        parse_error(prefix + "  " + line + "\ntimeline\n").starts_with("line 6: invalid decision"));
  CHECK(read_golden(prefix + "  1 client 5: send_request yes\ntimeline\n  something\n").ok());
  CHECK(parse_error(prefix + "timeline\n  something\nelse\n") ==
        "line 8: expected a line of output, indented by two spaces");
  CHECK(read_golden(prefix + "  1 fault crash: enable_fault yes\ntimeline\n  something\n").ok());
}

}  // namespace
}  // namespace vordb::sim::golden_test

// The features of vordb-sim that CI relies on: time budgets, machine-readable results, partial
// results after a signal, and artifacts that name their commit.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "server/common/version.h"
#include "server/process_tests/cluster_harness.h"
#include "sim/replay/recording.h"

namespace vordb::server::ci_output_process_test {
namespace {

using Json = nlohmann::json;

const std::string kScenario = VORDB_SOURCE_DIR "/scenarios/one-node-crashes.json";
const std::string kExample = VORDB_SOURCE_DIR "/scenarios/examples/w1-write-is-lost.json";

ProgramResult run_sim(const std::string& arguments) {
  return run_in_shell("vordb-sim", "exec \"$0\" " + arguments);
}

// Sends SIGTERM to the main process only, once it has started a subprocess and catches the signal.
ProgramResult interrupt_sim(const std::string& arguments) {
  return run_in_shell("vordb-sim", fmt::format(R"sh("$0" {} & pid=$!
      until [ -n "$(cat /proc/$pid/task/$pid/children)" ]; do sleep 0.05; done
      kill -TERM $pid; wait $pid)sh",
                                               arguments));
}

}  // namespace

TEST_CASE("ci output: a swarm ends at its time budget, with runs of every scenario") {
  const ProgramResult result = run_sim(fmt::format("swarm {0} {0} --seconds 1 --json", kExample));
  REQUIRE_MESSAGE(result.exit_status == 0, result.err);
  const Json json = Json::parse(result.out);
  REQUIRE(json["swarms"].size() == 2);
  for (const Json& swarm : json["swarms"]) {
    CHECK(swarm["runs"] > 0);
    CHECK(swarm["runs"] == swarm["requested"]);
  }
}

TEST_CASE("ci output: every artifact of a failed swarm names the commit and a command") {
  const TempDir dir;
  const ProgramResult result =
      run_sim(fmt::format("swarm {0} --set 'timeline.2.expect_value=<\x01\xc3\xa4>' --seeds 1..3 "
                          "--shrink-seconds 0 --json "
                          "--keep {1}/failures --junit {1}/junit.xml --markdown {1}/summary.md",
                          kExample, dir.path()));
  REQUIRE_MESSAGE(result.exit_status == 1, result.err);
  const Json json = Json::parse(result.out);
  CHECK(json["version"] == version());
  CHECK(json["command"].get<std::string>().starts_with("vordb-sim swarm "));

  boost::property_tree::ptree xml;
  boost::property_tree::read_xml(dir.path() + "/junit.xml", xml);
  const auto& suite = xml.get_child("testsuites.testsuite");
  CHECK(suite.get<int>("<xmlattr>.tests") == 4);
  CHECK(suite.get<int>("<xmlattr>.failures") == 3);
  CHECK(suite.count("testcase") == 4);
  CHECK(has_substring(suite.get<std::string>("testcase.failure"), "vordb-sim run "));
  CHECK(!has_substring(read_file(dir.path() + "/junit.xml"), "\x01"));

  const std::string recording = json["failures"][0]["recording"];
  CHECK(sim::read_recording(read_file(recording))->run.version == version());
  std::vector<std::string> files = {dir.path() + "/junit.xml", dir.path() + "/summary.md",
                                    std::filesystem::path(recording).replace_extension("txt")};
  for (const std::string command : {"report", "export --as perfetto", "export --as sqlite",
                                    "export --as mermaid --until 100"}) {
    files.push_back(fmt::format("{}/{}", dir.path(), files.size()));
    CHECK(run_sim(fmt::format("{} {} -o {}", command, recording, files.back())).exit_status == 0);
  }
  for (const std::string& file : files) {
    CAPTURE(file);
    CHECK(has_substring(read_file(file), version()));
    CHECK(has_substring(read_file(file), "vordb-sim "));
  }
}

TEST_CASE("ci output: an interrupted run prints its partial result") {
  const ProgramResult result =
      interrupt_sim(fmt::format("run {} --set duration_ms=80000000 --json", kScenario));
  CHECK(result.exit_status == 2);
  CHECK_MESSAGE(Json::parse(result.out, nullptr, false).value("outcome", "") == "NOT RUN",
                result.err);
}

TEST_CASE("ci output: explore prints JSON, also when it is interrupted") {
  const ProgramResult limited = run_sim("explore write-read --states 500 --jobs 1 --json");
  CHECK(limited.exit_status == 3);
  const Json json = Json::parse(limited.out);
  CHECK(json["outcome"] == "UNDER-TESTED");
  CHECK(json["states"] >= 500);
  CHECK(json["version"] == version());

  const ProgramResult result =
      interrupt_sim("explore write-read --set writes=5 --set reads=5 --json");
  CHECK(result.exit_status == 2);
  const Json partial = Json::parse(result.out);
  CHECK(partial["outcome"] == "NOT RUN");
  CHECK(partial["states"] > 0);
}

}  // namespace vordb::server::ci_output_process_test

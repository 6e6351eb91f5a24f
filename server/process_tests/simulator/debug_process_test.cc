// End-to-end tests of `vordb-sim debug`, with text and JSON output.
#include <doctest/doctest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "server/process_tests/process_harness.h"

namespace vordb::server::debug_process_test {
namespace {

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim";

class RecordedRun {
 public:
  RecordedRun() {
    const ProgramResult run = run_command(
        kSim + " run " + VORDB_SOURCE_DIR +
        "/scenarios/three-node-crashes.json --seed 3 --set duration_ms=500 --set settle_ms=100 "
        "--record " +
        file("run.rec"));
    // The run is so short that it may be under-tested.
    REQUIRE_MESSAGE(run.exit_status != 1, run.out, run.err);
  }
  std::string file(const std::string& name) const { return dir_.path() + "/" + name; }

  ProgramResult operator()(const std::string& commands, const std::string& flags = "") const {
    std::ofstream(file("commands")) << commands;
    return run_command(kSim + " debug " + file("run.rec") + " " + flags + " < " + file("commands"));
  }

 private:
  TempDir dir_;
};

std::vector<nlohmann::json> responses_of(const ProgramResult& result) {
  std::vector<nlohmann::json> responses;
  std::istringstream lines(result.out);
  for (std::string line; std::getline(lines, line);)
    responses.push_back(nlohmann::json::parse(line));
  return responses;
}

TEST_CASE("debug: steps forward and backward and shows events and state") {
  const RecordedRun run;
  const ProgramResult result = run(
      "goto 2000\nback 10\nnext 10\nshow\nwhy\ndiff\nstate 0 membership\npending 3\nrun\nquit\n");
  CHECK(result.exit_status == 0);
  CHECK(result.out.find("three-node-crashes: ") == 0);
  CHECK(result.out.contains("phase "));
  CHECK(result.out.contains("n0 membership node"));
  CHECK(result.out.ends_with("the run has ended\n"));
}

TEST_CASE("debug: --json prints one document per command, including errors") {
  const RecordedRun run;
  const auto responses = responses_of(
      run("goto 2000\n\nback\nnext\nnext x\ngoto\nfoo\nstate 7\nhelp\npending 5\nwhy\nquit\nnext\n",
          "--json"));
  REQUIRE(responses.size() == 10);
  CHECK(responses[0]["event"] == 2000);
  CHECK(responses[1]["event"] == 1999);
  CHECK(responses[2] == responses[0]);
  for (size_t index = 3; index < 7; ++index) CHECK(responses[index]["ok"] == false);
  CHECK(responses[6]["error"] == "state expects a node from 0 to 2, not 7");
  CHECK(responses[7]["commands"].size() == 16);
  CHECK(responses[8]["pending"].size() == 5);
  CHECK(responses[9]["events"][0]["event"] == 2000);
}

TEST_CASE("debug: a branch with a dropped message can be saved and replayed") {
  const RecordedRun run;
  const auto pending = responses_of(run("find peer_message\nback\npending 100\n", "--json"));
  uint64_t id = 0;
  for (const nlohmann::json& event : pending[2]["pending"]) {
    if (event["kind"] == "peer_message" && id == 0) id = event["id"];
  }
  REQUIRE(id > 0);
  const std::string number = std::to_string(id);
  const auto responses = responses_of(run("find peer_message\nback\noutcome\ndrop " + number +
                                              "\nsave " + run.file("branch.rec") + "\nundrop " +
                                              number + "\ndrop 1\nsave /nowhere/x\n",
                                          "--json"));
  REQUIRE(responses.size() == 8);
  CHECK(responses[2]["hash"] != responses[3]["hash"]);
  CHECK(responses[3]["branched"] == true);
  CHECK(responses[4]["hash"] == responses[3]["hash"]);
  CHECK(responses[5]["hash"] == responses[2]["hash"]);
  CHECK(responses[6]["ok"] == false);
  CHECK(responses[7]["ok"] == false);
  const auto replayed = nlohmann::json::parse(
      run_command(kSim + " replay " + run.file("branch.rec") + " --json").out);
  CHECK(replayed["hash"] == responses[4]["hash"]);
  CHECK(replayed["replay_is_same"] == true);
}

TEST_CASE("debug: rejects a file that is not a recording") {
  const ProgramResult result = run_command(kSim + " debug " + VORDB_SOURCE_DIR + "/README.md");
  CHECK(result.exit_status == 2);
  CHECK(result.err.contains("README.md"));
}

}  // namespace
}  // namespace vordb::server::debug_process_test

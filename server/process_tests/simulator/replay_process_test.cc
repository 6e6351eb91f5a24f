// End-to-end tests of `vordb-sim run --record` and `vordb-sim replay`.
#include <doctest/doctest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <string>

#include "server/process_tests/process_harness.h"

namespace vordb::server::replay_process_test {
namespace {

using Json = nlohmann::json;

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim ";
const std::string kScenario = std::string(VORDB_SOURCE_DIR) + "/scenarios/one-node-crashes.json";
const std::string kShort = " --set duration_ms=500 --set settle_ms=0 --set clients.count=3 ";
constexpr int kUsage = 2;

struct RecordedRun {
  TempDir dir;
  std::string file = dir.path() + "/run.rec";
  Json run;

  explicit RecordedRun(const std::string& arguments) {
    const ProgramResult result =
        run_command(kSim + "run " + kScenario + kShort + arguments + " --json --record " + file);
    REQUIRE_MESSAGE(result.exit_status == 0, result.err);
    run = Json::parse(result.out);
  }
};

Json json_of(const ProgramResult& result, int status) {
  REQUIRE_MESSAGE(result.exit_status == status, result.out, result.err);
  Json json = Json::parse(result.out, nullptr, false);
  REQUIRE_FALSE(json.is_discarded());
  return json;
}

TEST_CASE("replay: reproduces a run from its recording alone") {
  const RecordedRun recorded("--seed 7");
  const Json unrecorded =
      json_of(run_command(kSim + "run " + kScenario + kShort + "--seed 7 --json"), 0);
  CHECK(unrecorded["hash"] == recorded.run["hash"]);
  for (const std::string flags : {"", " --in-process"}) {
    const Json replayed =
        json_of(run_command(kSim + "replay " + recorded.file + " --json" + flags), 0);
    CHECK(replayed["hash"] == recorded.run["hash"]);
    CHECK(replayed["seed"] == 7);
    CHECK(replayed["recorded_hash"] == recorded.run["hash"]);
    CHECK(replayed["replay_is_same"] == true);
    CHECK(replayed["replay"] == "identical to the recording");
  }
  const ProgramResult text = run_command(kSim + "replay " + recorded.file);
  CHECK(text.out.contains("replay: identical to the recording\n"));
}

TEST_CASE("run: the long tables are printed only with --statistics") {
  const RecordedRun recorded("--seed 7");
  const std::string scenario = kScenario + kShort;
  for (const std::string& command :
       {"run " + scenario, "replay " + recorded.file, "swarm " + scenario + "--seeds 7..7"}) {
    for (const std::string flag : {"", " --statistics"}) {
      const std::string out = run_command(kSim + command + flag).out;
      CHECK_MESSAGE((!out.contains("\nexactly_one_response ")) == flag.empty(), out);
    }
  }
}

TEST_CASE("blame: a run that is too long for a report is rejected before the search") {
  const RecordedRun recorded("--set duration_ms=5000");
  const ProgramResult result =
      run_command(kSim + "blame " + recorded.file + " -o " + recorded.dir.path() + "/blame.html");
  CHECK(result.exit_status == kUsage);
  CHECK_MESSAGE(result.err.contains("omit -o"), result.err);
}

TEST_CASE("replay: --until stops the run, and --verbose prints the same lines as --trace") {
  const RecordedRun recorded("--seed 8");
  const std::string trace = recorded.dir.path() + "/trace.txt";
  run_command(kSim + "run " + kScenario + kShort + "--seed 8 --trace " + trace);
  const ProgramResult part =
      run_command(kSim + "replay " + recorded.file + " --from-event 2000 --until 2050 --verbose");
  REQUIRE(part.exit_status == 0);
  const size_t end = part.out.find("one-node-crashes seed 8: at event 2050\n");
  REQUIRE(end != std::string::npos);
  const std::string lines = part.out.substr(0, end);
  CHECK(std::count(lines.begin(), lines.end(), '\n') >= 51);
  CHECK(read_file(trace).contains(lines));
  CHECK(part.out.contains("replay: matches the recording so far\n"));

  const Json position =
      json_of(run_command(kSim + "replay " + recorded.file + " --until 2050 --json"), 0);
  CHECK(position["event"] == 2050);
  CHECK(part.out.contains(position["hash"].get<std::string>()));
  CHECK(position["replay_is_same"] == true);
}

TEST_CASE("replay: reproduces a violation" * doctest::test_suite("long")) {
  // The canary fails about one run in 100.
  TempDir dir;
  const std::string file = dir.path() + "/run.rec";
  int status = 0;
  for (int seed = 1; seed < 1000 && status != 1; ++seed)
    status = run_command(kSim + "run " + kScenario + kShort + "--set canary=true --set " +
                         "duration_ms=20 --seed " + std::to_string(seed) + " --record " + file)
                 .exit_status;
  REQUIRE(status == 1);
  const Json replayed = json_of(run_command(kSim + "replay " + file + " --json"), 1);
  CHECK(replayed["replay_is_same"] == true);
  CHECK(replayed["recorded_outcome"] == "VIOLATION");
}

TEST_CASE("replay: the recording of an aborted run is readable and reported as incomplete") {
  TempDir dir;
  const std::string file = dir.path() + "/run.rec";
  const pid_t process = fork();
  if (process == 0) {
    execl((std::string(VORDB_BIN_DIR) + "/vordb-sim").c_str(), "vordb-sim", "run",
          kScenario.c_str(), "--in-process", "--set", "duration_ms=600000", "--record",
          file.c_str(), nullptr);
    _exit(127);
  }
  // Wait until several frames have been written.
  CHECK(poll_until(60'000, [&] { return read_file(file).size() > 300'000; }));
  kill(process, SIGABRT);
  waitpid(process, nullptr, 0);
  const Json position = json_of(run_command(kSim + "replay " + file + " --until 5000 --json"), 0);
  CHECK(position["recording_complete"] == false);
  CHECK(position["replay_is_same"] == true);
}

TEST_CASE("replay: invalid arguments and files are usage errors") {
  const RecordedRun recorded("--seed 9");
  const auto check_rejected = [](const std::string& arguments, const std::string& error) {
    const ProgramResult result = run_command(kSim + "replay " + arguments);
    CHECK_MESSAGE(result.exit_status == kUsage, arguments);
    CHECK_MESSAGE(result.err.contains(error), result.err);
  };
  const std::string bytes = read_file(recorded.file);
  const auto write_variant = [&](const std::string& content) {
    std::string file = recorded.dir.path() + "/other.rec";
    std::ofstream(file, std::ios::binary) << content;
    return file;
  };
  check_rejected("/nowhere/run.rec", "/nowhere/run.rec: cannot be read: No such file");
  check_rejected(recorded.dir.path(), "is a directory");
  check_rejected(kScenario, "not a recording");
  check_rejected(write_variant(bytes.substr(0, bytes.size() - 1)), "is truncated at byte");
  std::string corrupt = bytes;
  corrupt[bytes.size() / 2] = char(corrupt[bytes.size() / 2] ^ 4);
  check_rejected(write_variant(corrupt), "checksum mismatch");
  check_rejected(write_variant(bytes + "x"), "is truncated at byte");
  check_rejected(recorded.file + " --until 0", "--until expects an event number");
  check_rejected(recorded.file + " --until soon", "--until expects an event number");
  check_rejected(recorded.file + " --from-event 5", "--from-event requires --verbose");
  check_rejected(recorded.file + " --verbose --json", "cannot be combined");
  check_rejected("", "recording is required");
  CHECK(run_command(kSim + "run " + recorded.file).err.contains("vordb-sim replay"));
  const ProgramResult missing_dir =
      run_command(kSim + "run " + kScenario + kShort + "--record /nowhere/run.rec");
  CHECK(missing_dir.exit_status == kUsage);
  CHECK(missing_dir.err.contains("cannot be written"));
  const ProgramResult full = run_command(kSim + "run " + kScenario + kShort + "--record /dev/full");
  CHECK(full.exit_status == kUsage);
  CHECK(full.err.contains("could not be written completely"));
}

}  // namespace
}  // namespace vordb::server::replay_process_test

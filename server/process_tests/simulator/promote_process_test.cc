// End-to-end tests of `vordb-sim promote`: creating a golden script and regenerating it.
#include <doctest/doctest.h>

#include <fstream>
#include <string>

#include "core/wire/sanitized_test.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server::promote_process_test {
namespace {

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim ";
const std::string kScenario = std::string(VORDB_SOURCE_DIR) + "/scenarios/one-node-crashes.json";
// Shrinks completely long before the time limit, so the result does not depend on the CPU speed.
const std::string kTinyRun =
    R"( --set 'buckets=[{"name": "few", "type": "lww", "keys": 2}]' --set 'minimum.required_properties=[]')"
    R"( --set 'operations={"put": 1, "get": 1}' --set duration_ms=20 --set settle_ms=0)"
    R"( --set clients.count=1 --set clients.max_think_us=100000 --set redis.clients=0 --seed 3 )";

TEST_CASE("sim: promote writes a golden script, and --rewrite restores its expected output") {
  const TempDir dir;
  const std::string recording = dir.path() + "/run.rec", script = dir.path() + "/run.txt";
  const ProgramResult run =
      run_command(kSim + "run " + kScenario + kTinyRun + "--record " + recording);
  REQUIRE_MESSAGE(run.exit_status == 0, run.err);
  const ProgramResult promoted = run_command(kSim + "promote " + recording + " -o " + script +
                                             " --description 'a put and a get' --seconds 200");
  REQUIRE_MESSAGE(promoted.exit_status == 0, promoted.err);
  CHECK(promoted.out.contains("result PASS\n"));
  const std::string text = read_file(script);
  CHECK(text.starts_with("VorDB golden script 1\n# a put and a get\nscenario\n  {"));
  CHECK(text.ends_with("  result PASS\n"));

  ProgramResult rewritten = run_command(kSim + "promote --rewrite " + script);
  CHECK(rewritten.exit_status == 0);
  CHECK(rewritten.out == script + ": unchanged\n");
  std::string modified = text;
  modified.replace(modified.find("result PASS"), 11, "result FAIL");
  std::ofstream(script, std::ios::binary) << modified;
  rewritten = run_command(kSim + "promote --rewrite " + script);
  CHECK(rewritten.exit_status == 0);
  CHECK(rewritten.out.starts_with(script + ": updated"));
  CHECK(read_file(script) == text);
}

TEST_CASE("sim: promote reports invalid arguments and files as usage errors") {
  const TempDir dir;
  const std::string file = dir.path() + "/no.txt";
  std::ofstream(file) << "no script\n";
  const auto check_rejected = [](const std::string& arguments, const std::string& error) {
    CAPTURE(arguments);
    const ProgramResult result = run_command(kSim + "promote " + arguments);
    CHECK(result.exit_status == 2);
    CHECK_MESSAGE(result.err.contains(error), result.err);
  };
  check_rejected("", "promote expects RECORDING -o FILE, or --rewrite FILE...");
  check_rejected("run.rec", "promote expects RECORDING -o FILE");
  check_rejected("run.rec -o x.txt --rewrite x.txt", "not both");
  check_rejected("--rewrite " + file, file + ": line 1: expected \"VorDB golden script 1\"");
  check_rejected("--rewrite " + file + ".none", "cannot be read");
  check_rejected(file + " -o x.txt", file);
  check_rejected("run.rec -o x.txt --seconds 0", "--seconds expects a number from 1");
}

}  // namespace
}  // namespace vordb::server::promote_process_test

// End-to-end tests of `vordb-sim report`.
#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "server/process_tests/process_harness.h"

namespace vordb::server::report_process_test {
namespace {

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim ";
const std::string kScenarios = std::string(VORDB_SOURCE_DIR) + "/scenarios/";
constexpr int kUsage = 2;

// Records a short three-node run and returns the path of the recording.
std::string record(const TempDir& dir, int seed) {
  std::string file = dir.path() + "/run" + std::to_string(seed) + ".rec";
  const ProgramResult run = run_command(
      kSim + "run " + kScenarios +
      "three-node-crashes.json --set duration_ms=200 --set settle_ms=0 --set clients.count=2 "
      "--seed " +
      std::to_string(seed) + " --record " + file);
  REQUIRE_MESSAGE((run.exit_status == 0 || run.exit_status == 3), run.out, run.err);
  return file;
}

bool has(const std::string& text, const std::string& part) { return text.contains(part); }

std::string report(const std::string& arguments) {
  const ProgramResult result = run_command(kSim + "report " + arguments);
  CHECK_MESSAGE(result.exit_status == 0, result.err);
  CHECK_MESSAGE(result.err.empty(), result.err);
  return result.out;
}

}  // namespace

TEST_CASE("report: the HTML report is one deterministic, self-contained file") {
  TempDir dir;
  const std::string file = record(dir, 1);
  const std::string html = dir.path() + "/run.html";
  CHECK(has(report(file + " --until 1000 -o " + html), html + ": 1000 events\n"));
  const std::string page = read_file(html);
  CHECK(page.starts_with("<!DOCTYPE html>"));
  CHECK(page.ends_with("</html>\n"));
  CHECK(has(page, "\"scenario\":\"three-node-crashes\""));
  CHECK_FALSE(has(page, "http://"));
  CHECK_FALSE(has(page, "https://"));
  REQUIRE(std::remove(html.c_str()) == 0);
  report(file + " --until 1000 -o " + html);
  CHECK(read_file(html) == page);

  const std::string grid = report(file + " --from-event 100 --until 120 --text");
  CHECK(has(grid, "three-node-crashes seed 1\n"));
  CHECK(has(grid, "\n    100 "));
  CHECK(has(grid, "\n    120 "));
  CHECK_FALSE(has(grid, "\n    121 "));
}

TEST_CASE("report: --with shows two runs and their first difference") {
  TempDir dir;
  const std::string one = record(dir, 1), two = record(dir, 2);
  const std::string html = dir.path() + "/both.html";
  CHECK(has(report(one + " --until 500 --with " + one + " -o " + html), "no event differs"));
  CHECK(has(report(one + " --until 500 --with " + two + " -o " + html),
            "the first difference is at event "));
  CHECK(has(read_file(html), "run2.rec"));
  const auto json = nlohmann::json::parse(
      report(one + " --from-event 3 --until 9 --with " + two + " --json -o " + html));
  CHECK(json["page"] == html);
  CHECK(json["runs"][1]["recording"] == two);
  CHECK(json["runs"][1]["first"] == 3);
  CHECK(json["runs"][1]["last"] == 9);
  CHECK(json["runs"][1]["complete"] == false);
  CHECK(json["runs"][1]["replay_is_same"] == true);
  CHECK(json["first_difference"] >= 3);
}

TEST_CASE("report: invalid arguments and files are usage errors") {
  TempDir dir;
  const std::string file = record(dir, 1);
  const std::string html = dir.path() + "/run.html";
  const auto check_rejected = [](const std::string& arguments, const std::string& error) {
    const ProgramResult result = run_command(kSim + "report " + arguments);
    CHECK_MESSAGE(result.exit_status == kUsage, arguments);
    CHECK_MESSAGE(has(result.err, error), result.err);
  };
  check_rejected("/nowhere/run.rec -o " + html, "/nowhere/run.rec: cannot be read");
  check_rejected(kScenarios + "kill.json -o " + html, "not a recording");
  check_rejected(file, "exactly one of -o FILE.html and --text");
  check_rejected(file + " --text -o " + html, "exactly one of -o FILE.html and --text");
  check_rejected(file + " --text --json", "--text and --json cannot be combined");
  check_rejected(file + " --text --with " + file, "--with requires -o FILE.html");
  check_rejected(file + " -o " + html + " --from-event 0", "--from-event expects an event number");
  check_rejected(file + " -o " + html + " --from-event 9 --until 8",
                 "--until expects an event number of at least 9, not 8");
  check_rejected(file + " -o " + html + " --from-event 100000000",
                 "no events in the selected range");
  check_rejected(file + " -o /nowhere/run.html --until 5", "/nowhere/run.html: cannot be written");
  CHECK(read_file(html).empty());
}

}  // namespace vordb::server::report_process_test

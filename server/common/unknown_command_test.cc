// Unknown commands and options. server/cli/cli_test.cc has more cases for vordb-cli.
#include <doctest/doctest.h>

#include "server/process_tests/process_harness.h"

namespace vordb::server::unknown_command_test {
namespace {

TEST_CASE("vordb-sim reports an unknown command and suggests the closest match") {
  const auto check_error = [](const std::vector<std::string>& arguments,
                              const std::string& expected) {
    const ProgramResult result = run_program("vordb-sim", arguments);
    CHECK(result.exit_status == 2);
    CHECK_MESSAGE(result.err.find(expected) == 0, result.err);
  };
  check_error({"swarn", "scenarios/kill.json"}, "unknown command `swarn`; did you mean swarm?\n");
  check_error({"help"}, "unknown command `help`; did you mean --help?\n");
  check_error({"unheard-of"}, "unknown command `unheard-of`\n");
  check_error({}, "A subcommand is required\n");
  check_error({"report"}, "recording is required\n");
  CHECK(run_program("vordb-sim", {"--help"}).exit_status == 0);
  CHECK(run_program("vordb-sim", {"run", "--help"}).exit_status == 0);
}

TEST_CASE("programs report an unknown option and suggest the closest match") {
  const auto first_error = [](const char* program, const std::vector<std::string>& arguments) {
    const ProgramResult result = run_program(program, arguments);
    CHECK(result.exit_status == 2);
    return result.err.substr(0, result.err.find('\n'));
  };
  CHECK(first_error("vordb-sim", {"run", "scenarios/kill.json", "--seedd", "1"}) ==
        "unknown option `--seedd`; did you mean --seed?");
  CHECK(first_error("vordb-bench", {"--secnods", "1"}) ==
        "unknown option `--secnods`; did you mean --seconds?");
  CHECK(first_error("vordb-cli", {"get", "k", "--hots=h"}) ==
        "unknown option `--hots`; did you mean --host?");
}

}  // namespace
}  // namespace vordb::server::unknown_command_test

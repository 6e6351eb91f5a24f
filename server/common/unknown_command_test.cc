// Unknown commands in vordb-sim. server/cli/cli_test.cc covers vordb-cli.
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

}  // namespace
}  // namespace vordb::server::unknown_command_test

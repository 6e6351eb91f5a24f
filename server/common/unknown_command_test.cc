// Unknown commands in vordb-sim. server/cli/cli_test.cc covers vordb-cli.
#include <doctest/doctest.h>

#include "server/process_tests/process_harness.h"

namespace vordb::server::unknown_command_test {
namespace {

TEST_CASE("vordb-sim reports an unknown command and suggests the closest match") {
  const auto told = [](const std::vector<std::string>& arguments, const std::string& what) {
    const ProgramResult result = run_program("vordb-sim", arguments);
    CHECK(result.exit_status == 2);
    CHECK_MESSAGE(result.err.find(what) == 0, result.err);
  };
  told({"swarn", "scenarios/kill.json"}, "unknown command `swarn`; did you mean swarm?\n");
  told({"help"}, "unknown command `help`; did you mean --help?\n");
  told({"unheard-of"}, "unknown command `unheard-of`\n");
  told({}, "A subcommand is required\n");
  told({"report"}, "recording is required\n");
  CHECK(run_program("vordb-sim", {"--help"}).exit_status == 0);
  CHECK(run_program("vordb-sim", {"run", "--help"}).exit_status == 0);
}

}  // namespace
}  // namespace vordb::server::unknown_command_test

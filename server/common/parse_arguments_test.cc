// Invalid command lines. server/cli/cli_test.cc has more cases for vordb-cli.
#include <doctest/doctest.h>

#include "server/process_tests/process_harness.h"

namespace vordb::server::parse_arguments_test {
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

std::string first_error(const char* program, const std::vector<std::string>& arguments) {
  const ProgramResult result = run_program(program, arguments);
  CHECK(result.exit_status == 2);
  return result.err.substr(0, result.err.find('\n'));
}

TEST_CASE("command line: an unknown option is reported with the closest match") {
  CHECK(first_error("vordb-sim", {"run", "scenarios/kill.json", "--seedd", "1"}) ==
        "unknown option `--seedd`; did you mean --seed?");
  CHECK(first_error("vordb-bench", {"--secnods", "1"}) ==
        "unknown option `--secnods`; did you mean --seconds?");
  CHECK(first_error("vordb-cli", {"get", "k", "--hots=h"}) ==
        "unknown option `--hots`; did you mean --host?");
  CHECK(first_error("vordb-cli", {"get", "k", "--port", "1"}).ends_with("mean --tcp-port?"));
  CHECK(first_error("vordb-cli", {"get", "k", "-json"}).ends_with("mean --json?"));
  CHECK(first_error("vordb", {"--verison"}).ends_with("mean --version?"));
  CHECK(first_error("vordb", {"--cluster-secret", "x"}).ends_with("mean cluster_secret_file?"));
}

TEST_CASE("command line: unrelated and inapplicable options are not suggested") {
  CHECK(first_error("vordb-cli", {"get", "k", "-5"}) == "unexpected argument `-5`");
  CHECK(first_error("vordb-cli", {"get", "k", "--x=y"}) == "unknown option `--x`");
  CHECK(first_error("vordb-cli", {"put", "k", "-x"}).contains("`--`"));
  CHECK(first_error("vordb-sim", {"run", "f", "--verison"}) == "unknown option `--verison`");
  CHECK(first_error("vordb-sim", {"--seed", "1", "run", "f"}) == "`--seed` must follow `run`");
}

TEST_CASE("command line: an argument that resembles -h does not turn a command into a no-op") {
  for (const char* program : {"vordb", "vordb-cli", "vordb-sim", "vordb-bench"}) {
    CAPTURE(program);
    CHECK(run_program(program, {"-h"}).exit_status == 0);
    CHECK(run_program(program, {"--help"}).exit_status == 0);
    CHECK(run_program(program, {"-hello"}).exit_status == 2);
    CHECK(run_program(program, {"-h", "localhost"}).exit_status == 2);
  }
  CHECK(run_program("vordb-cli", {"put", "k", "-hello"}).exit_status == 2);
  CHECK(run_program("vordb-cli", {"add", "k", "a", "-h", "localhost"}).exit_status == 2);
  CHECK(run_program("vordb-cli", {"put", "-h"}).exit_status == 0);
}

TEST_CASE("command line: empty and unusable values are usage errors") {
  const auto mentions = [](const std::string& error, const char* part) {
    return error.contains(part);
  };
  CHECK(mentions(first_error("vordb", {"--print-config", "--insecure="}), "--insecure"));
  CHECK(mentions(first_error("vordb", {"--print-config", "--fresh-start="}), "--fresh-start"));
  CHECK(mentions(first_error("vordb", {"--print-config", "--data-dir=", "--fresh-start"}),
                 "data_dir"));
  const std::string scenario = std::string(VORDB_SOURCE_DIR) + "/scenarios/buckets.json";
  CHECK(mentions(first_error("vordb-sim", {"run", scenario, "--set", "name=\xff"}), "UTF-8"));
  CHECK(mentions(first_error("vordb-bench", {"balance", "--protocol", "redis"}), "balance"));
  CHECK_FALSE(mentions(first_error("vordb-cli", {"redis://:s3cr3t@h"}), "s3cr3t"));
}

TEST_CASE("command line: an option without a value does not consume the next option") {
  for (const std::string next : {"--bucket=b", "--tls"}) {
    CAPTURE(next);
    CHECK(first_error("vordb-cli", {"put", "k", "v", "--token", next}).starts_with("--token"));
  }
  CHECK(first_error("vordb", {"--print-config", "--data-dir", "--fresh-start"})
            .contains("--data-dir=VALUE"));
  CHECK(run_program("vordb", {"--print-config", "--data-dir=--fresh-start"}).exit_status == 0);
  CHECK(run_program("vordb", {"--print-config", "--data-dir", "-here"}).exit_status == 0);
}

TEST_CASE("command line: --version does not turn a command into a no-op") {
  CHECK(first_error("vordb-cli", {"contains", "k", "--version"}).starts_with("`--version`"));
}

TEST_CASE("command line: vordb-sim does not replace an empty value with the default") {
  const std::string scenario = std::string(VORDB_SOURCE_DIR) + "/scenarios/buckets.json";
  for (const char* option : {"--seed", "--record"})
    CHECK(first_error("vordb-sim", {"run", scenario, option, ""}).starts_with(option));
}

TEST_CASE("command line: errors omit the value of an unknown option") {
  const std::vector<std::vector<std::string>> commands = {
      {"vordb"},     {"vordb-bench"},           {"vordb-sim", "run", "f"},
      {"vordb-cli"}, {"vordb-cli", "get", "k"}, {"vordb-cli", "get", "k", "extra"}};
  const std::vector<std::vector<std::string>> options = {
      {"--secret", "s3cr3t"}, {"--secret=s3cr3t"}, {"-ps3cr3t"}, {"-p", "s3cr3t"}};
  for (const std::vector<std::string>& command : commands) {
    for (std::vector<std::string> arguments : options) {
      arguments.insert(arguments.begin(), command.begin() + 1, command.end());
      const ProgramResult result = run_program(command[0], arguments);
      CHECK(result.exit_status == 2);
      CHECK_MESSAGE(!result.err.contains("s3cr3t"), command[0], result.err);
    }
  }
}

}  // namespace
}  // namespace vordb::server::parse_arguments_test

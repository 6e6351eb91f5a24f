// End-to-end tests of `vordb-sim explore`: its output and exit codes, and complete searches of the
// models that are fast enough to check on every change.
#include <doctest/doctest.h>

#include <sstream>
#include <string>

#include "server/process_tests/process_harness.h"

namespace vordb::server::explore_process_test {
namespace {

ProgramResult run_sim(const std::string& arguments) {
  return run_command("'" VORDB_BIN_DIR "/vordb-sim' " + arguments);
}

ProgramResult explore(const std::string& arguments) { return run_sim("explore " + arguments); }

bool printed(const ProgramResult& result, const std::string& text) {
  return result.out.contains(text) || result.err.contains(text);
}

void check_complete(const std::string& name) {
  const ProgramResult result = explore(name);
  CHECK_MESSAGE(result.exit_status == 0, result.out, result.err);
  CHECK_MESSAGE(printed(result, "\nCOMPLETE"), result.out, result.err);
}

}  // namespace

TEST_CASE("explore: all interleavings of a write, a read and a crash satisfy the properties") {
  for (const char* const name : {"write-lost", "write-crash", "write-read", "write-one-read-all"})
    check_complete(name);
}

TEST_CASE("explore: the search of every model begins without a violation") {
  std::istringstream models(explore("--list").out);
  size_t count = 0;
  for (std::string name, description; models >> name && std::getline(models, description);
       ++count) {
    const ProgramResult result = explore(name + " --states 1 --allow-partial --jobs 1");
    CHECK_MESSAGE((name == "canary" || !printed(result, "VIOLATION")), name, ": ", result.out);
  }
  CHECK(count > 30);
}

TEST_CASE("explore: ownership changes tolerate a deviation at any point" *
          doctest::test_suite("long")) {
  for (const char* const name : {"move", "move-one", "move-aborted", "shrink", "grow", "leave",
                                 "replace-wiped", "replace-dead"})
    check_complete(name);
}

TEST_CASE("explore: admin commands at any point tolerate one deviation" *
          doctest::test_suite("long")) {
  for (const char* const name : {"create", "two-create", "two-join", "leave-and-create"})
    check_complete(name);
}

TEST_CASE("explore: the counterexample is printed step by step and does not depend on --jobs") {
  const ProgramResult single = explore("canary --jobs 1");
  CHECK(single.exit_status == 1);
  CHECK_MESSAGE(
      printed(single,
              "VIOLATION read is missing previously acknowledged or observed element 'b'\n"
              "   1  client adds 'b' via n0\n"
              "   2  a batch of n0 becomes durable\n"
              "   2  'b': acknowledged\n"
              "   3  client reads the set via n2\n"
              "   3  read via n2 returns 'a'\n"
              "STOPPED at the first violation"),
      single.out);
  const std::string counterexample = single.out.substr(single.out.find("VIOLATION"));
  CHECK(printed(explore("canary --jobs 3 --set crashes=1 --set losses=1"), counterexample));
}

TEST_CASE("explore: a saved counterexample can be replayed, reported and exported") {
  TempDir dir;
  const std::string recording = "'" + dir.path() + "/counterexample.rec'";
  const std::string page = dir.path() + "/page.html";
  CHECK(printed(explore("canary --record " + recording), "\ncounterexample: vordb-sim report "));
  const ProgramResult replayed = run_sim("replay " + recording);
  CHECK(replayed.exit_status == 1);
  CHECK(printed(replayed, "canary: at event 3\nVIOLATION read is missing"));
  CHECK_MESSAGE(printed(replayed, "\nreplay: identical to the recording\n"), replayed.out);
  CHECK(printed(run_sim("replay --until 2 " + recording), "replay: matches the recording so far"));
  CHECK(printed(run_sim("report --text " + recording),
                "violated quorum_read_your_writes at event 3"));
  CHECK(run_sim("report " + recording + " -o '" + page + "'").exit_status == 0);
  CHECK(read_file(page).contains("read via n2 returns 'a'"));
  CHECK(run_sim("export --as perfetto -o '" + page + "' " + recording).exit_status == 0);
  const ProgramResult blamed = run_sim("blame " + recording);
  CHECK(blamed.exit_status == 2);
  CHECK(printed(blamed, "support counterexamples, but blame does not"));
}

TEST_CASE("explore: an incomplete or vacuous search is reported as under-tested") {
  const ProgramResult partial = explore("write-crash --states 500");
  CHECK(partial.exit_status == 3);
  CHECK(explore("write-crash --states 500 --allow-partial").exit_status == 0);
  CHECK_MESSAGE(printed(partial, "\nINCOMPLETE: reached the --states or --memory limit at depth "),
                partial.out);
  const ProgramResult vacuous = explore("write-read --states 3 --allow-partial");
  CHECK(vacuous.exit_status == 3);
  CHECK_MESSAGE(printed(vacuous, "UNDER-TESTED step kind deliver was never taken\n"), vacuous.out);
}

TEST_CASE("explore: the number of states does not depend on --jobs") {
  const auto states = [](const std::string& arguments) {
    const ProgramResult result = explore("write-one-read-all --set crashes=0 " + arguments);
    const size_t begin = result.out.find(" states,");
    REQUIRE_MESSAGE(begin != std::string::npos, result.out, result.err);
    const size_t line = result.out.rfind('\n', begin) + 1;
    return result.out.substr(line, result.out.find(" s,", begin) - line).substr(0, begin - line);
  };
  CHECK(states("--jobs 1") == states("--jobs 3"));
}

TEST_CASE("explore: usage errors list the valid arguments") {
  CHECK(printed(explore("--list"), "write-read-crash "));
  const ProgramResult unknown = explore("wriet");
  CHECK(unknown.exit_status == 2);
  CHECK(printed(unknown, "unknown model wriet; use --list to see the available models"));
  CHECK(explore("").exit_status == 2);
  CHECK(printed(explore("write --set reads"),
                "--set expects a bound of model write (writes, crashes"));
  CHECK(printed(explore("move --set crashes=1"), "bound of model move (deviations)"));
  CHECK(printed(explore("write-read --set reads=999"),
                "reads expects a number from 0 to 20, not 999"));
  CHECK(printed(explore("write --memory 1"), "--memory expects a number from 100"));
}

}  // namespace vordb::server::explore_process_test

// `vordb-sim explore` as it is used: what it prints, what it exits with, and that nothing that may
// happen in the set-ups for every change violates a promise.
#include <doctest/doctest.h>

#include <string>

#include "server/process_tests/process_harness.h"

namespace vordb::server::explore_process_test {
namespace {

ProgramResult run_sim(const std::string& arguments) {
  return run_command("'" VORDB_BIN_DIR "/vordb-sim' " + arguments);
}

ProgramResult explore(const std::string& arguments) { return run_sim("explore " + arguments); }

bool says(const ProgramResult& result, const std::string& text) {
  return result.out.find(text) != std::string::npos || result.err.find(text) != std::string::npos;
}

void check_complete(const std::string& name) {
  const ProgramResult result = explore(name);
  CHECK_MESSAGE(result.exit_status == 0, result.out, result.err);
  CHECK_MESSAGE(says(result, "\nCOMPLETE"), result.out, result.err);
}

}  // namespace

TEST_CASE("explore: a write, a read and a crash in every order") {
  for (const char* const name : {"write-lost", "write-crash", "write-read", "write-one-read-all"})
    check_complete(name);
}

TEST_CASE("explore: owners that change, with something that goes wrong at any moment") {
  for (const char* const name : {"move", "move-one", "move-called-off", "shrink", "grow", "leave",
                                 "replace-wiped", "replace-dead"})
    check_complete(name);
}

TEST_CASE("explore: operators ask for changes at any moment, while one thing goes wrong") {
  for (const char* const name : {"create", "two-create", "two-join", "leave-and-create"})
    check_complete(name);
}

TEST_CASE("explore: a violation is told step by step, the same by one process and by several") {
  const ProgramResult alone = explore("canary --jobs 1");
  CHECK(alone.exit_status == 1);
  CHECK_MESSAGE(says(alone,
                     "VIOLATION read is missing previously acknowledged or observed element 'b'\n"
                     "   1  client adds 'b' via n0\n"
                     "   2  a batch of n0 becomes durable\n"
                     "   2  'b': acknowledged\n"
                     "   3  client reads the set via n2\n"
                     "   3  read via n2 returns 'a'\n"
                     "CUT by the violation"),
                alone.out);
  const std::string story = alone.out.substr(alone.out.find("VIOLATION"));
  CHECK(says(explore("canary --jobs 3 --set crashes=1 --set losses=1"), story));
}

TEST_CASE("explore: the way to a violation is a record that other commands open") {
  TempDir folder;
  const std::string record = "'" + folder.path() + "/way.record'";
  const std::string page = folder.path() + "/page.html";
  CHECK(says(explore("canary --record " + record), "\nthe way: vordb-sim report "));
  const ProgramResult replayed = run_sim("replay " + record);
  CHECK(replayed.exit_status == 1);
  CHECK(says(replayed, "canary: at event 3\nVIOLATION read is missing"));
  CHECK_MESSAGE(says(replayed, "\nreplay: identical to the recording\n"), replayed.out);
  CHECK(says(run_sim("replay --until 2 " + record), "replay: matches the recording so far"));
  CHECK(says(run_sim("report --text " + record), "violated quorum_read_sees_ack at event 3"));
  CHECK(run_sim("report " + record + " -o '" + page + "'").exit_status == 0);
  CHECK(read_file(page).find("read via n2 returns 'a'") != std::string::npos);
  CHECK(run_sim("export --as shiviz -o '" + page + "' " + record).exit_status == 0);
  const ProgramResult blamed = run_sim("blame " + record);
  CHECK(blamed.exit_status == 2);
  CHECK(says(blamed, "support counterexamples, but blame does not"));
}

TEST_CASE("explore: a search that is cut says so, and one that shows little is no pass") {
  const ProgramResult cut = explore("write-crash --states 500");
  CHECK(cut.exit_status == 3);
  CHECK(explore("write-crash --states 500 --allow-partial").exit_status == 0);
  CHECK_MESSAGE(says(cut, "\nCUT by --states or --memory at depth "), cut.out);
  const ProgramResult little = explore("write-read --states 3 --allow-partial");
  CHECK(little.exit_status == 3);
  CHECK_MESSAGE(says(little, "UNDER-TESTED step kind deliver was never taken\n"), little.out);
}

TEST_CASE("explore: several processes see the same states as one") {
  const auto states = [](const std::string& arguments) {
    const ProgramResult result = explore("write-one-read-all --set crashes=0 " + arguments);
    const size_t begin = result.out.find(" states,");
    REQUIRE_MESSAGE(begin != std::string::npos, result.out, result.err);
    const size_t line = result.out.rfind('\n', begin) + 1;
    return result.out.substr(line, result.out.find(" s,", begin) - line).substr(0, begin - line);
  };
  CHECK(states("--jobs 1") == states("--jobs 3"));
}

TEST_CASE("explore: wrong arguments are told what would be right") {
  CHECK(says(explore("--list"), "write-read-crash "));
  const ProgramResult unknown = explore("wriet");
  CHECK(unknown.exit_status == 2);
  CHECK(says(unknown, "no set-up is called wriet; --list names them"));
  CHECK(explore("").exit_status == 2);
  CHECK(says(explore("write --set reads"),
             "--set wants one of the bounds of write, which are writes, crashes"));
  CHECK(says(explore("move --set crashes=1"), "bounds of move, which are departures"));
  CHECK(says(explore("write-read --set reads=999"), "reads expects a number from 0 to 20, not 999"));
  CHECK(says(explore("write --memory 1"), "--memory expects a number from 100"));
}

}  // namespace vordb::server::explore_process_test

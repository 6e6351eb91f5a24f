// Guards against regressions in instructions per request, which, unlike time, do not depend on the
// machine's load. The counts come from running vordb-request-cost under callgrind.

#include <doctest/doctest.h>

#include <regex>
#include <sstream>
#include <string>

#include "io/testing/files.h"
#include "properties/command_output.h"
#include "properties/request_cost/request_cost.h"
#include "properties/source_file_test.h"

namespace vordb::properties::request_cost_test {
namespace {

constexpr double kTolerance = 1.03;

// The counts were recorded with the release preset on Debian 12 for x86-64. They depend on the
// compiler, the libraries and the architecture.
#if defined(VORDB_RECORDED_TOOLCHAIN)
constexpr bool kIsRecorded = true;
#else
constexpr bool kIsRecorded = false;
#endif

// Returns the instructions that vordb-request-cost executes inside `function`.
double count_instructions(const std::string& arguments, const std::string& function) {
  const io::TempDir directory;
  const std::string profile = directory.path() + "/profile";
  capture_output("valgrind --tool=callgrind --instr-atstart=no --toggle-collect='" + function +
                 "' --callgrind-out-file='" + profile +
                 "' '" VORDB_BIN_DIR "/vordb-request-cost' " + arguments + " 2>&1");
  std::smatch found;
  const std::string text = io::read_file(profile);
  REQUIRE(std::regex_search(text, found, std::regex("\ntotals: ([0-9]+)")));
  return std::stod(found[1]);
}

// Each row holds the instructions per request, the measured function and the program's arguments.
// The function `on_*_node*` is the work of all nodes.
// Checks the rows whose arguments match `pattern`, and returns their number.
int check_recorded_counts(const char* pattern) {
  std::istringstream recorded(read_source_file("properties/request_cost/recorded.txt"));
  double baseline = 0;
  std::string function, arguments;
  int compared = 0;
  while (recorded >> baseline >> function && std::getline(recorded >> std::ws, arguments)) {
    if (!std::regex_match(arguments, std::regex(pattern))) continue;
    const double measured = count_instructions(arguments, function) / kMeasuredRequests;
    const std::string label = arguments + " (" + function + ")";
    CHECK_MESSAGE(measured <= baseline * kTolerance,
                  label << " takes " << measured << " instructions, but " << baseline
                        << " are recorded in "
                        << "properties/request_cost/recorded.txt");
    MESSAGE(label << " " << uint64_t(measured));
    ++compared;
  }
  return compared;
}

}  // namespace

TEST_CASE("request cost: no native request exceeds its recorded instruction count by more than 3%" *
          doctest::test_suite("long") * doctest::skip(!kIsRecorded)) {
  CHECK(check_recorded_counts("[a-z].*") == 8);
}

TEST_CASE("request cost: no local Redis command exceeds its recorded count by more than 3%" *
          doctest::test_suite("long") * doctest::skip(!kIsRecorded)) {
  CHECK(check_recorded_counts("[A-Z]+") == 8);
}

TEST_CASE("request cost: no replicated Redis command exceeds its recorded count by more than 3%" *
          doctest::test_suite("long") * doctest::skip(!kIsRecorded)) {
  CHECK(check_recorded_counts("(?!LPUSH|RPOP|ZADD)[A-Z]+ 3") == 5);
}

TEST_CASE("request cost: no replicated queue command exceeds its recorded count by more than 3%" *
          doctest::test_suite("long") * doctest::skip(!kIsRecorded)) {
  CHECK(check_recorded_counts("(LPUSH|RPOP|ZADD) 3") == 3);
}

TEST_CASE("request cost: repairing the deletion of a set takes almost linear time" *
          doctest::test_suite("long") * doctest::skip(!kIsRecorded)) {
  const double idle = count_instructions("repair 1", "on_*_node*");
  const double growth = (count_instructions("repair 8000", "on_*_node*") - idle) /
                        (count_instructions("repair 2000", "on_*_node*") - idle);
  MESSAGE("four times the elements take " << growth << " times the instructions");
  CHECK(growth > 3);  // otherwise the repair was not measured
  CHECK(growth < 5);
}

}  // namespace vordb::properties::request_cost_test

// Checks that the tests, laws, models and history profiles named in mutant headers exist, so that a
// rename is noticed before the nightly run.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "properties/command_output.h"
#include "sim/cli/mutants/mutant.h"
#include "sim/explore/explorations.h"
#include "sim/histories/vnode_history.h"

namespace vordb::properties::mutants_test {
namespace {

using sim::cli::MutantCheck;

bool matches_test_case(const MutantCheck& check) {
  const std::string count =
      capture_output("'" VORDB_BIN_DIR "/" + check.target +
                     "' --count --no-skip \"--test-case=" + check.test_filter + "\"");
  return !count.ends_with(": 0\n");
}

template <typename Named>
bool has_name(const std::vector<Named>& all, const std::string& name) {
  return std::any_of(all.begin(), all.end(), [&](const Named& each) { return each.name == name; });
}

bool exists(const MutantCheck& check) {
  static const std::string laws = "\n" + capture_output("'" VORDB_BIN_DIR "/vordb-proofs' --list");
  switch (check.kind) {
    case MutantCheck::Kind::kUnitTest:
    case MutantCheck::Kind::kRandomWalks:
      return matches_test_case(check);
    case MutantCheck::Kind::kHistories:
      return matches_test_case(check) && has_name(sim::history_profiles(), check.subject);
    case MutantCheck::Kind::kProof:
      return laws.find("\n" + check.subject + " ") != std::string::npos;
    case MutantCheck::Kind::kExploration:
      return has_name(sim::explore::explorations(), check.subject);
    case MutantCheck::Kind::kScenario:
      return true;  // validated by the parser
  }
  return false;
}

}  // namespace

TEST_CASE("mutants: a check that does not exist is detected") {
  for (const std::string header :
       {"Check: core_test mutants: every check*", "Check: explore read",
        "Check: walks write-read 100", "Check: proofs counter", "Histories: unknown"}) {
    const auto mutant = sim::cli::parse_mutant("x", "Rule: x\n" + header + "\ndiff \n+++ b/x.cc\n");
    CHECK_MESSAGE(!exists(mutant.value().checks[0]), header);
  }
}

TEST_CASE("mutants: every check named in a header exists") {
  const auto mutants = sim::cli::load_mutants(VORDB_SOURCE_DIR);
  REQUIRE_MESSAGE(mutants.ok(), mutants.status().ToString());
  for (const sim::cli::Mutant& mutant : *mutants) {
    for (const MutantCheck& check : mutant.checks)
      CHECK_MESSAGE(exists(check), mutant.name << ": " << check.name << " " << check.test_filter);
  }
}

}  // namespace vordb::properties::mutants_test

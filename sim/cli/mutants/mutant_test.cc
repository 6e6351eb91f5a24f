// Parsing of mutant headers. `vordb-sim mutants` checks that the patches apply.
#include "sim/cli/mutants/mutant.h"

#include <doctest/doctest.h>

#include "sim/cli/common/arguments.h"
#include "sim/scenario/random_scenario.h"

namespace vordb::sim::cli::mutant_test {
namespace {

using Strings = std::vector<std::string>;

const std::string kDiff = "diff --git a/core/x.cc b/core/x.cc\n--- a/core/x.cc\n+++ b/core/x.cc\n";
const std::string kRule = "Rule: D1: acknowledged writes are durable.\n";
const std::string kScenario = "Scenario: kill duration_ms=4000 faults.swarm=false\n";
const std::string kProperty = "Property: write_durability, abort\n";

void check_rejected(const std::string& headers, const std::string& expected) {
  const std::string error(parse_mutant("x", headers + kDiff).status().message());
  CHECK_MESSAGE(error.find(expected) != std::string::npos, headers, error);
}

}  // namespace

TEST_CASE("mutant: headers are parsed into checks, cheapest first") {
  const auto mutant = parse_mutant(
      "early", kRule + "Histories: wipes\nCheck: explore write-read\nCheck: walks grow 50\n" +
                   kScenario + kProperty + "Check: proofs law\nCheck: sim_test a: b*\n" + kDiff +
                   "+Rule: part of the diff\n");
  REQUIRE_MESSAGE(mutant.ok(), mutant.status().ToString());
  CHECK(mutant->rule == "D1: acknowledged writes are durable.");
  CHECK(mutant->files == Strings{"core/x.cc"});
  CHECK(mutant->settings == Strings{"duration_ms=4000", "faults.swarm=false"});
  CHECK(mutant->properties == Strings{"write_durability", kAbortProperty});
  Strings checks;
  for (const MutantCheck& check : mutant->checks) checks.push_back(check.target + "/" + check.name);
  REQUIRE(checks == Strings{"sim_test/sim_test a: b*", "vordb-proofs/proofs law",
                            "vordb-sim/scenario kill", "sim_test/walks grow 50",
                            "vordb-sim/explore write-read", "sim_test/histories wipes"});
  CHECK(mutant->checks[0].test_filter == "a: b*");
  CHECK(mutant->checks[3].walks == 50);
}

TEST_CASE("mutant: malformed headers are rejected") {
  check_rejected(kScenario + kProperty, "missing header \"Rule\"");
  check_rejected(kRule, "no check");
  check_rejected(kRule + "Histories: none, too rare\n", "no check");
  check_rejected(kRule + kScenario, "must be used together");
  check_rejected(kRule + "Check: core_test x\n" + kProperty, "must be used together");
  check_rejected(kRule + kRule, "duplicate header \"Rule\"");
  check_rejected(kRule + "Equivalent: x\n", "unknown header \"Equivalent\"");
  for (const std::string red : {"server_test x", "core_test", "walks grow", "walks grow 0"})
    check_rejected(kRule + "Check: " + red + "\n", "invalid check \"" + red + "\"");
  check_rejected(kRule + kScenario + "Property: luck\n", "unknown property \"luck\"");
  check_rejected(kRule + "Scenario: nowhere\n" + kProperty, "unknown scenario");
  for (const std::string setting : {"duration_ms", "=4", "duration_ms="})
    check_rejected(kRule + "Scenario: kill " + setting + "\n" + kProperty, "expected key=value");
  CHECK_FALSE(parse_mutant("x", kRule + kScenario + kProperty).ok());
}

TEST_CASE("mutant: every patch has valid headers and scenario settings") {
  const auto mutants = load_mutants(VORDB_SOURCE_DIR);
  REQUIRE_MESSAGE(mutants.ok(), mutants.status().ToString());
  for (const Mutant& mutant : *mutants) {
    for (const MutantCheck& check : mutant.checks) {
      if (check.kind != MutantCheck::Kind::kScenario) continue;
      const auto scenario =
          load_scenario_file({VORDB_SOURCE_DIR "/scenarios/" + check.subject + ".json",
                              mutant.settings, check.subject == kRandomScenarioName});
      CHECK_MESSAGE(scenario.ok(), mutant.name, ": ", scenario.status().ToString());
    }
  }
}

}  // namespace vordb::sim::cli::mutant_test

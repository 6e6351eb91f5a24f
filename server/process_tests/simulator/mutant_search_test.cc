// Tests the checks without building mutants. For scenarios, the "mutant" is vordb-sim with the
// canary enabled, which fails about one seed in 100. Other programs are shell scripts.
#include "sim/cli/mutants/mutant_search.h"

#include <doctest/doctest.h>

#include <csignal>
#include <filesystem>
#include <fstream>

#include "core/wire/sanitized_test.h"
#include "server/process_tests/process_harness.h"
#include "sim/cli/common/process.h"

namespace vordb::server::mutant_search_test {
namespace {

using namespace sim::cli;

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim";
const std::string kPass = "echo '[doctest] test cases:  2 | 2 passed'";

struct Harness {
  explicit Harness(const std::string& headers)
      : mutant(parse_mutant("x", "Rule: x\n" + headers + "\ndiff \n+++ b/x.cc\n").value()) {
    search.source = VORDB_SOURCE_DIR;
    search.work_directory = dir.path();
    search.shrink_seconds = 1;
  }

  std::string script(const std::string& name, const std::string& body) const {
    std::string path = dir.path() + "/" + name;
    std::ofstream(path) << "#!/bin/sh\n" << body << "\n";
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
    return path;
  }

  CheckResult run(const std::string& mutant_script, const std::string& baseline_script) {
    search.mutant_program = script("mutant", mutant_script);
    search.baseline_program = script("baseline", baseline_script);
    return run_check(mutant, mutant.checks[0], search);
  }

  TempDir dir;
  Mutant mutant;
  MutantSearchOptions search;
};

const std::string kScenario =
    "Scenario: one-node-crashes duration_ms=20 settle_ms=0 clients.count=2\n";
const std::string kPlainSim = "exec '" + kSim + "' \"$@\"";
const std::string kCanarySim =
    "case $1 in shrink | promote) " + kPlainSim + ";; esac\n" + kPlainSim + " --set canary=true";

}  // namespace

TEST_CASE("mutant search: a test kills a mutant only if it passes in the baseline") {
  Harness harness("Check: core_test x*");
  CHECK(harness.run("exit 1", kPass).verdict == MutantVerdict::kKilled);
  CHECK(harness.run("ulimit -c 0; kill -ABRT $$", kPass).verdict == MutantVerdict::kKilled);
  CHECK(harness.run(kPass, kPass).verdict == MutantVerdict::kSurvived);
  CHECK(harness.run("exit 1", "exit 1").verdict == MutantVerdict::kError);
  CHECK(harness.run("exit 2", kPass).verdict == MutantVerdict::kError);
  CHECK(harness.run("kill -KILL $$", kPass).verdict == MutantVerdict::kError);
  CHECK(harness.run("echo '[doctest] test cases: 0 | 0 passed'", kPass).detail ==
        "no test case matches \"x*\"");
}

TEST_CASE("mutant search: a failed history is repeated in the baseline") {
  Harness harness("Histories: wipes");
  harness.search.baseline_passed = true;
  const std::string fail = "echo '          seed := 17'; exit 1";
  const CheckResult result = harness.run(
      fail, "[ $VORDB_HISTORY_PROFILE/$VORDB_HISTORY_SEED/$VORDB_HISTORIES = wipes/17/1 ]");
  CHECK(result.verdict == MutantVerdict::kKilled);
  CHECK(result.detail == "seed 17");
  CHECK(harness.run(fail, fail).verdict == MutantVerdict::kError);
  CHECK(harness.run("exit 1", kPass).verdict == MutantVerdict::kError);
}

TEST_CASE("mutant search: a scenario must violate a named property, and only with the mutant") {
  Harness harness(kScenario + "Property: canary");
  const CheckResult kill = harness.run(kCanarySim, kPlainSim);
  REQUIRE_MESSAGE(kill.verdict == MutantVerdict::kKilled, kill.detail);
  CHECK(kill.property == "canary");
  CHECK(kill.seeds == kill.seed);

  const std::string golden = harness.dir.path() + "/golden.txt";
  const absl::Status saved =
      save_golden_script(harness.mutant, harness.mutant.checks[0], kill, harness.search, golden);
  CHECK_MESSAGE(saved.ok(), saved.ToString());
  CHECK(read_file(golden).find("# With the mutant x, these decisions violate canary.") !=
        std::string::npos);

  harness.search.first_seed = kill.seed;
  CHECK(harness.run(kCanarySim, kPlainSim).seeds == 1);
  CHECK(harness.run(kCanarySim, kCanarySim).verdict == MutantVerdict::kError);
  CHECK(harness.run("exit 2", kPlainSim).verdict == MutantVerdict::kError);

  harness.search.seconds = kTimeoutScale;
  CHECK(harness.run(kPlainSim, kPlainSim).verdict == MutantVerdict::kSurvived);
  harness.mutant.properties = {"converged"};
  const CheckResult other = harness.run(kCanarySim, kPlainSim);
  CHECK(other.verdict == MutantVerdict::kSurvived);
  CHECK_MESSAGE(other.detail.ends_with("; violated instead: canary"), other.detail);
}

TEST_CASE("mutant search: a failed seed is classified by its property, or as an abort") {
  CHECK(violated_property("converged: placement 3: x") == "converged");
  CHECK(violated_property(classify_exit(SIGABRT).text) == kAbortProperty);
  CHECK(violated_property(classify_exit(3 << 8).text) == "");
}

}  // namespace vordb::server::mutant_search_test

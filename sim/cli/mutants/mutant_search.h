// Runs one check against a program that contains a mutant (an injected defect). A failure counts as
// a kill only if the same check, or the same seed, passes in the unmodified baseline program.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "sim/cli/mutants/mutant.h"

namespace vordb::sim::cli {

// The programs and limits for running a check. All paths are absolute.
struct MutantSearchOptions {
  std::string mutant_program;
  std::string baseline_program;
  std::string source;          // the source tree that contains the scenarios
  std::string work_directory;  // for logs and temporary files
  uint64_t jobs = 1;
  // If true, the check is known to pass in the baseline and is not repeated there. Checks that
  // search for a failing seed ignore this.
  bool baseline_passed = false;
  // Scenario checks only:
  uint64_t first_seed = 1;
  uint64_t seconds = 300;        // time limit for finding a violation
  uint64_t shrink_seconds = 60;  // time limit for shrinking in save_golden_script()
};

// Runs the check and returns its verdict. A scenario (simulation) check runs consecutive seeds
// until the first violation of a run is one of `mutant.properties`.
CheckResult run_check(const Mutant& mutant, const MutantCheck& check,
                      const MutantSearchOptions& search);

// Minimizes the run in which a scenario check killed the mutant and saves it as a golden script (a
// replayable regression test) that expects the behavior of the baseline. Returns Internal if a step
// fails; a run that aborts cannot be saved.
absl::Status save_golden_script(const Mutant& mutant, const MutantCheck& check,
                                const CheckResult& kill, const MutantSearchOptions& search,
                                const std::string& path);

// Returns the property named in the "reason" field of a failed seed in `vordb-sim swarm --json`,
// kAbortProperty if the process crashed, or an empty string for any other failure.
std::string violated_property(std::string_view failure_reason);

}  // namespace vordb::sim::cli

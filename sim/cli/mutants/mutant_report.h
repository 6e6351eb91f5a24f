// The results of mutation testing, in which a check "kills" a mutant (an injected defect) by
// detecting it. `vordb-sim mutants` resumes from the JSON form, which lists
// every mutant and every check, including those that have not run.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "absl/status/statusor.h"
#include "sim/cli/mutants/mutant.h"

namespace vordb::sim::cli {

struct MutantResult {
  // Returns a result in which no check has run.
  static MutantResult not_run(const Mutant& mutant);

  // Combines the verdicts of the checks. The order of precedence is kError, kKilled, kNotRun,
  // kSurvived.
  MutantVerdict verdict() const;
  bool has_check(MutantVerdict verdict) const;
  // Describes the checks that have run, in one line.
  std::string describe() const;

  std::string name;
  uint64_t patch_hash = 0;
  double seconds = 0;               // real time of the mutant builds and the checks
  std::vector<CheckResult> checks;  // in the order of Mutant::checks
};

struct MutantReport {
  size_t count(MutantVerdict verdict) const;
  // Returns a line such as "3 mutants: 1 killed, 0 survived, 1 not run, 1 with errors".
  std::string summary() const;
  // Returns the median number of seeds that simulation needed to detect a mutant, or 0 if it
  // detected none.
  uint64_t median_seeds() const;

  std::string commit;  // empty outside a Git repository
  uint64_t source_hash = 0;
  std::vector<MutantResult> mutants;
};

std::string to_string(MutantVerdict verdict);

nlohmann::json to_json(const MutantReport& report);

// Returns NotFound if the file is unreadable, and InvalidArgument if it is not a results file.
absl::StatusOr<MutantReport> read_mutant_report(const std::string& path);

}  // namespace vordb::sim::cli

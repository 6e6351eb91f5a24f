// A mutant is a patch in scenarios/mutants/ that introduces one defect. Header lines before the
// unified diff name the checks that must detect ("kill") it:
//
//   Rule: TEXT                        the rule that the patch breaks
//   Check: PROGRAM FILTER             test cases of core_test, sim_test or properties_test
//   Check: proofs LAW                 a theorem that vordb-proofs checks
//   Check: explore MODEL              model checking of a small cluster configuration
//   Check: walks MODEL COUNT          COUNT random walks through the model's states, from seed 1
//   Histories: PROFILE                randomized tests of replication, from seed 1
//   Histories: none, REASON           a comment: those tests cannot detect the defect
//   Scenario: NAME [KEY=VALUE...]     simulator runs with new seeds
//   Property: NAME[, NAME...]         the first violation of such a run must be one of these
//
// Only "Check:" may be repeated.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace vordb::sim::cli {

// Relative to the root of the source tree.
inline constexpr const char* kMutantsDirectory = "scenarios/mutants";

// The "Property:" value for a simulator process that aborts.
inline constexpr const char* kAbortProperty = "abort";

struct MutantCheck {
  // Ordered by typical cost, cheapest first.
  enum class Kind : uint8_t {
    kUnitTest,
    kProof,
    kScenario,
    kRandomWalks,
    kExploration,
    kHistories
  };

  Kind kind = Kind::kUnitTest;
  std::string name;         // for reports, such as "explore write-read"
  std::string target;       // the build target that runs the check
  std::string subject;      // the LAW, MODEL, PROFILE or scenario NAME of the header
  std::string test_filter;  // doctest filter; empty if `target` is not a test program
  uint64_t walks = 0;       // kRandomWalks only
};

struct Mutant {
  std::string name;
  std::string rule;
  std::vector<MutantCheck> checks;      // not empty; cheapest first
  std::vector<std::string> settings;    // scenario overrides, as key=value
  std::vector<std::string> properties;  // the scenario must violate one of these
  std::vector<std::string> files;       // the files that the patch changes
  uint64_t patch_hash = 0;              // includes the headers
};

// Returns InvalidArgument if a header is missing or malformed.
absl::StatusOr<Mutant> parse_mutant(const std::string& name, std::string_view patch);

// Parses all mutants of the source tree `source`, sorted by name. Returns NotFound if there are
// none or one is unreadable, and InvalidArgument if one is malformed.
absl::StatusOr<std::vector<Mutant>> load_mutants(const std::string& source);

std::string patch_path(const std::string& source, const std::string& mutant_name);

// The result of one check, or of all checks of a mutant.
enum class MutantVerdict : uint8_t {
  kKilled,  // fails with the mutant and passes without it
  kNotRun,
  kSurvived,
  kError,  // no conclusion: a patch or build failure, a timeout, or a failure without the mutant
};

struct CheckResult {
  std::string check;  // MutantCheck::name
  MutantVerdict verdict = MutantVerdict::kNotRun;
  std::string detail;
  // Set if a scenario killed the mutant:
  std::string property;  // the violated property
  uint64_t seed = 0;     // the first seed that violated it
  uint64_t seeds = 0;    // seeds tried, including that one
};

}  // namespace vordb::sim::cli

#include "sim/cli/mutants/mutant_search.h"

#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/common/read_bytes.h"
#include "sim/checkers/findings.h"
#include "sim/cli/common/exit_code.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/scenario/random_scenario.h"

namespace vordb::sim::cli {

namespace {

constexpr uint64_t kMaxHistories = 20'000;
constexpr uint64_t kMaxSeedBatch = 160;
// A search stops after this many violations of properties that the patch does not name.
constexpr uint64_t kMaxUnexpectedViolations = 20;
constexpr double kCheckTimeoutSeconds = 600;
constexpr double kHistoriesTimeoutSeconds = 1800;
constexpr size_t kMaxCheckOutputBytes = 256 << 20;

struct CheckOutput {
  CommandResult end;
  bool timed_out = false;
  std::string out;
  std::string err;

  bool passed() const { return !timed_out && end.code == kExitPass; }
  // False for timeouts, usage errors and signals from other processes.
  bool failed() const { return !timed_out && (end.code == kExitViolation || end.crashed); }

  std::string summary() const {
    if (timed_out) return "timed out";
    if (end.code < 0) return end.error;
    return absl::StrCat("exit code ", end.code, err.empty() ? "" : ": ",
                        err.substr(0, err.find('\n')));
  }
};

CheckOutput run_logged(const MutantSearchOptions& search, const std::vector<std::string>& argv,
                       double timeout_seconds = kCheckTimeoutSeconds) {
  const std::string log = search.work_directory + "/check";
  const Stopwatch stopwatch;
  CheckOutput output{execute({argv, log + ".out", log + ".err", timeout_seconds})};
  output.timed_out = stopwatch.seconds() >= timeout_seconds;
  server::read_bytes(log + ".out", kMaxCheckOutputBytes, &output.out);
  server::read_bytes(log + ".err", kMaxCheckOutputBytes, &output.err);
  return output;
}

// Runs any check but a scenario. A nonzero `history` restricts a histories check to that seed.
CheckOutput run_fixed_check(const MutantCheck& check, const MutantSearchOptions& search,
                            const std::string& program, uint64_t history = 0) {
  const std::string filter = "--test-case=" + check.test_filter;
  switch (check.kind) {
    case MutantCheck::Kind::kProof:
      return run_logged(search, {program, check.subject});
    case MutantCheck::Kind::kExploration:
      return run_logged(search,
                        {program, "explore", check.subject, "--jobs", absl::StrCat(search.jobs)});
    case MutantCheck::Kind::kRandomWalks:
      return run_logged(search, {"env", "VORDB_WALK=1", absl::StrCat("VORDB_WALKS=", check.walks),
                                 program, filter});
    case MutantCheck::Kind::kHistories:
      return run_logged(
          search,
          {"env", "VORDB_HISTORY_PROFILE=" + check.subject,
           absl::StrCat("VORDB_HISTORY_SEED=", history != 0 ? history : 1),
           absl::StrCat("VORDB_HISTORIES=", history != 0 ? 1 : kMaxHistories), program, filter},
          kHistoriesTimeoutSeconds);
    default:
      return run_logged(search, {program, filter});
  }
}

// Returns the number that follows `label` in doctest's output, or 0.
uint64_t number_after(const std::string& label, const std::string& output) {
  const size_t at = output.find(label);
  return at == std::string::npos ? 0 : std::strtoull(&output[at + label.size()], nullptr, 10);
}

CheckResult check_error(const MutantCheck& check, std::string detail) {
  return {check.name, MutantVerdict::kError, std::move(detail)};
}

CheckResult evaluate_fixed_check(const MutantCheck& check, const MutantSearchOptions& search) {
  const CheckOutput output = run_fixed_check(check, search, search.mutant_program);
  if (output.passed()) {
    if (!check.test_filter.empty() && number_after("test cases:", output.out) == 0)
      return check_error(check, "no test case matches \"" + check.test_filter + "\"");
    return {check.name, MutantVerdict::kSurvived, "passes with the mutant"};
  }
  if (!output.failed()) return check_error(check, output.summary());
  uint64_t history = 0;
  if (check.kind == MutantCheck::Kind::kHistories) {
    history = number_after(" seed := ", output.out);
    if (history == 0) return check_error(check, "failed without reporting a seed");
  }
  if (history != 0 || !search.baseline_passed) {
    const CheckOutput baseline = run_fixed_check(check, search, search.baseline_program, history);
    if (!baseline.passed())
      return check_error(check, "does not pass without the mutant: " + baseline.summary());
  }
  return {check.name, MutantVerdict::kKilled, history != 0 ? absl::StrCat("seed ", history) : ""};
}

// Returns the command line `program command SCENARIO options... --set ...`.
std::vector<std::string> scenario_argv(const Mutant& mutant, const MutantCheck& check,
                                       const MutantSearchOptions& search,
                                       const std::string& program, const char* command,
                                       const std::vector<std::string>& options) {
  std::vector<std::string> argv = {
      program, command,
      check.subject == kRandomScenarioName
          ? "--random"
          : absl::StrCat(search.source, "/scenarios/", check.subject, ".json")};
  argv.insert(argv.end(), options.begin(), options.end());
  for (const std::string& setting : mutant.settings) argv.insert(argv.end(), {"--set", setting});
  return argv;
}

CheckResult confirm_violation(const Mutant& mutant, const MutantCheck& check,
                              const MutantSearchOptions& search, const std::string& property,
                              uint64_t seed) {
  const CheckOutput baseline =
      run_logged(search, scenario_argv(mutant, check, search, search.baseline_program, "run",
                                       {"--seed", absl::StrCat(seed)}));
  if (!baseline.passed() && baseline.end.code != kExitUnderTested)
    return check_error(
        check,
        absl::StrCat("seed ", seed, " does not pass without the mutant: ", baseline.summary()));
  const uint64_t seeds = seed - search.first_seed + 1;
  const std::string detail = absl::StrCat(property, ", seed ", seed, ", attempt ", seeds);
  return {check.name, MutantVerdict::kKilled, detail, property, seed, seeds};
}

CheckResult search_seeds(const Mutant& mutant, const MutantCheck& check,
                         const MutantSearchOptions& search) {
  const Stopwatch stopwatch;
  uint64_t runs = 0, unexpected = 0, first = search.first_seed;
  std::set<std::string> unexpected_properties;
  // Most mutants fail within a few seeds, so batches start small.
  for (uint64_t batch = search.jobs; unexpected < kMaxUnexpectedViolations;
       first += batch, batch = std::min(2 * batch, kMaxSeedBatch)) {
    const double remaining = double(search.seconds) - stopwatch.seconds();
    if (remaining <= 0) break;
    const CheckOutput output =
        run_logged(search,
                   scenario_argv(mutant, check, search, search.mutant_program, "swarm",
                                 {"--seeds", absl::StrCat(first, "..", first + batch - 1), "--jobs",
                                  absl::StrCat(search.jobs), "--keep", "", "--json"}),
                   remaining);
    nlohmann::json swarm = nlohmann::json::parse(output.out, nullptr, false);
    if (!swarm.is_object()) {
      if (output.timed_out) break;
      return check_error(check, output.summary());
    }
    runs += swarm["runs"].get<uint64_t>();
    for (const nlohmann::json& run : swarm["seeds"]) {
      if (run["outcome"] != to_string(RunOutcome::kViolation)) continue;
      const std::string property = violated_property(run["reason"].get<std::string>());
      if (std::count(mutant.properties.begin(), mutant.properties.end(), property) > 0)
        return confirm_violation(mutant, check, search, property, run["seed"].get<uint64_t>());
      ++unexpected;
      unexpected_properties.insert(property.empty() ? "unknown" : property);
    }
  }
  if (runs == 0)
    return check_error(check, "no simulation run finished within the time limit; raise --seconds");
  std::string detail = absl::StrCat("no violation of ", absl::StrJoin(mutant.properties, " or "),
                                    " in ", runs, " seeds starting at ", search.first_seed);
  if (unexpected > 0)
    absl::StrAppend(&detail, "; violated instead: ", absl::StrJoin(unexpected_properties, ", "));
  return {check.name, MutantVerdict::kSurvived, detail};
}

}  // namespace

CheckResult run_check(const Mutant& mutant, const MutantCheck& check,
                      const MutantSearchOptions& search) {
  return check.kind == MutantCheck::Kind::kScenario ? search_seeds(mutant, check, search)
                                                    : evaluate_fixed_check(check, search);
}

absl::Status save_golden_script(const Mutant& mutant, const MutantCheck& check,
                                const CheckResult& kill, const MutantSearchOptions& search,
                                const std::string& path) {
  if (kill.property == kAbortProperty)
    return absl::InternalError("a run that aborts cannot be recorded");
  const std::string& program = search.mutant_program;
  const std::string recording = search.work_directory + "/run.rec";
  const std::string shrunk = search.work_directory + "/shrunk.rec";
  const std::string about =
      absl::StrCat("With the mutant ", mutant.name, ", these decisions violate ", kill.property,
                   ". ", mutant.rule);
  const std::vector<std::pair<std::vector<std::string>, int>> commands_and_exit_codes = {
      {scenario_argv(mutant, check, search, program, "run",
                     {"--seed", absl::StrCat(kill.seed), "--record", recording}),
       kExitViolation},
      {{program, "shrink", recording, "-o", shrunk, "--seconds",
        absl::StrCat(search.shrink_seconds), "--jobs", absl::StrCat(search.jobs)},
       kExitPass},
      {{program, "promote", shrunk, "-o", path, "--description", about}, kExitPass},
      {{search.baseline_program, "promote", "--rewrite", path}, kExitPass}};
  for (const auto& [argv, exit_code] : commands_and_exit_codes) {
    const CheckOutput output =
        run_logged(search, argv, double(search.shrink_seconds) + kCheckTimeoutSeconds);
    if (output.end.code != exit_code)
      return absl::InternalError(absl::StrCat(argv[1], ": ", output.summary()));
  }
  return absl::OkStatus();
}

std::string violated_property(std::string_view failure_reason) {
  const std::string_view prefix = failure_reason.substr(0, failure_reason.find(':'));
  if (find_property(prefix).has_value()) return std::string(prefix);
  return prefix.find("signal") != std::string_view::npos ? kAbortProperty : "";
}

}  // namespace vordb::sim::cli

// `vordb-sim verify`: runs the proofs, the model checker and all registered scenarios, and writes
// the verification report as Markdown and JSON.

#include <filesystem>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "server/common/read_bytes.h"
#include "server/sim/commands/commands.h"
#include "server/sim/common/arguments.h"
#include "server/sim/common/commit.h"
#include "server/sim/common/output.h"
#include "server/sim/common/output_files.h"
#include "server/sim/common/process.h"
#include "server/sim/common/write_file.h"
#include "server/sim/evidence/evidence.h"
#include "server/sim/runs/swarm.h"
#include "sim/random/pluralize.h"

namespace vordb::server {

namespace {

constexpr uint64_t kMaxSeeds = 1'000'000;
constexpr size_t kMaxLawsBytes = 1 << 20;
constexpr uint64_t kExploreMemoryMb = 4096;

struct VerifyArguments {
  std::string out = "docs/testing/report.md";
  std::string source = ".";
  std::string seeds = "20";
  std::string jobs = "2";
  std::string states = "1000000";
  std::string mutants;  // path of the mutant results; empty: none
  std::vector<std::string> sets;
};

// Runs vordb-proofs from the directory of this binary and returns its JSON output, or null if it is
// missing or fails without a verdict. Its output files are written to `dir`.
nlohmann::json prove_laws(const std::string& dir) {
  const std::filesystem::path self = std::filesystem::read_symlink("/proc/self/exe");
  const std::string out = dir + "/laws.json";
  std::cerr << "proofs\n";
  const CommandResult result = execute(
      {{self.parent_path() / "vordb-proofs", "--all", "--json"}, out, dir + "/laws.txt", 0});
  std::string text;
  if ((result.code != kExitPass && result.code != kExitViolation) ||
      read_bytes(out, kMaxLawsBytes, &text) != 0)
    return nullptr;
  return nlohmann::json::parse(text, nullptr, false);
}

// Searches every model except the canary, each within `limits`. Returns an error message if a
// search could not be run, and an empty string otherwise.
std::string explore_all(const ExploreLimits& limits, std::vector<SearchOutcome>& searches) {
  for (const sim::explore::Exploration& exploration : sim::explore::explorations()) {
    if (exploration.model.is_canary) continue;
    std::cerr << "explore " << exploration.name << "\n";
    ExploreLimits model_limits = limits;
    model_limits.check_termination = exploration.exhaustive;
    searches.push_back({exploration, explore(exploration, model_limits)});
    const std::string error = searches.back().result.error + searches.back().result.interruption;
    if (!error.empty()) return absl::StrCat(std::string(exploration.name), ": ", error);
  }
  return "";
}

// Adds an empty report for each registered scenario. Prints a usage error and returns false if a
// scenario cannot be loaded.
bool load_scenarios(const VerifyArguments& arguments, std::vector<SwarmReport>& reports) {
  for (const std::string& name : sim::registered_scenarios()) {
    SwarmReport& report = reports.emplace_back();
    report.arguments = {absl::StrCat(arguments.source, "/scenarios/", name, ".json"),
                        arguments.sets};
    absl::StatusOr<sim::Scenario> scenario = load_scenario_file(report.arguments);
    if (!scenario.ok()) {
      usage_error(std::string(scenario.status().message()));
      return false;
    }
    report.scenario = *std::move(scenario);
  }
  return true;
}

int verify(const VerifyArguments& arguments) {
  uint64_t seeds = 0, jobs = 0;
  ExploreLimits limits = {.memory_mb = kExploreMemoryMb};
  if (!parse_option("--seeds", arguments.seeds, 1, kMaxSeeds, seeds) ||
      !parse_option("--jobs", arguments.jobs, 1, kMaxJobs, jobs) ||
      !parse_option("--states", arguments.states, 1, kMaxStates, limits.states))
    return kExitUsage;
  if (!arguments.out.ends_with(".md"))
    return usage_error("-o expects a file name that ends in .md, not " + arguments.out);
  std::filesystem::path json = arguments.out;
  json.replace_extension(".json");
  const std::string path_error =
      check_output_paths({arguments.mutants}, {arguments.out, json.string()});
  if (!path_error.empty()) return usage_error(path_error);
  VerificationResults evidence;
  if (!arguments.mutants.empty()) {
    absl::StatusOr<MutantReport> mutants = read_mutant_report(arguments.mutants);
    if (!mutants.ok()) return usage_error(absl::StrCat("--mutants: ", mutants.status().message()));
    evidence.mutants = *std::move(mutants);
  }
  if (!load_scenarios(arguments, evidence.reports)) return kExitUsage;
  evidence.commit = head_commit(arguments.source, arguments.source + "/build");
  evidence.command = absl::StrCat("vordb-sim verify --seeds ", seeds, " --states ", limits.states);
  for (const std::string& set : arguments.sets) absl::StrAppend(&evidence.command, " --set ", set);
  limits.jobs = jobs;
  evidence.proof_results = prove_laws(arguments.source + "/build");
  if (const std::string error = explore_all(limits, evidence.searches); !error.empty())
    return not_run_error(error);
  // Each scenario gets its own seed range, because the same seed selects nearly the same faults,
  // knobs and fault points in every scenario.
  uint64_t first = seed_from_commit(evidence.commit);
  for (SwarmReport& report : evidence.reports) {
    std::cerr << report.scenario.name << "\n";
    SwarmOptions options;
    options.seeds.first = first;
    options.seeds.last = first + seeds - 1;
    first += seeds;
    options.jobs = uint32_t(jobs);
    options.show_progress = true;
    report.swarm = run_swarm(report.scenario, std::move(options));
    if (!report.swarm.is_complete())
      return not_run_error(report.scenario.name + ": " + describe_incomplete(report.swarm));
    report.failures = group_failures(report.swarm);
  }
  for (const auto& [file, text] : {std::pair(arguments.out, to_markdown(evidence)),
                                   std::pair(json.string(), to_json(evidence))}) {
    if (const std::string error = write_file_atomically(file, text); !error.empty())
      return not_run_error(error);
  }
  int code = exit_code(evidence.reports);
  std::string text = format_summary_table(evidence.reports);
  for (const Assurance& each :
       collect_assurances(evidence.proof_results, evidence.searches, evidence.reports)) {
    if (!each.is_violated) continue;
    code = kExitViolation;
    absl::StrAppend(&text, each.property, ": ", each.level, " by ", each.method, ", ",
                    each.evidence, "\n");
  }
  absl::StrAppend(&text, arguments.out, ": ",
                  sim::pluralize(find_coverage_gaps(evidence).size(), "coverage gap"), "\n");
  return print(text, code);
}

}  // namespace

void add_verify(CommandLine& line) {
  const auto arguments = std::make_shared<VerifyArguments>();
  Subcommand command =
      line.add("verify",
               "Run the proofs, model checks and simulations, and generate the verification report",
               [arguments] { return verify(*arguments); });
  command.option("-o,--out", arguments->out,
                 "Write the report to this .md file, and a .json version next to it (default: "
                 "docs/testing/report.md)");
  command.option("--source", arguments->source, "Use this source tree (default: .)");
  command.option("--seeds", arguments->seeds,
                 "Run this many seeds per scenario, derived from the commit hash (default: 20)");
  command.option("--jobs", arguments->jobs, "Run this many processes in parallel (default: 2)");
  command.option("--states", arguments->states,
                 "Stop each model check after this many states (default: 1000000)");
  command.option("--mutants", arguments->mutants,
                 "Read mutation testing results from this output file of `vordb-sim mutants`");
  add_override_option(command, arguments->sets);
}

}  // namespace vordb::server

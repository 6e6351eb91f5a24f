// `vordb-sim swarm`: runs a range of seeds for one or more scenarios, and prints the totals and one
// example of each distinct failure.

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/progress.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/common/write_file.h"
#include "sim/cli/runs/run_report.h"
#include "sim/cli/runs/save_failure.h"
#include "sim/cli/runs/swarm.h"
#include "sim/cli/runs/swarm_junit.h"
#include "sim/cli/runs/swarm_report.h"
#include "sim/cli/runs/swarm_store.h"
#include "sim/replay/provenance.h"
#include "sim/scenario/random_scenario.h"

namespace vordb::sim::cli {

namespace {

constexpr size_t kFailuresSaved = 5;  // per scenario

struct SwarmArguments {
  std::vector<std::string> scenarios;
  std::vector<std::string> sets;
  std::string seeds;    // empty: 1..100, or unlimited with `seconds`
  std::string seconds;  // empty: no time budget
  std::string jobs = "2";
  std::string shard = "1/1";
  std::string state;  // file path; empty: none
  std::string keep = "vordb-sim-failures";
  std::string shrink_seconds = "20";
  std::string timeout_seconds = std::to_string(SwarmOptions().timeout_seconds);
  std::string markdown;  // file path; empty: none
  std::string junit;     // file path; empty: none
  bool json = false;
  bool statistics = false;
  bool is_random = false;
};

// The parsed arguments.
struct SwarmJob {
  SeedPlan seeds;
  uint64_t jobs = 0;
  uint64_t seconds = 0;  // for all scenarios; 0: unlimited
  Stopwatch stopwatch;
  uint64_t shrink_seconds = 0;
  uint64_t timeout_seconds = 0;
  std::vector<SwarmReport> reports;  // one per scenario; results are filled in later
};

// Prints a usage error and returns false if an argument or scenario is invalid.
bool parse(const SwarmArguments& arguments, SwarmJob& job) {
  const auto fail = [](const std::string& error) {
    usage_error(error);
    return false;
  };
  if (!arguments.seconds.empty() &&
      !parse_option("--seconds", arguments.seconds, 1, kMaxSeconds, job.seconds))
    return false;
  job.seeds = {1, job.seconds == 0 ? 100 : UINT64_MAX};
  if (!arguments.seeds.empty() && !parse_seeds(arguments.seeds, job.seeds))
    return fail(absl::StrCat("--seeds expects A..B with A <= B <= ", UINT64_MAX, ", not ",
                             arguments.seeds));
  if (!parse_shard(arguments.shard, job.seeds))
    return fail(absl::StrCat("--shard expects i/n with 1 <= i <= n <= ", kMaxShards, ", not ",
                             arguments.shard));
  if (!parse_option("--jobs", arguments.jobs, 1, kMaxJobs, job.jobs) ||
      !parse_option("--timeout-seconds", arguments.timeout_seconds, 1, kMaxSeconds,
                    job.timeout_seconds) ||
      !parse_option("--shrink-seconds", arguments.shrink_seconds, 0, kMaxSeconds,
                    job.shrink_seconds))
    return false;
  for (const std::string& file : arguments.scenarios) {
    SwarmReport report;
    report.arguments = {file, arguments.sets};
    absl::StatusOr<Scenario> scenario = load_scenario_file(report.arguments);
    if (!scenario.ok()) return fail(std::string(scenario.status().message()));
    report.scenario = *std::move(scenario);
    job.reports.push_back(std::move(report));
  }
  if (!arguments.is_random)
    return !job.reports.empty() || fail("swarm expects scenario files or --random");
  SwarmReport& report = job.reports.emplace_back();
  report.arguments = {"", arguments.sets, true};
  if (const absl::Status first = load_scenario_file(report.arguments, job.seeds.first).status();
      !first.ok())
    return fail(std::string(first.message()));
  // Stands for all drawn scenarios, in reports and in the --state file.
  report.scenario.name = kRandomScenarioName;
  report.scenario.text = run_command_line(report.arguments, 0);
  report.scenario.minimum.crashes = 0;
  return true;
}

// Runs the swarm of one scenario. `state` may be null. Returns an error if stored runs cannot be
// loaded.
absl::Status run_scenario_swarm(const SwarmArguments& arguments, const SwarmJob& job,
                                SwarmStore* state, SwarmReport& report) {
  SwarmOptions options;
  options.seeds = job.seeds;
  options.jobs = uint32_t(job.jobs);
  options.timeout_seconds = job.timeout_seconds;
  if (job.seconds != 0) {
    // Each scenario gets an equal share of the time that its predecessors have left.
    const uint64_t left_ms = job.seconds * 1000 - std::min(job.seconds * 1000, job.stopwatch.ms());
    options.budget_ms = left_ms / uint64_t(&job.reports.back() - &report + 1);
  }
  options.show_progress = !arguments.json;
  if (report.arguments.is_random)
    options.draw_scenario = [&](uint64_t seed) {
      return load_scenario_file(report.arguments, seed);
    };
  absl::Status stored;
  if (state != nullptr) {
    std::string warning;
    if (absl::Status status = state->begin_swarm(report.scenario, warning); !status.ok())
      return status;
    if (!warning.empty()) std::cerr << "vordb-sim: " << warning << "\n";
    if (absl::Status loaded = state->load(job.seeds, options.previous_results); !loaded.ok())
      return loaded;
    options.on_run = [&](std::string_view line) {
      if (stored.ok()) stored = state->store(line);
    };
  }
  report.swarm = run_swarm(report.scenario, std::move(options));
  if (state != nullptr && stored.ok()) stored = state->end_swarm(report.swarm.real_ms);
  if (!stored.ok())
    report.swarm.run_errors.push_back("cannot save results to the --state file: " +
                                      std::string(stored.message()));
  report.failures = group_failures(report.swarm);
  return absl::OkStatus();
}

// Returns 1 for the first scenario with this name, 2 for the second, and so on.
size_t occurrence_of_name(const SwarmJob& job, const SwarmReport& report) {
  return size_t(std::count_if(job.reports.data(), &report + 1, [&](const SwarmReport& other) {
    return other.scenario.name == report.scenario.name;
  }));
}

// Saves the first kFailuresSaved failures, and prints each failure as soon as it has been saved.
void report_failures(const SwarmArguments& arguments, const SwarmJob& job, SwarmReport& report) {
  const bool should_save = !arguments.keep.empty() && !report.swarm.interrupted;
  ProgressPrinter progress(!arguments.json);
  for (size_t i = 0; i < report.failures.size(); ++i) {
    Failure& failure = report.failures[i];
    const Scenario scenario =
        report.arguments.is_random
            ? load_scenario_file(report.arguments, failure.seed).value_or(report.scenario)
            : report.scenario;
    // Recording a run that timed out would hang again.
    if (should_save && i < kFailuresSaved && failure.property != kRunTimeout) {
      progress.show(absl::StrCat("saving seed ", failure.seed, " of ", failure.signature));
      const std::string error =
          save_failure(scenario, occurrence_of_name(job, report), arguments.keep,
                       {job.shrink_seconds, job.jobs}, report.replay_command(failure), failure);
      progress.clear();
      if (!error.empty()) std::cerr << "vordb-sim: cannot save the failure: " << error << "\n";
    }
    if (!arguments.json)
      std::cout << format_failure(failure, report.swarm.runs, report.replay_command(failure))
                << (report.arguments.is_random
                        ? "scenario before shrinking:\n" + format_scenario(scenario)
                        : "")
                << std::flush;
  }
}

std::string swarms_json(const std::vector<SwarmReport>& reports) {
  using Json = nlohmann::json;
  Json all = {{"swarms", Json::array()}};
  for (const SwarmReport& report : reports) all["swarms"].push_back(to_json(report));
  Json& document = reports.size() == 1 ? all["swarms"][0] : all;
  add_provenance(document);
  return json_line(document);
}

int swarm(const SwarmArguments& arguments) {
  const std::string path_error = check_output_paths(
      arguments.scenarios, {arguments.state, arguments.markdown, arguments.junit});
  if (!path_error.empty()) return usage_error(path_error);
  SwarmJob job;
  if (!parse(arguments, job)) return kExitUsage;
  std::optional<SwarmStore> state;
  if (!arguments.state.empty()) {
    absl::StatusOr<SwarmStore> opened = SwarmStore::open(arguments.state);
    if (!opened.ok()) return usage_error(std::string(opened.status().message()));
    state = *std::move(opened);
  }
  bool interrupted = false;
  for (SwarmReport& report : job.reports) {
    if (interrupted) {
      report.swarm.requested_runs = job.seconds == 0 ? job.seeds.count() : 0;
      report.swarm.run_errors.emplace_back("interrupted before this scenario started");
    } else {
      const absl::Status status =
          run_scenario_swarm(arguments, job, state ? &*state : nullptr, report);
      if (!status.ok()) return not_run_error(std::string(status.message()));
      interrupted = report.swarm.interrupted;
    }
    if (!report.swarm.is_complete()) {
      const std::string prefix = job.reports.size() > 1 ? report.scenario.name + ": " : "";
      not_run_error(prefix + describe_incomplete(report.swarm));
    }
    if (!arguments.json)
      std::cout << format_report(report.scenario, report.swarm)
                << (arguments.statistics ? format_statistics(report.scenario, report.swarm) : "")
                << std::flush;
    report_failures(arguments, job, report);
  }
  const int code = exit_code(job.reports);
  for (const auto& [file, format] :
       {std::pair(arguments.markdown, &to_markdown), std::pair(arguments.junit, &to_junit_xml)}) {
    const std::string error = file.empty() ? "" : write_file_atomically(file, format(job.reports));
    if (!error.empty()) return not_run_error(error);
  }
  if (arguments.json) return print(swarms_json(job.reports), code);
  // The output ends with the verdict, unless the only scenario has printed its failures.
  const bool has_summary = job.reports.size() > 1 || job.reports[0].failures.empty();
  return print(has_summary ? format_summary_table(job.reports) : "", code);
}

}  // namespace

void add_swarm(CommandLine& line) {
  const auto arguments = std::make_shared<SwarmArguments>();
  Subcommand command = line.add("swarm", "Run scenarios with many seeds and summarize the results",
                                [arguments] { return swarm(*arguments); });
  command.option("scenario", arguments->scenarios, "Scenario files (see scenarios/)");
  command.flag("--random", arguments->is_random,
               "Let each seed draw its own scenario: the cluster, the workload and the faults");
  add_override_option(command, arguments->sets);
  command.option(
      "--seeds", arguments->seeds,
      "Run the inclusive seed range A..B (default: 1..100, or unlimited with --seconds)");
  command.option("--seconds", arguments->seconds,
                 "Stop starting runs after this many seconds, divided equally among the scenarios");
  command.option("--jobs", arguments->jobs, "Run this many processes in parallel (default: 2)");
  command.option("--timeout-seconds", arguments->timeout_seconds,
                 "Fail a run that takes more than this many seconds of CPU time (default: 300)");
  command.option("--shard", arguments->shard,
                 "Given i/n, split the seeds into n equal parts and run part i (default: 1/1)");
  command.option("--state", arguments->state,
                 "Save results to this SQLite file and resume from it");
  command.option("--keep", arguments->keep,
                 "Save recordings of failures in this directory; pass '' to save none (default: "
                 "vordb-sim-failures)");
  command.option("--shrink-seconds", arguments->shrink_seconds,
                 "Spend at most this many seconds shrinking each saved failure; 0 skips shrinking "
                 "(default: 20)");
  command.option("--markdown", arguments->markdown,
                 "Write a summary in GitHub Markdown to this file");
  command.option("--junit", arguments->junit, "Write the results as JUnit XML to this file");
  add_statistics_option(command, arguments->statistics);
  command.flag("--json", arguments->json, "Print the results as JSON");
}

}  // namespace vordb::sim::cli

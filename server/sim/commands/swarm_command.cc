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
#include "server/sim/commands/commands.h"
#include "server/sim/common/arguments.h"
#include "server/sim/common/output.h"
#include "server/sim/common/output_files.h"
#include "server/sim/common/progress.h"
#include "server/sim/common/write_file.h"
#include "server/sim/runs/keep_failure.h"
#include "server/sim/runs/run_report.h"
#include "server/sim/runs/swarm.h"
#include "server/sim/runs/swarm_report.h"
#include "server/sim/runs/swarm_state.h"

namespace vordb::server {

namespace {

constexpr size_t kFailuresKept = 5;  // per scenario

struct SwarmArguments {
  std::vector<std::string> scenarios;
  std::vector<std::string> sets;
  std::string seeds = "1..100";
  std::string jobs = "2";
  std::string shard = "1/1";
  std::string state;  // file path; empty: none
  std::string keep = "vordb-sim-failures";
  std::string shrink_seconds = "20";
  std::string timeout_seconds = std::to_string(SwarmOptions().timeout_seconds);
  std::string markdown;  // file path; empty: none
  bool json = false;
};

// The parsed arguments.
struct Order {
  SeedPlan seeds;
  uint64_t jobs = 0;
  uint64_t shrink_seconds = 0;
  uint64_t timeout_seconds = 0;
  std::vector<SwarmReport> reports;  // one per scenario; results are filled in later
};

// Prints a usage error and returns false if an argument or scenario is invalid.
bool parse(const SwarmArguments& arguments, Order& order) {
  const auto wrong = [](const std::string& why) {
    usage(why);
    return false;
  };
  if (!parse_seeds(arguments.seeds, order.seeds))
    return wrong(absl::StrCat("--seeds expects A..B with A <= B <= ", UINT64_MAX, ", not ",
                              arguments.seeds));
  if (!parse_shard(arguments.shard, order.seeds))
    return wrong(absl::StrCat("--shard expects i/n with 1 <= i <= n <= ", kShardsMax, ", not ",
                              arguments.shard));
  if (!parse_option("--jobs", arguments.jobs, 1, kJobsMax, order.jobs) ||
      !parse_option("--timeout-seconds", arguments.timeout_seconds, 1, kSecondsMax,
                    order.timeout_seconds) ||
      !parse_option("--shrink-seconds", arguments.shrink_seconds, 0, kSecondsMax,
                    order.shrink_seconds))
    return false;
  for (const std::string& file : arguments.scenarios) {
    SwarmReport report;
    report.arguments = {file, arguments.sets};
    absl::StatusOr<sim::Scenario> scenario = load(report.arguments);
    if (!scenario.ok()) return wrong(std::string(scenario.status().message()));
    report.scenario = *std::move(scenario);
    order.reports.push_back(std::move(report));
  }
  return true;
}

// Runs the swarm of one scenario. `state` may be null. Returns an error if stored runs cannot be
// loaded.
absl::Status run_one(const SwarmArguments& arguments, const Order& order, SwarmState* state,
                     SwarmReport& report) {
  SwarmOptions options;
  options.seeds = order.seeds;
  options.jobs = uint32_t(order.jobs);
  options.timeout_seconds = order.timeout_seconds;
  options.progress = !arguments.json;
  absl::Status kept;
  if (state != nullptr) {
    std::string foreign;
    if (absl::Status begun = state->begin(report.scenario, foreign); !begun.ok()) return begun;
    if (!foreign.empty()) std::cerr << "vordb-sim: " << foreign << "\n";
    if (absl::Status loaded = state->load(order.seeds, options.before); !loaded.ok()) return loaded;
    options.made = [&](std::string_view line) {
      if (kept.ok()) kept = state->keep(line);
    };
  }
  report.swarm = run_swarm(report.scenario, std::move(options));
  if (state != nullptr && kept.ok()) kept = state->end(report.swarm.real_ms);
  if (!kept.ok())
    report.swarm.not_run.push_back("cannot save results to the --state file: " +
                                   std::string(kept.message()));
  report.failures = failures_of(report.swarm);
  return absl::OkStatus();
}

// Returns 1 for the first scenario with this name, 2 for the second, and so on.
size_t occurrence_of_name(const Order& order, const SwarmReport& report) {
  return size_t(std::count_if(order.reports.data(), &report + 1, [&](const SwarmReport& other) {
    return other.scenario.name == report.scenario.name;
  }));
}

// Saves the first kFailuresSaved failures, and prints each failure as soon as it has been saved.
void tell_failures(const SwarmArguments& arguments, const Order& order, SwarmReport& report) {
  const bool keeps = !arguments.keep.empty() && !report.swarm.interrupted;
  Progress progress(!arguments.json);
  for (size_t i = 0; i < report.failures.size(); ++i) {
    Failure& failure = report.failures[i];
    // Recording a run that timed out would hang again.
    if (keeps && i < kFailuresKept && failure.property != kRunTimeout) {
      progress.tell(absl::StrCat("saving seed ", failure.seed, " of ", failure.signature));
      const std::string why =
          keep_failure(report.scenario, occurrence_of_name(order, report), arguments.keep,
                       {order.shrink_seconds, order.jobs}, failure);
      progress.clear();
      if (!why.empty()) std::cerr << "vordb-sim: cannot save the failure: " << why << "\n";
    }
    if (!arguments.json)
      std::cout << block_of(failure, report.swarm.runs, report.replay(failure)) << std::flush;
  }
}

std::string swarms_json(const std::vector<SwarmReport>& reports) {
  using Json = nlohmann::json;
  Json all = {{"swarms", Json::array()}};
  for (const SwarmReport& report : reports) all["swarms"].push_back(json_of(report));
  const Json& told = reports.size() == 1 ? all["swarms"][0] : all;
  return told.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

int swarm(const SwarmArguments& arguments) {
  const std::string objection =
      objection_to_outputs(arguments.scenarios, {arguments.state, arguments.markdown});
  if (!objection.empty()) return usage(objection);
  Order order;
  if (!parse(arguments, order)) return kExitUsage;
  std::optional<SwarmState> state;
  if (!arguments.state.empty()) {
    absl::StatusOr<SwarmState> opened = SwarmState::open(arguments.state);
    if (!opened.ok()) return usage(std::string(opened.status().message()));
    state = *std::move(opened);
  }
  bool interrupted = false;
  for (SwarmReport& report : order.reports) {
    if (interrupted) {
      report.swarm.asked = order.seeds.count();
      report.swarm.not_run.push_back("interrupted before this scenario started");
    } else {
      const absl::Status ran = run_one(arguments, order, state ? &*state : nullptr, report);
      if (!ran.ok()) return not_run(std::string(ran.message()));
      interrupted = report.swarm.interrupted;
    }
    if (!report.swarm.complete()) {
      const std::string whose = order.reports.size() > 1 ? report.scenario.name + ": " : "";
      not_run(whose + why_not_complete(report.swarm));
    }
    if (!arguments.json) std::cout << text_of(report.scenario, report.swarm) << std::flush;
    tell_failures(arguments, order, report);
  }
  const int code = exit_code(order.reports);
  if (!arguments.markdown.empty()) {
    const std::string why = write_whole(arguments.markdown, markdown_of(order.reports));
    if (!why.empty()) return not_run(why);
  }
  if (arguments.json) return print(swarms_json(order.reports), code);
  return print(order.reports.size() > 1 ? sum_of(order.reports) : "", code);
}

}  // namespace

void add_swarm(CommandLine& line) {
  const auto arguments = std::make_shared<SwarmArguments>();
  Subcommand command = line.add("swarm", "Run scenarios with many seeds and summarize the results",
                                [arguments] { return swarm(*arguments); });
  command.required("scenario", arguments->scenarios, "Scenario files (see scenarios/)");
  add_sets(command, arguments->sets);
  command.option("--seeds", arguments->seeds,
                 "Run the inclusive seed range A..B (default: 1..100)");
  command.option("--jobs", arguments->jobs, "Run this many processes in parallel (default: 2)");
  command.option("--timeout-seconds", arguments->timeout_seconds,
                 "Fail a run that takes longer than this in real time (default: 300)");
  command.option("--shard", arguments->shard,
                 "Run only part i of n equal parts of the seeds, given as i/n (default: 1/1)");
  command.option("--state", arguments->state,
                 "Save results to this SQLite file and resume from it");
  command.option("--keep", arguments->keep,
                 "Save recordings of failures in this directory; '' disables this (default: "
                 "vordb-sim-failures)");
  command.option(
      "--shrink-seconds", arguments->shrink_seconds,
      "Limit the shrinking of each saved failure to this time; 0 disables it (default: 20)");
  command.option("--markdown", arguments->markdown,
                 "Write a summary in GitHub Markdown to this file");
  command.flag("--json", arguments->json, "Print the results as JSON");
}

}  // namespace vordb::server

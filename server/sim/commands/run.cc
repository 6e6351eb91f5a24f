// `vordb-sim run`: one run of a scenario, in a process of its own.

#include <fstream>
#include <memory>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "server/sim/commands/commands.h"
#include "server/sim/common/arguments.h"
#include "server/sim/common/output.h"
#include "server/sim/common/output_files.h"
#include "server/sim/common/process.h"
#include "server/sim/common/stopwatch.h"
#include "server/sim/runs/failures.h"
#include "server/sim/runs/run_report.h"
#include "server/sim/runs/swarm_result.h"
#include "sim/replay/replay.h"
#include "sim/world/world.h"

namespace vordb::server {

namespace {

struct RunArguments {
  ScenarioArguments scenario;
  std::string seed;  // empty: the scenario's
  std::string trace;
  std::string record;
  bool json = false;
  bool in_process = false;
};

struct RunJob {
  const sim::Scenario& scenario;
  const RunArguments& arguments;
  uint64_t seed;
};

bool sent_writes(const sim::RunResult& result) {
  for (size_t number = 0; number < result.clients.by_operation.size(); ++number) {
    if (is_workload_write(Operation(number)) && result.clients.by_operation[number] > 0)
      return true;
  }
  return false;
}

int run_job(const RunJob& job) {
  std::ofstream file;
  sim::Trace::Sink sink;
  if (!job.arguments.trace.empty()) {
    file.open(job.arguments.trace, std::ios::binary);
    if (!file) return usage(job.arguments.trace + ": cannot be written");
    // A run that aborts must leave its last line.
    file << std::unitbuf;
    sink = [&file](std::string_view line) { file << line; };
  }
  std::ofstream record;
  if (!job.arguments.record.empty()) {
    record.open(job.arguments.record, std::ios::binary);
    if (!record) return usage(job.arguments.record + ": cannot be written");
  }
  const Stopwatch since;
  sim::RunResult result;
  if (record.is_open()) {
    // Whole frames: what a run that aborts leaves can be read.
    result = sim::record_run(job.scenario, job.seed, sink, [&record](std::string_view frame) {
      record.write(frame.data(), std::streamsize(frame.size())).flush();
    });
  } else {
    result = std::make_unique<sim::World>(job.scenario, job.seed, sink)->run();
    result.seed = job.seed;
  }
  if (result.outcome == sim::RunOutcome::kPass && !sent_writes(result) &&
      job.scenario.minimum.acknowledged > 0) {
    result.outcome = sim::RunOutcome::kUnderTested;
    result.untested.emplace_back(kNoWorkloadWrites);
  }
  const uint64_t real_ms = since.ms();
  if (file.is_open() && !file.flush())
    return not_run(job.arguments.trace + ": could not be written to its end");
  if (record.is_open() && !record.flush())
    return not_run(job.arguments.record + ": could not be written to its end");
  if (job.arguments.json)
    return print(json_of(job.scenario, result, real_ms) + "\n", exit_code(result.outcome));
  std::string text = text_of(job.scenario, result, real_ms);
  if (!result.findings.clean())
    text += block_of(failure_of(result), 0, run_command_line(job.arguments.scenario, job.seed));
  return print(text, exit_code(result.outcome));
}

int run(const RunArguments& arguments) {
  const std::string objection =
      objection_to_outputs({arguments.scenario.file}, {arguments.trace, arguments.record});
  if (!objection.empty()) return usage(objection);
  const absl::StatusOr<sim::Scenario> scenario = load(arguments.scenario);
  if (!scenario.ok()) return usage(std::string(scenario.status().message()));
  uint64_t seed = scenario->seed;
  if (!arguments.seed.empty() && !parse_option("--seed", arguments.seed, 0, UINT64_MAX, seed))
    return kExitUsage;
  RunJob job{*scenario, arguments, seed};
  return arguments.in_process
             ? run_job(job)
             : run_in_subprocess(absl::StrCat("seed ", seed), [&] { return run_job(job); });
}

}  // namespace

void add_run(CommandLine& line) {
  const auto arguments = std::make_shared<RunArguments>();
  Subcommand command = line.add("run", "One run", [arguments] { return run(*arguments); });
  add_scenario(command, arguments->scenario);
  command.option("--seed", arguments->seed, "The run; without it the scenario's own, or 1");
  command.option("--trace", arguments->trace, "Writes a line an event to this file");
  command.option("--record", arguments->record, "Writes every decision to this file, for `replay`");
  command.flag("--json", arguments->json, "Prints one JSON document");
  command.flag("--in-process", arguments->in_process,
               "For a debugger: runs without a process of its own");
}

}  // namespace vordb::server

// `vordb-sim run`: runs a scenario with one seed, by default in a subprocess so that a crash is
// reported as a violation.

#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/interrupt.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/common/write_file.h"
#include "sim/cli/runs/failures.h"
#include "sim/cli/runs/run_report.h"
#include "sim/replay/replay.h"
#include "sim/scenario/step_text.h"
#include "sim/world/world.h"

namespace vordb::sim::cli {

namespace {

struct RunArguments {
  ScenarioArguments scenario;
  std::string seed;  // empty: use the scenario's seed
  std::string trace;
  std::string recording;
  bool json = false;
  bool statistics = false;
  bool print_scenario = false;
  bool rewrites = false;
  bool in_process = false;
};

struct RunJob {
  const Scenario& scenario;
  const RunArguments& arguments;
  uint64_t seed;
};

RunResult simulate(const RunJob& job, const Trace::Sink& sink, std::ofstream& recording) {
  const InterruptGuard interrupts;
  RunResult result;
  if (recording.is_open()) {
    // Flush each frame, so that the recording of an aborted run is readable.
    const auto write_frame = [&recording](std::string_view frame) {
      recording.write(frame.data(), std::streamsize(frame.size())).flush();
    };
    result = record_run(job.scenario, job.seed, sink, write_frame,
                        [&] { return interrupts.is_interrupted(); });
  } else {
    const auto world = std::make_unique<World>(job.scenario, job.seed, sink);
    world->start();
    bool has_more = true;
    while (has_more && !interrupts.is_interrupted()) has_more = world->advance();
    result = world->result();
    result.seed = job.seed;
    result.is_interrupted = has_more && result.findings.has_no_violations();
  }
  if (result.is_interrupted) {
    result.coverage_gaps.clear();
    not_run_error(absl::StrCat(interrupts.describe(), " after ", result.events,
                               " events; the result is partial"));
  }
  return result;
}

int run_job(const RunJob& job) {
  std::ofstream file;
  Trace::Sink sink;
  if (!job.arguments.trace.empty()) {
    file.open(job.arguments.trace, std::ios::binary);
    if (!file) return usage_error(job.arguments.trace + ": cannot be written");
    // Unbuffered, so that the trace is complete even if the run aborts.
    file << std::unitbuf;
    sink = [&file](std::string_view line) { file << line; };
  }
  std::ofstream recording;
  if (!job.arguments.recording.empty()) {
    recording.open(job.arguments.recording, std::ios::binary);
    if (!recording) return usage_error(job.arguments.recording + ": cannot be written");
  }
  const Stopwatch stopwatch;
  const RunResult result = simulate(job, sink, recording);
  const uint64_t real_ms = stopwatch.ms();
  if (file.is_open() && !file.flush())
    return not_run_error(job.arguments.trace + ": could not be written completely");
  if (recording.is_open() && !recording.flush())
    return not_run_error(job.arguments.recording + ": could not be written completely");
  const int code = result.is_interrupted ? kExitNotRun : exit_code(result.outcome);
  if (job.arguments.json) {
    nlohmann::json json = nlohmann::json::parse(to_json(job.scenario, result, real_ms));
    add_provenance(json);
    return print(json_line(json), code);
  }
  std::string text = format_report(job.scenario, result, real_ms);
  if (job.arguments.statistics) text += format_statistics(job.scenario, result);
  if (!result.findings.has_no_violations())
    text +=
        format_failure(make_failure(result), 0, run_command_line(job.arguments.scenario, job.seed));
  if (!result.findings.has_no_violations() && job.arguments.scenario.is_random)
    text += "scenario:\n" + format_scenario(job.scenario);
  return print(text, code);
}

// Replaces the expectations that the run does not meet, and adds the missing ones. Edits the text
// of the file, to keep its layout.
int rewrite(const std::string& path, const Scenario& scenario, uint64_t seed) {
  Scenario unchecked = scenario;
  for (ScriptedStep& step : unchecked.timeline) step.expected.clear();
  const RunResult result = std::make_unique<World>(unchecked, seed)->run();
  if (!result.findings.has_no_violations())
    return print(format_report(unchecked, result, 0) + path + " was not changed\n", kExitViolation);
  std::ostringstream file;
  file << std::ifstream(path, std::ios::binary).rdbuf();
  std::string text = file.str(), changes;
  size_t position = text.find("\"timeline\"");
  const nlohmann::json lines =
      nlohmann::json::parse(scenario.text).value("timeline", nlohmann::json());
  for (size_t index = 0; index < lines.size(); ++index) {
    if (!lines[index].is_string()) continue;
    std::string old = lines[index].dump();
    if (text.find(old, position) == std::string::npos)
      old = lines[index].dump(-1, ' ', /*ensure_ascii=*/true);
    position = text.find(old, position);
    if (position == std::string::npos)
      return usage_error(absl::StrCat(path, ": cannot find the step ", old,
                                      "; write it without optional escapes, and not with --set"));
    const ScriptedStep& step = scenario.timeline[index];
    const auto actual = result.scripted_step_results.find(index);
    std::string line = old;
    if (actual != result.scripted_step_results.end() &&
        (step.expected.empty() || !meets_expectation(step, actual->second))) {
      line =
          nlohmann::json(with_expectation(lines[index].get<std::string>(), actual->second)).dump();
      changes += line + "\n";
    }
    text.replace(position, old.size(), line);
    position += line.size();
  }
  if (changes.empty()) return print(path + " is up to date\n", kExitPass);
  if (const std::string error = write_file_atomically(path, text); !error.empty())
    return not_run_error(error);
  return print(absl::StrCat(changes, "rewrote ", path, " with seed ", seed, "\n"), kExitPass);
}

int run(const RunArguments& arguments) {
  const std::string path_error =
      check_output_paths({arguments.scenario.file}, {arguments.trace, arguments.recording});
  if (!path_error.empty()) return usage_error(path_error);
  if (arguments.scenario.is_random != arguments.scenario.file.empty())
    return usage_error("run expects either a scenario file or --random");
  uint64_t seed = 1;
  if (!arguments.seed.empty() && !parse_option("--seed", arguments.seed, 0, UINT64_MAX, seed))
    return kExitUsage;
  const absl::StatusOr<Scenario> scenario = load_scenario_file(arguments.scenario, seed);
  if (!scenario.ok()) return usage_error(std::string(scenario.status().message()));
  if (arguments.print_scenario) return print(format_scenario(*scenario), kExitPass);
  if (arguments.seed.empty()) seed = scenario->seed;
  if (arguments.rewrites && (arguments.scenario.is_random || arguments.json ||
                             !arguments.trace.empty() || !arguments.recording.empty()))
    return usage_error("--rewrite cannot be combined with --random, --json, --trace or --record");
  if (arguments.rewrites) return rewrite(arguments.scenario.file, *scenario, seed);
  RunJob job{*scenario, arguments, seed};
  const InterruptGuard passes_signals_to_subprocess;
  return arguments.in_process
             ? run_job(job)
             : run_in_subprocess(absl::StrCat("seed ", seed), [&] { return run_job(job); });
}

}  // namespace

void add_run(CommandLine& line) {
  const auto arguments = std::make_shared<RunArguments>();
  Subcommand command =
      line.add("run", "Run a scenario with one seed", [arguments] { return run(*arguments); });
  command.option("scenario", arguments->scenario.file, "Scenario file (see scenarios/)");
  command.flag("--random", arguments->scenario.is_random, "Draw the scenario from the seed");
  add_override_option(command, arguments->scenario.overrides);
  command.flag("--print-scenario", arguments->print_scenario,
               "Print the scenario as a file, and do not run it");
  command.option("--seed", arguments->seed,
                 "Use this random seed (default: the scenario's seed, or 1)");
  command.option("--trace", arguments->trace, "Write the trace of each event to this file");
  command.option("--record", arguments->recording,
                 "Record all random decisions in this file, for `replay` and other commands");
  command.flag("--rewrite", arguments->rewrites,
               "Write the actual results of the timeline's steps into the file");
  add_statistics_option(command, arguments->statistics);
  command.flag("--json", arguments->json, "Print the result as JSON");
  command.flag("--in-process", arguments->in_process,
               "Run without a subprocess, for use with a debugger such as gdb");
}

}  // namespace vordb::sim::cli

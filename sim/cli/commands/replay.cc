// `vordb-sim replay`: re-executes a recording, up to a given event or to its end, and reports
// whether the run still matches the recording.

#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/commands/replay_flight.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/flight_files.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/recording_file.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/runs/run_report.h"
#include "sim/explore/counterexample_replay.h"
#include "sim/replay/replay.h"

namespace vordb::sim::cli {

namespace {

struct ReplayArguments {
  std::vector<std::string> recordings;  // one file, or directories
  EventArguments events;
  std::string shard;
  std::string break_at;
  bool verbose = false;  // print every event
  bool json = false;
  bool statistics = false;
  bool in_process = false;

  bool is_in_process() const { return in_process || !break_at.empty(); }
};

struct ReplayJob {
  const ReplayArguments& arguments;
  TimelineBounds bounds;  // --verbose starts at `from`; the replay stops after `until`
  const Recording& recording;
  const Scenario& scenario;
};

// Formats the position at which --until stopped the replay.
std::string format_position(const ReplayJob& job, Replay& replay) {
  World& world = replay.world();
  const Replay::Verdict verdict = replay.verdict();
  const uint64_t draws = world.decisions().draws();
  if (job.arguments.json)
    return nlohmann::json{{"scenario", job.scenario.name},
                          {"seed", job.recording.run.seed},
                          {"event", world.event_count()},
                          {"decisions", draws},
                          {"hash", world.trace_hash().hex()},
                          {"status", world.status_text()},
                          {"replay_is_same", verdict.is_match},
                          {"replay", verdict.text},
                          {"recording_complete", job.recording.end.has_value()}}
               .dump() +
           "\n";
  return absl::StrCat(job.scenario.name, " seed ", job.recording.run.seed, ": at event ",
                      world.event_count(), "\nhash ", world.trace_hash().hex(), "\n", draws,
                      " decisions, ", world.status_text(), "\nreplay: ", verdict.text, "\n");
}

std::string report_of(const ReplayJob& job, Replay& replay, const RunResult& result,
                      uint64_t real_ms) {
  const Replay::Verdict verdict = replay.verdict();
  if (!job.arguments.json)
    return absl::StrCat(format_report(job.scenario, result, real_ms),
                        job.arguments.statistics ? format_statistics(job.scenario, result) : "",
                        "replay: ", verdict.text, "\n");
  nlohmann::json json = nlohmann::json::parse(to_json(job.scenario, result, real_ms));
  json["replay_is_same"] = verdict.is_match;
  json["replay"] = verdict.text;
  json["recording_complete"] = job.recording.end.has_value();
  if (job.recording.end) {
    json["recorded_hash"] = job.recording.end->hash.hex();
    json["recorded_outcome"] = to_string(job.recording.end->outcome);
  }
  return json.dump() + "\n";
}

int run_job(const ReplayJob& job) {
  const Stopwatch stopwatch;
  Replay replay(job.recording, job.scenario);
  World& world = replay.world();
  bool more = true;
  while (more && world.event_count() < job.bounds.until) {
    if (job.arguments.verbose && world.event_count() + 1 == job.bounds.from)
      world.set_sink([](std::string_view line) { std::cout << line << std::flush; });
    more = replay.advance();
  }
  if (more) return print(format_position(job, replay), kExitPass);
  const RunResult result = replay.result();
  const uint64_t real_ms = stopwatch.ms();
  return print(report_of(job, replay, result, real_ms), exit_code(result.outcome));
}

std::string format_counterexample(const explore::CounterexampleReplay& counterexample,
                                  const RecordingFile& file, bool json) {
  const explore::CounterexampleReplay::Verdict verdict = counterexample.verdict(file.recording);
  const std::string name(file.exploration->name);
  const uint64_t events = counterexample.trace().event_count(),
                 draws = counterexample.decisions().draws();
  const std::string hash = counterexample.trace().hash().hex();
  if (json)
    return nlohmann::json{{"exploration", name},
                          {"event", events},
                          {"decisions", draws},
                          {"hash", hash},
                          {"violation", counterexample.violation()},
                          {"replay_is_same", verdict.matches},
                          {"replay", verdict.text}}
               .dump() +
           "\n";
  const std::string violation = counterexample.violation().empty()
                                    ? ""
                                    : absl::StrCat("VIOLATION ", counterexample.violation(), "\n");
  return absl::StrCat(name, ": at event ", events, "\n", violation, "hash ", hash, "\n", draws,
                      " decisions\nreplay: ", verdict.text, "\n");
}

// Replays a counterexample that was saved by `vordb-sim explore --record`.
int replay_counterexample(const ReplayArguments& arguments, const TimelineBounds& bounds,
                          const RecordingFile& file) {
  Chooser chooser(file.recording.run.seed);
  chooser.replay_script(file.recording.script);
  explore::CounterexampleReplay counterexample(*file.exploration, std::move(chooser));
  bool more = true;
  while (more && counterexample.trace().event_count() < bounds.until) {
    if (arguments.verbose && counterexample.trace().event_count() + 1 >= bounds.from)
      counterexample.set_sink([](std::string_view line) { std::cout << line << std::flush; });
    more = counterexample.advance();
  }
  return print(format_counterexample(counterexample, file, arguments.json),
               counterexample.violation().empty() ? kExitPass : kExitViolation);
}

int replay_directories(const ReplayArguments& arguments, const TimelineBounds& bounds) {
  FlightReplayJob job{.directories = arguments.recordings,
                      .from_call = arguments.events.from_event.empty() ? 0 : bounds.from,
                      .until_call = bounds.until,
                      .verbose = arguments.verbose,
                      .json = arguments.json,
                      .in_process = arguments.is_in_process()};
  uint64_t shard = 0;
  if (!arguments.shard.empty()) {
    if (!parse_option("--shard", arguments.shard, 0, UINT16_MAX, shard)) return kExitUsage;
    job.shard = uint16_t(shard);
  }
  if (!arguments.break_at.empty() &&
      !parse_option("--break-at", arguments.break_at, 1, UINT64_MAX - 1, job.break_at_call))
    return kExitUsage;
  return replay_flight_recordings(job);
}

int replay(const ReplayArguments& arguments) {
  TimelineBounds bounds;
  if (!parse_event_range(arguments.events, bounds)) return kExitUsage;
  if (!arguments.events.from_event.empty() && !arguments.verbose)
    return usage_error("--from-event requires --verbose");
  if (arguments.verbose && arguments.json)
    return usage_error("--verbose and --json cannot be combined");
  const std::string error = check_recording_options(arguments.recordings, {}, false);
  if (!error.empty()) return usage_error(error);
  const std::string& path = arguments.recordings[0];
  if (is_flight_recording(path)) return replay_directories(arguments, bounds);
  if (!arguments.shard.empty() || !arguments.break_at.empty())
    return usage_error("--shard and --break-at need a flight recording (a directory), not " + path);
  const absl::StatusOr<RecordingFile> file = load_recording(path);
  if (!file.ok()) return usage_error(std::string(file.status().message()));
  if (file->exploration) return replay_counterexample(arguments, bounds, *file);
  ReplayJob job{arguments, bounds, file->recording, file->scenario};
  return run_job(job);
}

}  // namespace

void add_replay(CommandLine& line) {
  const auto arguments = std::make_shared<ReplayArguments>();
  Subcommand command = line.add(
      "replay", "Replay a simulation or a flight recording, and check that it matches",
      [arguments] {
        const auto body = [&] { return replay(*arguments); };
        return arguments->is_in_process() ? body()
                                          : run_in_subprocess(arguments->recordings[0], body);
      });
  command.required("recording", arguments->recordings,
                   "A file from `run --record`, `explore --record` or `shrink`, or flight "
                   "recording directories");
  command.option(
      "--until", arguments->events.until,
      "Stop after this event (or call, in a flight recording) and print the run's status");
  command.flag("--verbose", arguments->verbose, "Print the trace of each event");
  command.option("--from-event", arguments->events.from_event,
                 "Start the --verbose output at this event");
  add_statistics_option(command, arguments->statistics);
  command.flag("--json", arguments->json, "Print the result as JSON");
  command.flag("--in-process", arguments->in_process,
               "Run without a subprocess, for use with a debugger such as gdb");
  command.option("--shard", arguments->shard, "Flight recordings: replay only this shard");
  command.option("--break-at", arguments->break_at,
                 "Flight recordings: stop in the debugger before this call; implies --in-process");
}

}  // namespace vordb::sim::cli

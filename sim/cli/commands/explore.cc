// `vordb-sim explore`: runs the model checker on a small model and prints the result.

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/common/write_file.h"
#include "sim/cli/runs/parallel_search.h"
#include "sim/cli/runs/run_report.h"
#include "sim/explore/counterexample_replay.h"

namespace vordb::sim::cli {

namespace {

using explore::CheckedProperty;
using explore::Exploration;
using explore::Step;

constexpr uint64_t kMemoryMaxMb = 1'000'000;
constexpr uint64_t kMaxBound = 20;

struct ExploreArguments {
  std::string name;
  std::vector<std::string> sets;
  std::string states = "10000000";
  std::string memory = "4096";
  std::string jobs = "2";
  std::string recording;  // output path for the counterexample; empty: none
  bool list = false;
  bool json = false;
  bool no_termination_check = false;
  bool allow_partial = false;
};

std::string list() {
  std::string text;
  for (const Exploration& each : explore::explorations())
    absl::StrAppendFormat(&text, "%-20s %s (%s)\n", each.name, each.description,
                          explore::describe_search(each));
  return text;
}

// Applies an override such as "reads=2". Prints a usage error and returns false if it is invalid.
bool set_bound(const std::string& text, Exploration& exploration) {
  struct Bound {
    const char* name;
    size_t* target;
    bool applies;
  };
  const bool exhaustive = exploration.exhaustive;
  const Bound bounds[] = {
      {"writes", &exploration.model.writes, !exploration.writers.empty()},
      {"reads", &exploration.model.reads, !exploration.readers.empty()},
      {"crashes", &exploration.model.restarts, exhaustive},
      {"losses", &exploration.losses, exhaustive},
      {"ticks", &exploration.ticks, exhaustive},
      {"deviations", &exploration.deviations, !exhaustive},
  };
  const size_t equals = text.find('=');
  std::string names;
  for (const Bound& bound : bounds) {
    if (!bound.applies) continue;
    uint64_t number = 0;
    if (equals != std::string::npos && text.substr(0, equals) == bound.name) {
      if (!parse_option(bound.name, text.substr(equals + 1), 0, kMaxBound, number)) return false;
      *bound.target = number;
      return true;
    }
    absl::StrAppend(&names, names.empty() ? "" : ", ", bound.name);
  }
  usage_error(absl::StrCat("--set expects a bound of model ", std::string(exploration.name), " (",
                           names, ") and a number, such as ", names.substr(0, names.find(',')),
                           "=2, not ", text));
  return false;
}

// The result of a search, as it is printed.
struct SearchReport {
  const Exploration& exploration;
  const ExploreResult& result;
  std::vector<CheckedProperty> properties;
  double seconds = 0;
  std::string violation;
  std::string timeline;   // of the counterexample
  std::string recording;  // its path, if it was saved
  std::string recording_error;
  std::vector<std::string> coverage_gaps;

  int exit_code() const {
    if (!violation.empty()) return kExitViolation;
    if (!result.interruption.empty()) return kExitNotRun;
    return coverage_gaps.empty() ? kExitPass : kExitUnderTested;
  }
};

// Also saves the counterexample, if requested.
SearchReport evaluate_search(const Exploration& exploration, const ExploreLimits& limits,
                             const ExploreResult& result, const ExploreArguments& arguments) {
  SearchReport report{exploration, result,
                      explore::checked_properties(exploration, limits.check_termination)};
  report.violation = result.init_failure + result.counterexample.violation;
  if (!result.counterexample.violation.empty()) {
    const explore::RecordedCounterexample counterexample =
        record_counterexample(exploration, result.counterexample);
    report.timeline = counterexample.timeline;
    if (!arguments.recording.empty())
      report.recording_error = write_file_atomically(arguments.recording, counterexample.bytes);
    if (report.recording_error.empty()) report.recording = arguments.recording;
  }
  if (!report.violation.empty() || !result.interruption.empty()) return report;
  report.coverage_gaps =
      explore::coverage_gaps(exploration, result.stats, limits.check_termination);
  if (!result.is_complete && !arguments.allow_partial)
    report.coverage_gaps.emplace_back(
        "the search is incomplete: raise --states or --memory, or pass --allow-partial");
  return report;
}

std::string search_conclusion(const SearchReport& report) {
  const ExploreResult& result = report.result;
  std::string text;
  if (!report.violation.empty()) {
    text = absl::StrCat("VIOLATION ", report.violation, "\n", report.timeline);
    if (!report.recording.empty())
      absl::StrAppend(&text, "counterexample: vordb-sim report ", shell_quote(report.recording),
                      " -o page.html\n");
    if (!report.recording_error.empty())
      absl::StrAppend(&text, "cannot save the counterexample: ", report.recording_error, "\n");
    return text +
           (result.init_failure.empty()
                ? "STOPPED at the first violation; the counterexample is as short as possible\n"
                : "STOPPED: the violation occurred while building the initial state\n");
  }
  for (const std::string& gap : report.coverage_gaps)
    absl::StrAppend(&text, "UNDER-TESTED ", gap, "\n");
  if (result.is_complete) return text + "COMPLETE: no property is violated within these bounds\n";
  return absl::StrCat(
      text, "INCOMPLETE: ",
      result.interruption.empty() ? "reached the --states or --memory limit" : result.interruption,
      " at depth ", result.depth, "; no property is violated up to this depth\n");
}

std::string search_text(const SearchReport& report) {
  const Exploration& exploration = report.exploration;
  const explore::SearchStats& stats = report.result.stats;
  std::string text = absl::StrFormat("%s: %s\n", exploration.name, exploration.description);
  if (!report.result.init_failure.empty()) return text + search_conclusion(report);
  absl::StrAppendFormat(&text, "%s\n%d states, %d steps, depth %d, %.1f s, %.0f states/s\nsteps:",
                        explore::describe_search(exploration), stats.states, stats.steps,
                        report.result.depth, report.seconds,
                        double(stats.states) / std::max(report.seconds, 0.001));
  for (size_t kind = 0; kind < stats.step_counts.size(); ++kind) {
    if (stats.step_counts[kind] > 0)
      absl::StrAppend(&text, " ", name_of(Step::Kind(kind)), " ", stats.step_counts[kind]);
  }
  text += "\n";
  for (const CheckedProperty property : report.properties)
    absl::StrAppend(&text, "property: ", text_of(property), " (checked ",
                    stats.relevant_checks[size_t(property)], " times)\n");
  return text + search_conclusion(report);
}

std::string search_json(const SearchReport& report) {
  using Json = nlohmann::json;
  constexpr const char* kOutcomes[] = {"PASS", "VIOLATION", "NOT RUN",
                                       "UNDER-TESTED"};  // by exit code
  const explore::SearchStats& stats = report.result.stats;
  Json json = {{"model", report.exploration.name},
               {"bounds", explore::describe_search(report.exploration)},
               {"outcome", kOutcomes[report.exit_code()]},
               {"complete", report.result.is_complete},
               {"states", stats.states},
               {"steps", stats.steps},
               {"depth", report.result.depth},
               {"real_ms", uint64_t(report.seconds * 1000)},
               {"violation", report.violation},
               {"timeline", report.timeline},
               {"recording", report.recording},
               {"recording_error", report.recording_error},
               {"untested", report.coverage_gaps},
               {"not_run", report.result.interruption},
               {"properties", Json::object()}};
  for (size_t kind = 0; kind < stats.step_counts.size(); ++kind)
    json["step_kinds"][name_of(Step::Kind(kind))] = stats.step_counts[kind];
  for (const CheckedProperty property : report.properties)
    json["properties"][text_of(property)] = stats.relevant_checks[size_t(property)];
  add_provenance(json);
  return json_line(json);
}

int run(const ExploreArguments& arguments) {
  if (arguments.list && arguments.json) return usage_error("--list and --json cannot be combined");
  if (arguments.list) return print(list(), kExitPass);
  const auto& all = explore::explorations();
  const auto found = std::find_if(
      all.begin(), all.end(), [&](const Exploration& each) { return each.name == arguments.name; });
  if (found == all.end())
    return usage_error(absl::StrCat(
        arguments.name.empty() ? "explore expects a model name" : "unknown model " + arguments.name,
        "; use --list to see the available models"));
  Exploration exploration = *found;
  for (const std::string& set : arguments.sets) {
    if (!set_bound(set, exploration)) return kExitUsage;
  }
  ExploreLimits limits;
  // A deviation-bounded search already follows the default schedule to its end from every state.
  limits.check_termination = !arguments.no_termination_check && exploration.exhaustive;
  if (!parse_option("--states", arguments.states, 1, kMaxStates, limits.states) ||
      !parse_option("--memory", arguments.memory, 100, kMemoryMaxMb, limits.memory_mb) ||
      !parse_option("--jobs", arguments.jobs, 1, kMaxJobs, limits.jobs))
    return kExitUsage;
  const std::string path_error = check_output_paths({}, {arguments.recording});
  if (!path_error.empty()) return usage_error(path_error);
  const Stopwatch stopwatch;
  const ExploreResult result = explore(exploration, limits);
  if (!result.error.empty()) return not_run_error(result.error);
  const double seconds = stopwatch.seconds();
  SearchReport report = evaluate_search(exploration, limits, result, arguments);
  report.seconds = seconds;
  return print(arguments.json ? search_json(report) : search_text(report), report.exit_code());
}

}  // namespace

void add_explore(CommandLine& line) {
  const auto arguments = std::make_shared<ExploreArguments>();
  Subcommand command =
      line.add("explore", "Model-check a small cluster by exploring all states within its bounds",
               [arguments] { return run(*arguments); });
  command.option("model", arguments->name, "Model name (see --list)");
  command.flag("--list", arguments->list, "List the available models");
  command.repeated("--set", arguments->sets,
                   "Override a bound (writes, reads, crashes, losses, ticks or deviations), for "
                   "example reads=2");
  command.flag("--no-termination-check", arguments->no_termination_check,
               "Skip the check that each state converges without further faults; saves about a "
               "third of the time");
  command.option("--record", arguments->recording,
                 "Save a counterexample to this file, for `replay`, `report` and `export`");
  command.option("--states", arguments->states, "Stop after this many states (default: 10000000)");
  command.option("--memory", arguments->memory, "Stop at this memory usage, in MB (default: 4096)");
  command.flag("--allow-partial", arguments->allow_partial,
               "Do not fail if the search stops at the --states or --memory limit");
  command.flag("--json", arguments->json, "Print the result as JSON");
  command.option("-j,--jobs", arguments->jobs, "Run this many processes in parallel (default: 2)");
}

}  // namespace vordb::sim::cli

// `vordb-sim explore`: runs the model checker on a small model and prints the result.

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "server/sim/commands/commands.h"
#include "server/sim/common/arguments.h"
#include "server/sim/common/output.h"
#include "server/sim/common/output_files.h"
#include "server/sim/common/stopwatch.h"
#include "server/sim/common/write_file.h"
#include "server/sim/evidence/explore_processes.h"
#include "sim/explore/retracing.h"

namespace vordb::server {

namespace {

using sim::explore::Exploration;
using sim::explore::Promise;
using sim::explore::Step;

constexpr uint64_t kMemoryMaxMb = 1'000'000;
constexpr uint64_t kBoundMax = 20;

struct ExploreArguments {
  std::string name;
  std::vector<std::string> sets;
  std::string states = "10000000";
  std::string memory = "4096";
  std::string jobs = "2";
  std::string record;  // output path for the counterexample; empty: none
  bool list = false;
  bool no_ends = false;
  bool allow_partial = false;
};

std::string list() {
  std::string text;
  for (const Exploration& each : sim::explore::explorations())
    absl::StrAppendFormat(&text, "%-20s %s (%s)\n", each.name, each.text,
                          sim::explore::kind_of(each));
  return text;
}

// Applies an override such as "reads=2". Prints a usage error and returns false if it is invalid.
bool set_bound(const std::string& text, Exploration& exploration) {
  struct Bound {
    const char* name;
    size_t* to;
    bool applies;
  };
  const bool all_orders = exploration.all_orders;
  const Bound bounds[] = {
      {"writes", &exploration.setup.writes, !exploration.writers.empty()},
      {"reads", &exploration.setup.reads, !exploration.readers.empty()},
      {"crashes", &exploration.setup.restarts, all_orders},
      {"losses", &exploration.losses, all_orders},
      {"ticks", &exploration.ticks, all_orders},
      {"deviations", &exploration.departures, !all_orders},
  };
  const size_t equals = text.find('=');
  std::string names;
  for (const Bound& bound : bounds) {
    if (!bound.applies) continue;
    uint64_t number = 0;
    if (equals != std::string::npos && text.substr(0, equals) == bound.name) {
      if (!parse_option(bound.name, text.substr(equals + 1), 0, kBoundMax, number)) return false;
      *bound.to = number;
      return true;
    }
    absl::StrAppend(&names, names.empty() ? "" : ", ", bound.name);
  }
  usage(absl::StrCat("--set expects a bound of model ", std::string(exploration.name), " (", names,
                     ") and a number, such as ", names.substr(0, names.find(',')), "=2, not ",
                     text));
  return false;
}

int tell(const Exploration& exploration, const ExploreLimits& limits, const Explored& explored,
         double seconds, const ExploreArguments& arguments) {
  const std::string& record = arguments.record;
  const sim::explore::SearchFigures& figures = explored.figures;
  std::string text = absl::StrFormat(
      "%s: %s\n%s\n%d states, %d steps, depth %d, %.1f s, %.0f states/s\n", exploration.name,
      exploration.text, sim::explore::kind_of(exploration), figures.states, figures.steps,
      explored.depth, seconds, double(figures.states) / std::max(seconds, 0.001));
  text += "steps:";
  for (size_t kind = 0; kind < figures.taken.size(); ++kind) {
    if (figures.taken[kind] > 0)
      absl::StrAppend(&text, " ", name_of(Step::Kind(kind)), " ", figures.taken[kind]);
  }
  text += "\n";
  for (const Promise promise : sim::explore::promises_of(exploration, limits.check_ends))
    absl::StrAppend(&text, "property: ", text_of(promise), " (checked ",
                    figures.relevant[size_t(promise)], " times)\n");
  if (!explored.violation.what.empty()) {
    const sim::explore::RecordedWay way = record_of(exploration, explored.violation);
    absl::StrAppend(&text, "VIOLATION ", explored.violation.what, "\n", way.story);
    if (!record.empty()) {
      const std::string why = write_whole(record, way.bytes);
      absl::StrAppend(
          &text,
          why.empty() ? "counterexample: vordb-sim report " + shell_word(record) + " -o page.html"
                      : "cannot save the counterexample: " + why,
          "\n");
    }
    text += "STOPPED at the first violation; the counterexample is as short as possible\n";
    return print(text, kExitViolation);
  }
  std::vector<std::string> missing =
      sim::explore::never_seen(exploration, figures, limits.check_ends);
  if (!explored.complete && !arguments.allow_partial)
    missing.emplace_back(
        "the search is incomplete: raise --states or --memory, or pass --allow-partial");
  for (const std::string& what : missing) absl::StrAppend(&text, "UNDER-TESTED ", what, "\n");
  if (explored.complete) {
    text += "COMPLETE: no property is violated within these bounds\n";
  } else {
    absl::StrAppend(&text, "INCOMPLETE: reached the --states or --memory limit at depth ",
                    explored.depth, "; no property is violated up to this depth\n");
  }
  return print(text, missing.empty() ? kExitPass : kExitUnderTested);
}

int run(const ExploreArguments& arguments) {
  if (arguments.list) return print(list(), kExitPass);
  const auto& all = sim::explore::explorations();
  const auto found = std::find_if(
      all.begin(), all.end(), [&](const Exploration& each) { return each.name == arguments.name; });
  if (found == all.end())
    return usage(absl::StrCat(
        arguments.name.empty() ? "explore expects a model name" : "unknown model " + arguments.name,
        "; use --list to see the available models"));
  Exploration exploration = *found;
  for (const std::string& set : arguments.sets) {
    if (!set_bound(set, exploration)) return kExitUsage;
  }
  ExploreLimits limits;
  // A deviation-bounded search already follows the default schedule to its end from every state.
  limits.check_ends = !arguments.no_ends && exploration.all_orders;
  if (!parse_option("--states", arguments.states, 1, kStatesMax, limits.states) ||
      !parse_option("--memory", arguments.memory, 100, kMemoryMaxMb, limits.memory_mb) ||
      !parse_option("--jobs", arguments.jobs, 1, kJobsMax, limits.jobs))
    return kExitUsage;
  const std::string objection = objection_to_outputs({}, {arguments.record});
  if (!objection.empty()) return usage(objection);
  const Stopwatch since;
  const Explored explored = explore(exploration, limits);
  if (!explored.not_run.empty()) return not_run(explored.not_run);
  if (!explored.cannot_begin.empty())
    return print(
        absl::StrCat(std::string(exploration.name), ": ", std::string(exploration.text),
                     "\nVIOLATION ", explored.cannot_begin,
                     "\nSTOPPED: the violation occurred while building the initial state\n"),
        kExitViolation);
  return tell(exploration, limits, explored, since.seconds(), arguments);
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
  command.flag("--no-termination-check", arguments->no_ends,
               "Skip the check that each state converges without further faults; saves about a "
               "third of the time");
  command.option("--record", arguments->record,
                 "Save a counterexample to this file, for `replay`, `report` and `export`");
  command.option("--states", arguments->states, "Stop after this many states (default: 10000000)");
  command.option("--memory", arguments->memory, "Stop at this memory usage, in MB (default: 4096)");
  command.flag("--allow-partial", arguments->allow_partial,
               "Accept a search that --states or --memory ends early");
  command.option("-j,--jobs", arguments->jobs, "Run this many processes in parallel (default: 2)");
}

}  // namespace vordb::server

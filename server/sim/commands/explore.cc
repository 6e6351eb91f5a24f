// `vordb-sim explore`: everything that may happen in a small set-up, within its bounds.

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
  std::string record;  // a file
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

// "reads=2". False: it was told why not.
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
      {"departures", &exploration.departures, !all_orders},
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
  usage(absl::StrCat("--set wants one of the bounds of ", std::string(exploration.name),
                     ", which are ", names, ", with a number, as in ",
                     names.substr(0, names.find(',')), "=2, not ", text));
  return false;
}

int tell(const Exploration& exploration, const ExploreLimits& limits, const Explored& explored,
         double seconds, const ExploreArguments& arguments) {
  const std::string& record = arguments.record;
  const sim::explore::SearchFigures& figures = explored.figures;
  std::string text = absl::StrFormat(
      "%s: %s\n%s\n%d states, %d steps, depth %d, %.1f s, %.0f states a second\n", exploration.name,
      exploration.text, sim::explore::kind_of(exploration), figures.states, figures.steps,
      explored.depth, seconds, double(figures.states) / std::max(seconds, 0.001));
  text += "steps:";
  for (size_t kind = 0; kind < figures.taken.size(); ++kind) {
    if (figures.taken[kind] > 0)
      absl::StrAppend(&text, " ", name_of(Step::Kind(kind)), " ", figures.taken[kind]);
  }
  text += "\n";
  for (const Promise promise : sim::explore::promises_of(exploration, limits.check_ends))
    absl::StrAppend(&text, "promise: ", text_of(promise), " (put to the test ",
                    figures.relevant[size_t(promise)], " times)\n");
  if (!explored.violation.what.empty()) {
    const sim::explore::RecordedWay way = record_of(exploration, explored.violation);
    absl::StrAppend(&text, "VIOLATION ", explored.violation.what, "\n", way.story);
    if (!record.empty()) {
      const std::string why = write_whole(record, way.bytes);
      absl::StrAppend(&text,
                      why.empty()
                          ? "the way: vordb-sim report " + shell_word(record) + " -o page.html"
                          : "the way was not kept: " + why,
                      "\n");
    }
    text += "CUT by the violation, which no shorter way leads to\n";
    return print(text, kExitViolation);
  }
  std::vector<std::string> missing =
      sim::explore::never_seen(exploration, figures, limits.check_ends);
  if (!explored.complete && !arguments.allow_partial)
    missing.emplace_back(
        "the search is incomplete: raise --states or --memory, or pass --allow-partial");
  for (const std::string& what : missing) absl::StrAppend(&text, "UNDER-TESTED ", what, "\n");
  if (explored.complete) {
    text += "COMPLETE: nothing that may happen within these bounds violates a promise\n";
  } else {
    absl::StrAppend(&text, "CUT by --states or --memory at depth ", explored.depth,
                    ": nothing up to there violates a promise\n");
  }
  return print(text, missing.empty() ? kExitPass : kExitUnderTested);
}

int run(const ExploreArguments& arguments) {
  if (arguments.list) return print(list(), kExitPass);
  const auto& all = sim::explore::explorations();
  const auto found = std::find_if(
      all.begin(), all.end(), [&](const Exploration& each) { return each.name == arguments.name; });
  if (found == all.end())
    return usage(absl::StrCat(arguments.name.empty() ? "explore wants the name of a set-up"
                                                     : "no set-up is called " + arguments.name,
                              "; --list names them"));
  Exploration exploration = *found;
  for (const std::string& set : arguments.sets) {
    if (!set_bound(set, exploration)) return kExitUsage;
  }
  ExploreLimits limits;
  // A search with departures goes every plain way to its end by itself.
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
    return print(absl::StrCat(std::string(exploration.name), ": ", std::string(exploration.text),
                              "\nVIOLATION ", explored.cannot_begin,
                              "\nCUT by it before anything else could happen\n"),
                 kExitViolation);
  return tell(exploration, limits, explored, since.seconds(), arguments);
}

}  // namespace

void add_explore(CommandLine& line) {
  const auto arguments = std::make_shared<ExploreArguments>();
  Subcommand command =
      line.add("explore", "Goes through everything that may happen in a small set-up",
               [arguments] { return run(*arguments); });
  command.option("SET-UP", arguments->name, "As --list names it");
  command.flag("--list", arguments->list, "Prints the set-ups, one a line");
  command.repeated("--set", arguments->sets,
                   "Another bound: writes, reads, crashes, losses, ticks or departures, as in "
                   "reads=2");
  command.flag("--no-ends", arguments->no_ends,
               "Leaves out what follows when from here on all goes well: a third less time");
  command.option("--record", arguments->record,
                 "Keeps the way to a violation in this file: replay, report and export open it");
  command.option("--states", arguments->states, "The search is cut after so many (10000000)");
  command.option("--memory", arguments->memory, "Or when it takes so many MB (4096)");
  command.flag("--allow-partial", arguments->allow_partial,
               "Accept a search that --states or --memory ends early");
  command.option("-j,--jobs", arguments->jobs, "Processes (2)");
}

}  // namespace vordb::server

// Formats the results of swarms (one simulation scenario run with many seeds) as text, JSON or
// Markdown.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "sim/cli/common/arguments.h"
#include "sim/cli/runs/failures.h"
#include "sim/cli/runs/swarm_result.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::cli {

struct SwarmReport {
  ScenarioArguments arguments;
  Scenario scenario;
  SwarmResult swarm;
  std::vector<Failure> failures;

  std::string replay_command(const Failure& failure) const {
    return run_command_line(arguments, failure.seed);
  }
};

// Returns the name of the outcome, or "NOT RUN" if the swarm is incomplete and found no violation.
const char* verdict(const SwarmResult& swarm);
// Returns the most severe exit code: kExitViolation, then kExitNotRun, then kExitUnderTested.
int exit_code(const std::vector<SwarmReport>& reports);

// Returns the outcome and the totals of a swarm. Use format_failure() for the details of failures.
std::string format_report(const Scenario& scenario, const SwarmResult& swarm);
// Returns tables of the properties, faults, coverage marks and messages of all runs.
std::string format_statistics(const Scenario& scenario, const SwarmResult& swarm);
// Returns a summary table with one line per swarm.
std::string format_summary_table(const std::vector<SwarmReport>& reports);
nlohmann::json to_json(const SwarmReport& report);
// Returns a GitHub summary: a table of the scenarios and a collapsible section per failure.
std::string to_markdown(const std::vector<SwarmReport>& reports);

}  // namespace vordb::sim::cli

// Formats the result of one simulation run, as text or as a JSON document.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "sim/scenario/scenario.h"
#include "sim/world/run_result.h"

namespace vordb::sim::cli {

// Returns the outcome, the violations, and a summary of the clients' calls.
std::string format_report(const Scenario& scenario, const RunResult& result, uint64_t real_ms);
// Returns tables of the properties, faults and messages of the run, followed by its outcome.
std::string format_statistics(const Scenario& scenario, const RunResult& result);
// Returns one line, without a newline.
std::string to_json(const Scenario& scenario, const RunResult& result, uint64_t real_ms);

// Describes a run whose process aborted. `exit_description` states how the process ended.
std::string abort_to_json(const Scenario& scenario, uint64_t seed,
                          const std::string& exit_description, const std::string& stderr_text);

// The property name that is reported for a run that exceeded its time limit.
inline constexpr char kRunTimeout[] = "timeout";
std::string timeout_to_json(uint64_t seed, uint64_t timeout_seconds);

// Formats a command's JSON result as one line. Invalid UTF-8 is replaced.
std::string json_line(const nlohmann::json& result);
// Adds `version` and `command` to the top-level object of a JSON result.
void add_provenance(nlohmann::json& result);

// Returns the scenario as a file, with one line per top-level setting.
std::string format_scenario(const Scenario& scenario);

}  // namespace vordb::sim::cli

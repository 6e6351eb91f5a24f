// Determines how strongly each correctness property has been verified: proved for all values,
// model-checked within bounds, or sampled by simulation.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "server/sim/evidence/parallel_search.h"
#include "server/sim/runs/swarm_report.h"
#include "sim/checkers/findings.h"
#include "sim/explore/explorations.h"

namespace vordb::server {

// The result of model checking one small cluster configuration.
struct SearchOutcome {
  sim::explore::Exploration exploration;
  ExploreResult result;
};

// The result of one verification method for one property.
struct Assurance {
  std::string property;
  std::string method;    // "proofs", "model checking" or "simulation"
  std::string level;     // the strength of the result, such as "sampled", or "VIOLATED"
  std::string evidence;  // the theorems, models or run counts that support the result
  bool is_violated = false;
};

// Returns the results of all methods for all properties. `laws` is the output of
// `vordb-proofs --json`, and `swarms` are batches of simulation runs. The result is ordered by
// property, then by method, strongest first.
std::vector<Assurance> collect_assurances(const nlohmann::json& laws,
                                          const std::vector<SearchOutcome>& searches,
                                          const std::vector<SwarmReport>& swarms);

std::string to_markdown(const std::vector<Assurance>& assurances);
nlohmann::json to_json(const std::vector<Assurance>& assurances);

}  // namespace vordb::server

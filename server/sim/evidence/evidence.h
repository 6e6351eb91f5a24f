// What there is to say for the node, in one page: what was run, what each property saw, which
// faults came, which mutants were killed, and what none of it has reached.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "server/sim/evidence/mutant_report.h"
#include "server/sim/evidence/strengths.h"
#include "server/sim/runs/swarm_report.h"

namespace vordb::server {

struct Evidence {
  std::string commit;   // empty: the source tells of none
  std::string command;  // by which it was made
  std::vector<SwarmReport> reports;
  std::vector<SearchOutcome> searches;
  nlohmann::json laws;                  // what `vordb-proofs --json` printed; null: it was not run
  std::optional<MutantReport> mutants;  // empty: mutation testing was not run
};

// What was not reached: properties whose subject never came up, or that no mutant has violated;
// faults and moments that never came; messages and states that never met.
std::vector<std::string> gaps_of(const Evidence& evidence);

std::string markdown_of(const Evidence& evidence);
std::string json_of(const Evidence& evidence);

}  // namespace vordb::server

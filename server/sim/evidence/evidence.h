// The verification report of `vordb-sim verify`. It combines the results of proofs, model checking,
// simulation and mutation testing, and lists the cases that none of them covered.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "server/sim/evidence/assurance.h"
#include "server/sim/evidence/mutant_report.h"
#include "server/sim/runs/swarm_report.h"

namespace vordb::server {

struct VerificationResults {
  std::string commit;   // empty: unknown
  std::string command;  // command line that generated the report
  std::vector<SwarmReport> reports;
  std::vector<SearchOutcome> searches;
  nlohmann::json proof_results;         // output of `vordb-proofs --json`; null: not run
  std::optional<MutantReport> mutants;  // empty: mutation testing was not run
};

// Returns one line for each of these coverage gaps:
// - a property that was never exercised, or that no mutant (injected defect) violated;
// - a fault or an injected crash that never took effect;
// - a message type that was never delivered in some possible state of its receiver;
// - a mutant that was not detected;
// - a model check that was incomplete or vacuous;
// - missing results of the proofs or of mutation testing.
std::vector<std::string> find_coverage_gaps(const VerificationResults& evidence);

std::string to_markdown(const VerificationResults& evidence);
std::string to_json(const VerificationResults& evidence);

}  // namespace vordb::server

// JSON encodings of simulation statistics, shared by the reports of single runs and of batches.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "sim/world/run_result.h"

namespace vordb::sim::cli {

nlohmann::json to_json(const ClientStats& clients);
nlohmann::json to_json(const Findings& findings);
nlohmann::json to_json(const FaultRate& rate);
nlohmann::json to_json(const NetworkStats& network);
nlohmann::json to_json(const OperatorStats& operators);
nlohmann::json to_json(const FaultPointStats& fault_points);
// Encodes the statistics of injected faults, including crashes and disk faults.
nlohmann::json faults_to_json(const RunResult& result);
nlohmann::json marks_to_json(const std::array<uint64_t, kMarkCount>& marks);

}  // namespace vordb::sim::cli

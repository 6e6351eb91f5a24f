// JSON encodings of simulation statistics, shared by the reports of single runs and of batches.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "sim/world/run_result.h"

namespace vordb::server {

nlohmann::json to_json(const sim::ClientStats& clients);
nlohmann::json to_json(const sim::Findings& findings);
nlohmann::json to_json(const sim::FaultRate& rate);
nlohmann::json to_json(const sim::NetworkStats& network);
nlohmann::json to_json(const sim::OperatorStats& operators);
nlohmann::json to_json(const sim::FaultPointStats& fault_points);
// Encodes the statistics of injected faults, including crashes and disk faults.
nlohmann::json faults_to_json(const sim::RunResult& result);

}  // namespace vordb::server

// JSON encodings of simulation statistics, shared by the reports of single runs and of batches.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "sim/world/run_result.h"

namespace vordb::server {

nlohmann::json json_of(const sim::ClientStats& clients);
nlohmann::json json_of(const sim::Findings& findings);
nlohmann::json json_of(const sim::FaultRate& rate);
nlohmann::json json_of(const sim::NetworkStats& network);
nlohmann::json json_of(const sim::OperatorStats& operators);
nlohmann::json json_of(const sim::FaultPointStats& fault_points);
// Encodes the statistics of injected faults, including crashes and disk faults.
nlohmann::json json_of_faults(const sim::RunResult& result);

}  // namespace vordb::server

// JSON encodings of run statistics, shared by the reports of single runs and of swarms.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "sim/world/run_result.h"

namespace vordb::server {

nlohmann::json json_of(const sim::ClientFigures& clients);
nlohmann::json json_of(const sim::Findings& findings);
nlohmann::json json_of(const sim::FaultPace& pace);
nlohmann::json json_of(const sim::NetworkFigures& network);
nlohmann::json json_of(const sim::OperatorFigures& operators);
nlohmann::json json_of(const sim::SiteFigures& sites);
// Encodes the statistics of injected faults, crash points and disk faults.
nlohmann::json json_of_faults(const sim::RunResult& result);

}  // namespace vordb::server

// Text tables shared by the reports of single runs and of swarms.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/sim/runs/swarm_result.h"
#include "sim/checkers/findings.h"
#include "sim/scenario/scenario.h"

namespace vordb::server {

// Formats `count` per second, or "-" if `ms` is 0.
std::string rate(uint64_t count, uint64_t ms);
// Formats the configured mean interval of a fault, such as "1500 ms". For crashes at crash points,
// formats their probability in ppm.
std::string configured_rate(const sim::FaultPlan& plan, sim::FaultKind kind);

void property_table(std::string& out, const std::vector<sim::PropertyCount>& counts);
void fault_table_head(std::string& out);
void fault_row(std::string& out, const sim::FaultPlan& plan, sim::FaultKind kind,
               const FaultSum& sum);
std::vector<SiteSum> sums_of(const sim::SiteFigures& sites);
// Lists the fault points that fired.
void site_table(std::string& out, const std::vector<SiteSum>& sites);
// Returns the names of the fault points that never fired, or nothing if none was enabled.
std::vector<std::string> silent_sites(const std::vector<SiteSum>& sites);
void cluster_table(std::string& out, const sim::NetworkFigures& network,
                   const sim::OperatorFigures& operators);

}  // namespace vordb::server

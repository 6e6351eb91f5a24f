// Text tables shared by the reports of single simulation runs and of batches of runs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/checkers/findings.h"
#include "sim/cli/runs/swarm_result.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::cli {

// Formats `count` per second, or "-" if `ms` is 0.
std::string format_rate(uint64_t count, uint64_t ms);
// Formats the configured mean interval of a fault, such as "1500 ms". For crashes that are injected
// at specific steps of the code, formats their probability in ppm.
std::string format_configured_rate(const FaultPlan& plan, FaultKind kind);

void append_property_table(std::string& out, const std::vector<PropertyCount>& counts);
void append_fault_header(std::string& out);
void append_fault_row(std::string& out, const FaultPlan& plan, FaultKind kind,
                      const FaultTotals& sum);
// Converts the fault point statistics of a single run to the totals that the tables take.
std::vector<FaultPointTotals> to_fault_point_totals(const FaultPointStats& fault_points);
// Lists the fault points (fault injection hooks in the code) that fired.
void append_fault_point_table(std::string& out, const std::vector<FaultPointTotals>& fault_points);
// Returns the names of the fault points that never fired, or nothing if none was enabled.
std::vector<std::string> unfired_fault_points(const std::vector<FaultPointTotals>& fault_points);
void append_cluster_table(std::string& out, const NetworkStats& network,
                          const OperatorStats& operators);

}  // namespace vordb::sim::cli

// The result of one simulation run: its outcome, and statistics that show how much was tested.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/env/marks.h"
#include "sim/checkers/anomaly_finder.h"
#include "sim/checkers/findings.h"
#include "sim/machine/message_coverage.h"
#include "sim/machine/trace.h"
#include "sim/random/fault_point_injector.h"
#include "sim/scenario/scripted_step.h"
#include "sim/workload/client.h"
#include "sim/workload/loads/call_stats.h"
#include "sim/world/fault_injector.h"
#include "sim/world/sim_operator.h"
#include "sim/world/site_monitor.h"

namespace vordb::sim {

struct Scenario;

// kUnderTested means that no property was violated, but the run missed a coverage threshold.
enum class RunOutcome : uint8_t { kPass, kViolation, kUnderTested };
const char* to_string(RunOutcome outcome);

struct RunResult {
  uint64_t seed = 0;
  RunOutcome outcome = RunOutcome::kPass;
  TraceHash hash;
  uint64_t events = 0;
  uint64_t random_draws = 0;
  uint64_t simulated_us = 0;
  uint32_t nodes = 1;  // machines, including spares
  uint64_t boots = 0;
  bool is_buffered = false;     // nodes acknowledged writes before fsync
  bool is_node_lost = false;    // unrecoverable disk corruption ended the run early
  bool is_interrupted = false;  // the caller ended the run early, and `outcome` is not valid
  ClientStats clients;
  FaultStats faults;
  FaultPointStats fault_points;
  NetworkStats network;
  SiteStats sites;
  OperatorStats operators;
  DiskFaultCounts disk;
  MessageCoverage messages;
  std::array<uint64_t, kMarkCount> marks{};  // how often each was reached
  Findings findings;
  uint64_t load_start_us = 0;
  RedisCallStats redis_calls;
  AnomalyReport anomalies;                             // of the timeline's clients and of real ones
  std::map<size_t, StepResult> scripted_step_results;  // by index
  std::vector<std::string> scripted_step_lines;        // one per finished step
  std::vector<std::string> coverage_gaps;              // the coverage thresholds that were missed
  // The only coverage gap is the number of writes, and it is above zero unless disk corruption
  // ended the run.
  bool is_low_activity = false;
};

// Whether the load may end after `elapsed_us`. Random faults can stall the clients for most of a
// run, so the load is extended, within a limit, until they have completed the required writes.
bool is_load_complete(const Scenario& scenario, const ClientStats& clients, uint64_t elapsed_us);

// Sets `outcome`, `coverage_gaps` and `is_low_activity` of a finished run from its findings
// (property checks and violations) and the scenario's coverage thresholds.
void evaluate_outcome(const Scenario& scenario, RunResult& result);

}  // namespace vordb::sim

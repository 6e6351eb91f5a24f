#include "sim/world/run_result.h"

#include <algorithm>

#include "sim/scenario/scenario.h"

namespace vordb::sim {
namespace {

// The limit of an extended load, as a multiple of `duration_ms`.
constexpr uint64_t kMaxLoadFactor = 10;

uint64_t required_writes(const Scenario& scenario) {
  const Scenario::CoverageThresholds& minimum = scenario.minimum;
  if (minimum.acknowledged_mutations == 0 || scenario.duration_ms >= minimum.full_run_ms)
    return minimum.acknowledged_mutations;
  return std::max<uint64_t>(
      1, minimum.acknowledged_mutations * scenario.duration_ms / minimum.full_run_ms / 4);
}

bool has_write_operations(const WorkloadPlan& plan) {
  for (size_t operation = 0; operation < plan.weights.size(); ++operation) {
    if (plan.weights[operation] != 0 && mutates(Operation(operation))) return true;
  }
  return false;
}

// Adds a coverage gap if the load had too few writes. Returns true if it added a gap that a swarm
// may tolerate: the run was slow but not stalled, or ended early.
bool check_write_count(const Scenario& scenario, RunResult& result) {
  if (scenario.minimum.acknowledged_mutations == 0 || scenario.inputs) return false;
  const uint64_t expected = result.is_node_lost ? 0 : required_writes(scenario);
  const uint64_t writes = result.clients.load_writes;
  if (writes == 0) {
    result.coverage_gaps.emplace_back(
        "no writes were acknowledged during the load: check that `operations` has a write for the "
        "buckets' types and that the faults allow it to complete, or set minimum.acknowledged to "
        "0");
    return expected == 0;
  }
  if (writes >= expected) return false;
  result.coverage_gaps.push_back(std::to_string(writes) + " of the required " +
                                 std::to_string(expected) +
                                 " writes were acknowledged during the load: raise clients.count "
                                 "or lower minimum.acknowledged");
  return true;
}

}  // namespace

const char* to_string(RunOutcome outcome) {
  switch (outcome) {
    case RunOutcome::kPass:
      return "PASS";
    case RunOutcome::kViolation:
      return "VIOLATION";
    case RunOutcome::kUnderTested:
      return "UNDER-TESTED";
  }
  return "";
}

bool is_load_complete(const Scenario& scenario, const ClientStats& clients, uint64_t elapsed_us) {
  const uint64_t duration_us = scenario.duration_ms * 1000;
  if (elapsed_us < duration_us) return false;
  // Minimizing a recording removes calls, which must not make the run longer.
  return clients.load_writes >= required_writes(scenario) || clients.skipped != 0 ||
         elapsed_us >= kMaxLoadFactor * duration_us || !has_write_operations(scenario.workload);
}

void evaluate_outcome(const Scenario& scenario, RunResult& result) {
  result.coverage_gaps.clear();
  result.is_low_activity = false;
  if (!result.findings.has_no_violations()) {
    result.outcome = RunOutcome::kViolation;
    return;
  }
  const bool full_length =
      scenario.duration_ms >= scenario.minimum.full_run_ms && !result.is_node_lost;
  const bool is_tolerable = check_write_count(scenario, result);
  // Fault rates can be checked only over a swarm. A single run can detect a fault that is no longer
  // scheduled.
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    const uint64_t overdue_us = result.faults.rates[size_t(kind)].overdue_us;
    if (overdue_us > 0)
      result.coverage_gaps.push_back(
          std::string("injection of the fault ") + to_string(FaultKind(kind)) +
          " has stopped: the next one is overdue by " + std::to_string(overdue_us) + " us");
  }
  if (scenario.permanent_faults_ms > 0 && !result.is_node_lost &&
      scenario.minimum.acknowledged_mutations != 0 &&
      result.findings.count(Property::kQuorumAvailable).relevant_checks == 0)
    result.coverage_gaps.emplace_back(
        "no request was checked under permanent faults: raise permanent_faults_ms");
  if (scenario.open_loop.rate > 0 &&
      result.findings.count(Property::kGoodputRecovery).relevant_checks == 0)
    result.coverage_gaps.emplace_back(
        "the load ended before recovery was checked: raise duration_ms or lower recovery_ms");
  if (full_length && result.findings.count(Property::kExactlyOneResponse).checks == 0)
    result.coverage_gaps.emplace_back("no response was checked");
  result.is_low_activity = is_tolerable && result.coverage_gaps.size() == 1;
  result.outcome = result.coverage_gaps.empty() ? RunOutcome::kPass : RunOutcome::kUnderTested;
}

}  // namespace vordb::sim

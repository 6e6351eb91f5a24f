#include "sim/world/run_result.h"

#include "sim/scenario/scenario.h"

namespace vordb::sim {
namespace {

// Adds a coverage gap if the load had too few writes. Returns true if it added a gap that a swarm
// may tolerate: the run was slow but not stalled, or too short to expect a write.
bool check_write_count(const Scenario::CoverageThresholds& minimum, bool full_length,
                       RunResult& result) {
  if (minimum.acknowledged_mutations == 0) return false;
  uint64_t expected = result.is_node_lost ? 0 : minimum.acknowledged_mutations;
  // A short run needs only a share of the minimum, proportional to the time for which a node was
  // up.
  if (!full_length)
    expected = expected * std::min(result.uptime_us / 1000, minimum.full_run_ms) /
               std::max<uint64_t>(minimum.full_run_ms, 1) / 4;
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

void evaluate_outcome(const Scenario& scenario, RunResult& result) {
  result.coverage_gaps.clear();
  result.is_low_activity = false;
  if (!result.findings.has_no_violations()) {
    result.outcome = RunOutcome::kViolation;
    return;
  }
  const bool full_length =
      scenario.duration_ms >= scenario.minimum.full_run_ms && !result.is_node_lost;
  const bool is_tolerable = check_write_count(scenario.minimum, full_length, result);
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

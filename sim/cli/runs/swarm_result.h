// Aggregates the results of a swarm (one simulation scenario run with many seeds). A run or swarm
// without a violation is UNDER-TESTED if it misses the coverage that the scenario requires.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "sim/checkers/findings.h"
#include "sim/machine/message_coverage.h"
#include "sim/scenario/scenario.h"
#include "sim/world/run_result.h"

namespace vordb::sim::cli {

// Totals of one kind of fault over all runs.
struct FaultTotals {
  uint64_t runs = 0;  // runs in which it was enabled
  uint64_t hits = 0;  // times it was injected
  FaultRate rate;
};

// Totals of one fault injection point in the code (core/env/buggify.h).
struct FaultPointTotals {
  uint64_t runs = 0;  // runs in which it was enabled
  uint64_t reach_count = 0;
  uint64_t fire_count = 0;
};

struct SwarmResult {
  struct SeedResult {
    uint64_t seed = 0;
    RunOutcome outcome = RunOutcome::kPass;
    std::string hash;
    std::string reason;  // the first violation, or why the run is UNDER-TESTED
    uint64_t events = 0;
    uint64_t real_ms = 0;
    // The first violation of the run, if any:
    std::string property;  // "abort" if the process aborted
    std::string observed;
    std::string signature;
    bool is_low_activity = false;  // see RunResult

    // Random faults slow some runs down, so every large swarm has a few with low activity.
    // check_coverage() limits their proportion instead.
    bool fails_swarm() const { return outcome != RunOutcome::kPass && !is_low_activity; }
  };

  uint64_t requested_runs = 0;
  uint64_t runs = 0;
  uint64_t events = 0;
  uint64_t simulated_us = 0;
  uint64_t acknowledged_writes = 0;
  uint64_t unknown_outcomes = 0;
  uint64_t nodes_lost = 0;  // runs ended early by unrecoverable disk corruption
  uint64_t real_ms = 0;
  std::vector<PropertyCount> properties = std::vector<PropertyCount>(kPropertyCount);
  std::vector<FaultTotals> faults = std::vector<FaultTotals>(kFaultKinds);
  std::vector<FaultPointTotals> fault_points = std::vector<FaultPointTotals>(fault_point_count());
  uint64_t crash_runs = 0;  // runs in which crashes were enabled
  uint64_t crashes = 0;     // total crashes in those runs
  // Indexed by crash point, a step in the code at which a crash can be injected: how often the step
  // was reached, and how often a crash was injected there.
  std::vector<uint64_t> crash_points_reached = std::vector<uint64_t>(kCrashPoints);
  std::vector<uint64_t> crash_point_hits = std::vector<uint64_t>(kCrashPoints);
  // Indexed by sim::DiskFault: how often the fault was injected, and how often a node encountered
  // it.
  std::vector<uint64_t> disk_faults_injected = std::vector<uint64_t>(kDiskFaults);
  std::vector<uint64_t> disk_faults_hit = std::vector<uint64_t>(kDiskFaults);
  std::array<uint64_t, kMarkCount> runs_with_mark{};
  NetworkStats network;
  OperatorStats operators;
  MessageCoverage messages;
  std::vector<SeedResult> seeds;
  std::vector<std::string> coverage_gaps;   // why the swarm as a whole is UNDER-TESTED
  std::vector<std::string> tolerated_gaps;  // gaps that a swarm of this size may have by chance
  std::vector<std::string> run_errors;      // why some requested runs did not complete
  bool interrupted = false;

  RunOutcome outcome() const;  // considers only the completed runs
  uint64_t low_activity_runs() const;
  bool is_complete() const { return run_errors.empty() && runs == requested_runs; }
};

// Describes an incomplete swarm: the number of completed runs, and the reasons.
std::string describe_incomplete(const SwarmResult& swarm);
int exit_code(const SwarmResult& swarm);
// Returns the coverage gaps of the swarm, followed by a summary of the under-tested runs that fail
// it. The result is empty if coverage was sufficient.
std::vector<std::string> under_tested_reasons(const SwarmResult& swarm);

// Adds a run, given the output of to_json(), abort_to_json() or timeout_to_json(). Returns
// InvalidArgument if the line is not a JSON object with a seed.
absl::Status add_run(std::string_view json_line, SwarmResult& swarm);
// Sorts the seeds and fills in the gaps of `swarm`; call it after adding all runs. Each fault must
// have occurred at its configured rate, and at most half of the runs may have low activity. From
// 100 runs on, each required property must have been exercised, each fault have taken effect,
// and no property have been excused in more than a third of its checks.
void check_coverage(const Scenario& scenario, SwarmResult& swarm);

}  // namespace vordb::sim::cli

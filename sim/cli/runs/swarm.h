// Runs a swarm: one simulation scenario with many seeds, in worker processes. If a worker aborts,
// for example on a failed assertion, only its current seed is affected. If fewer processes can be
// started than requested, the same seeds still run. A seed that cannot run is reported as an error,
// and does not count as a completed run.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "sim/cli/runs/seed_plan.h"
#include "sim/cli/runs/swarm_result.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::cli {

struct SwarmOptions {
  SeedPlan seeds;
  uint32_t jobs = 1;
  // A run that takes more CPU time is killed and counts as a failure.
  uint64_t timeout_seconds = 300;
  // After this time, no further run starts. The skipped seeds do not make the swarm incomplete.
  std::optional<uint64_t> budget_ms;
  bool show_progress = false;    // print progress to standard error
  SwarmResult previous_results;  // results of earlier runs, which are counted and not repeated
  // Optional. Draws the scenario of each seed, which then replaces that of the swarm.
  std::function<absl::StatusOr<Scenario>(uint64_t seed)> draw_scenario;
  // Optional. Receives each completed run as a line of JSON; see add_run().
  std::function<void(std::string_view line)> on_run;
};

// On SIGINT or SIGTERM, returns the results so far.
SwarmResult run_swarm(const Scenario& scenario, SwarmOptions options);

}  // namespace vordb::sim::cli

// The stage of the shrinker that searches smaller scenarios for the same failure.
#include <algorithm>
#include <string>

#include "sim/replay/shrink.h"
#include "sim/replay/shrink_edit.h"
#include "sim/replay/signature.h"

namespace vordb::sim {

namespace {

// Almost every failure reproduces with this many machines.
constexpr uint32_t kFewMachines = 3;
// The number of seeds to try with 1/`part` of the clients. A failure that is too rare to be found
// this way is left to the other stages.
constexpr struct {
  uint32_t part;
  uint64_t seeds;
} kSmallerScenarios[] = {{4, 5}, {1, 15}};
// After a success, more seeds are tried: they may fail sooner, and their runs are bounded by the
// length of the best one.
constexpr uint64_t kSeedsOnceFound = 150;
// The load phase is shortened by this factor.
constexpr uint64_t kDurationDivisor = 4;

std::string signature_of(const RunResult& result) {
  const Violation& violation = result.findings.violations()[0];
  return signature_of(violation.property, violation.text);
}

}  // namespace

// Tries the `seeds` seeds after the failing one, and more once one is accepted. Returns whether any
// was accepted.
bool Shrinker::try_seeds(const Scenario& scenario, uint64_t seeds, const Measure& measure) {
  const uint64_t seed = best_.recording.run.seed;
  bool found = false;
  for (uint64_t next = 1, last = seeds; next <= last;) {
    const size_t count = last - next + 1;
    const auto with_seed = [&](size_t i) { return Candidate{scenario, seed + next + i, nullptr}; };
    const size_t first = accept_first(count, with_seed, measure);
    if (first == count) break;
    found = true;
    next += first + 1;
    last = kSeedsOnceFound;
  }
  return found;
}

// The signature must match, because another seed may violate the property for a different reason.
bool Shrinker::try_smaller_scenarios(bool without_faults) {
  begin_stage("smaller scenarios");
  const Scenario original = best_.scenario;
  const std::string signature = signature_of(best_.result);
  const Measure events = [&](const Attempt& attempt) {
    return signature_of(attempt.result) == signature ? attempt.result.events : UINT64_MAX;
  };
  Overrides base_settings = {{"/faults/swarm", "false"}};
  if (without_faults) {
    for (const std::string& name : fault_settings_of(original))
      base_settings.emplace_back(name, "0");
  }
  for (uint32_t nodes = 1; nodes <= original.nodes.count; ++nodes) {
    if (nodes > kFewMachines && nodes < original.nodes.count) continue;
    for (const auto& [part, seeds] : kSmallerScenarios) {
      Overrides settings = base_settings;
      const auto set = [&settings](const char* name, uint64_t value) {
        settings.emplace_back(name, std::to_string(value));
      };
      set("/nodes/count", nodes);
      set("/nodes/spare", 0);
      set("/nodes/min_serving", std::min(nodes, original.nodes.min_serving));
      set("/clients/count", (original.workload.clients - 1) / part + 1);
      set("/clients/hot_keys", 1);
      set("/duration_ms", (original.duration_ms - 1) / kDurationDivisor + 1);
      const auto scenario = parse_scenario(original.text, settings);
      if (!scenario.ok()) continue;
      const bool found = try_seeds(*scenario, seeds, events);
      if (!options_.has_time()) return false;
      if (found) return true;
    }
  }
  return true;
}

}  // namespace vordb::sim

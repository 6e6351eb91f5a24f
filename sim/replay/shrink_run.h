// Runs one candidate of the shrinker, that is, a reduced variant of a failing run. The run reuses
// the candidate's random decisions where they apply, and is recorded.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sim/replay/recording.h"
#include "sim/scenario/scenario.h"
#include "sim/world/run_result.h"

namespace vordb::sim {

struct Candidate {
  Scenario scenario;
  uint64_t seed = 0;
  std::shared_ptr<Script> script;  // decisions to replay; null: generate all from the seed
};

// The result of running a candidate, with a recording that replays it exactly.
struct CandidateRun {
  Scenario scenario;
  Recording recording;
  RunResult result;
  const Script& script() const { return *recording.script; }
};

// The quantities that shrinking reduces.
struct ShrinkSize {
  uint64_t events = 0;
  uint64_t decisions = 0;    // random decisions made during the run
  uint64_t faults = 0;       // injected faults, including random link and disk errors
  uint64_t operations = 0;   // client calls in the load phase
  uint64_t redis_calls = 0;  // pipelines, which `operations` excludes
  uint32_t machines = 0;
  uint32_t clients = 0;
};
ShrinkSize measure_size(const CandidateRun& attempt);

// Runs until the first violation, the end of the run, or `max_events` events.
CandidateRun run_candidate(const Candidate& candidate, uint64_t max_events);

// A reference to one decision of a script.
struct DecisionRef {
  Stream stream;
  size_t index = 0;
  auto operator<=>(const DecisionRef&) const = default;
};

}  // namespace vordb::sim

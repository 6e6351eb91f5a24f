// Groups the failed runs of a swarm (a batch of simulation runs) by signature, a string that is the
// same for runs that failed in the same way. Formats each group with the expected and observed
// behavior, a summary of the events, and the command that replays it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/cli/runs/swarm_result.h"

namespace vordb::sim::cli {

struct Failure {
  std::string signature;
  std::string property;
  std::string expected;
  std::string observed;  // what happened in the run with the fewest events
  uint64_t count = 0;    // the number of runs with this signature
  uint64_t seed = 0;     // the seed of the run with the fewest events
  uint64_t events = 0;   // the number of events in that run; 0 if it aborted
  bool aborted = false;
  // Set by save_failure(); empty if not saved.
  std::string timeline;          // timeline summary
  std::string recording;         // path of the recording
  std::string shrunk_recording;  // path of the shrunk recording
};

// Returns the failures, most frequent first.
std::vector<Failure> group_failures(const SwarmResult& swarm);
Failure make_failure(const RunResult& result);

// `replay_command` reproduces the run. `runs` is the size of the swarm, or 0 for a single run.
std::string format_failure(const Failure& failure, uint64_t runs,
                           const std::string& replay_command);

}  // namespace vordb::sim::cli

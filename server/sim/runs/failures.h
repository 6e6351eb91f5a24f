// Groups the failed runs of a swarm (a batch of simulation runs) by failure signature and formats
// each group: the expected and observed behavior, the timeline, the replay command and the
// signature.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/sim/runs/swarm_result.h"

namespace vordb::server {

struct Failure {
  std::string signature;
  std::string property;
  std::string expected;
  std::string observed;  // in the shortest run
  uint64_t count = 0;
  uint64_t seed = 0;    // of the run with the fewest events
  uint64_t events = 0;  // of that run; 0 if it aborted
  bool aborted = false;
  // Set by save_failure(); empty if not saved.
  std::string timeline;          // timeline summary
  std::string recording;         // path of the recording
  std::string shrunk_recording;  // path of the shrunk recording
};

// Returns the failures, most frequent first.
std::vector<Failure> failures_of(const SwarmResult& swarm);
Failure failure_of(const sim::RunResult& result);

// `replay_command` reproduces the run. `runs` is the size of the swarm, or 0 for a single run.
std::string format_failure(const Failure& failure, uint64_t runs,
                           const std::string& replay_command);

}  // namespace vordb::server

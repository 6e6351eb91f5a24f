// Implements `vordb-sim replay` for flight recordings, which log the inputs of a real node. Each
// shard (event loop thread) of the node is replayed separately. Its inputs are called calls, and
// are numbered from 1.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace vordb::sim::cli {

struct FlightReplayJob {
  std::vector<std::string> directories;
  std::optional<uint16_t> shard;  // the shard to replay; nullopt: all shards
  uint64_t from_call = 0;         // the first call that the verbose output shows
  uint64_t until_call = UINT64_MAX;
  uint64_t break_at_call = 0;  // raises SIGTRAP before this call; 0: never
  bool verbose = false;
  bool json = false;
  bool in_process = false;  // use no subprocess, so that a debugger can catch a failure
};

// Prints the result for each shard. Returns the first exit code that applies: kExitViolation if a
// call failed or a disk read returned wrong data, kExitDiverged if the replay differs from the
// recording, kExitUsage if a recording is unreadable or corrupt, or kExitPass.
int replay_flight_recordings(const FlightReplayJob& job);

}  // namespace vordb::sim::cli

// `vordb-sim replay` for the flight recordings of real nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace vordb::server {

struct FlightReplayJob {
  std::vector<std::string> directories;
  std::optional<uint16_t> shard;  // nullopt: all
  uint64_t from_call = 0;         // the verbose output starts here
  uint64_t until_call = UINT64_MAX;
  uint64_t break_at_call = 0;  // raises SIGTRAP before this call; 0: never
  bool verbose = false;
  bool json = false;
  bool in_process = false;  // a failure ends the process, for a debugger
};

// Prints the result for each shard. Returns kExitViolation if a call failed or a read was wrong,
// else kExitDiverged, else kExitUsage if a recording is unreadable or damaged, else kExitPass.
int replay_flight_recordings(const FlightReplayJob& job);

}  // namespace vordb::server

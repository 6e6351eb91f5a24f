// Loads the flight recordings given to a vordb-sim command, and selects a timeline from them.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/sim/common/command_line.h"
#include "sim/flight/flight_timeline.h"

namespace vordb::server {

// A flight recording is a directory, and the recording of a simulation is a file.
bool is_flight_recording(const std::string& path);

struct FlightRecordings {
  std::vector<std::shared_ptr<const char>> mappings;  // of the files that `shards` refers to
  std::vector<sim::ShardRecording> shards;
};

// Returns InvalidArgument, with the directory in the message, if one has nothing to replay. Warns
// on standard error about recordings from another commit.
absl::StatusOr<FlightRecordings> load_flight_recordings(
    const std::vector<std::string>& directories);

// Runs `call` in a subprocess, for ShardReplayOptions::probe_last_call.
std::string probe_in_subprocess(const std::function<void()>& call);

struct FlightSelection {
  std::string from;
  std::string to;
  std::string key;

  bool empty() const { return from.empty() && to.empty() && key.empty(); }
};
void add_flight_selection(Subcommand& command, FlightSelection& selection);

// Prints damage and divergence to standard error. All errors are InvalidArgument.
absl::StatusOr<sim::Timeline> load_flight_timeline(const std::vector<std::string>& directories,
                                                   const FlightSelection& selection,
                                                   sim::FlightTimelineOptions options);

// Checks that the options suit the kind of recording. Returns an error message, or an empty string.
std::string check_recording_options(const std::vector<std::string>& recordings,
                                    const FlightSelection& selection, bool has_event_range);

}  // namespace vordb::server

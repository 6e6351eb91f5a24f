// Loads the flight recordings given to a vordb-sim command, and builds a timeline (a list of
// events) from them. A flight recording logs the inputs of each shard (event loop thread) of a real
// node.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/cli/common/command_line.h"
#include "sim/flight/flight_timeline.h"

namespace vordb::sim::cli {

// Returns whether `path` is a flight recording, which is a directory. The recording of a simulation
// is a file.
bool is_flight_recording(const std::string& path);

struct FlightRecordings {
  // Owns the memory-mapped files that `shards` points into.
  std::vector<std::shared_ptr<const char>> mappings;
  std::vector<ShardRecording> shards;
};

// Returns InvalidArgument, with the path in the message, if a directory has nothing to replay.
// Warns on standard error about recordings from another commit.
absl::StatusOr<FlightRecordings> load_flight_recordings(
    const std::vector<std::string>& directories);

// Runs `call` in a subprocess, and describes how it crashed or hung. Returns an empty string if it
// did neither. Used as ShardReplayOptions::probe_last_call.
std::string probe_in_subprocess(const std::function<void()>& call);

// The unparsed values of --from, --to and --key, which select the events to show.
struct FlightSelection {
  std::string from;
  std::string to;
  std::string key;

  bool empty() const { return from.empty() && to.empty() && key.empty(); }
};
void add_flight_selection(Subcommand& command, FlightSelection& selection);

// Replays the recordings and returns the selected events. Warns on standard error if a recording is
// corrupt or the replay diverges from it. All errors are InvalidArgument.
absl::StatusOr<Timeline> load_flight_timeline(const std::vector<std::string>& directories,
                                              const FlightSelection& selection,
                                              FlightTimelineOptions options);

// Checks that the options suit the kind of recording. Returns an error message, or an empty string.
std::string check_recording_options(const std::vector<std::string>& recordings,
                                    const FlightSelection& selection, bool has_event_range);

}  // namespace vordb::sim::cli

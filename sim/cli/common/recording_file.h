// Loads the recording of a simulation run from the file given to a vordb-sim command.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/explore/explorations.h"
#include "sim/replay/recording.h"
#include "sim/replay/timeline.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::cli {

struct RecordingFile {
  Recording recording;
  Scenario scenario;  // parsed from the recording
  // Set instead of `scenario` if the recording is a model checker counterexample.
  std::optional<explore::Exploration> exploration;

  Timeline timeline(const TimelineBounds& bounds) const;
};

// Returns InvalidArgument, with the file name in the message, for any failure.
absl::StatusOr<RecordingFile> load_recording(const std::string& file);
// Like load_recording(), but rejects a model checker counterexample. `command` is the name
// of the subcommand, for the error message.
absl::StatusOr<RecordingFile> load_simulation_recording(const std::string& file,
                                                        const std::string& command);

// Turns `scenario` into that of a served run with these inputs.
void make_served(Scenario& scenario, std::vector<ExternalInput> inputs);

}  // namespace vordb::sim::cli

#include "sim/cli/common/recording_file.h"

#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "server/common/read_bytes.h"
#include "sim/cli/common/flight_files.h"
#include "sim/cli/common/output.h"
#include "sim/explore/counterexample_replay.h"

namespace vordb::sim::cli {

namespace {
constexpr size_t kMaxRecordingBytes = size_t{1} << 30;
}

void make_served(Scenario& scenario, std::vector<ExternalInput> inputs) {
  scenario.inputs = std::move(inputs);
  // Their cost grows with the application's data.
  slow_assertions_enabled = false;
}

absl::StatusOr<RecordingFile> load_recording(const std::string& file) {
  const auto invalid = [&file](const auto&... parts) {
    return absl::InvalidArgumentError(absl::StrCat(file, ": ", parts...));
  };
  std::string bytes;
  const int failure = server::read_bytes(file, kMaxRecordingBytes, &bytes);
  if (failure == EISDIR) return invalid("is a directory, not a recording");
  if (failure == EFBIG)
    return invalid("exceeds the recording size limit of ", kMaxRecordingBytes, " bytes");
  if (failure != 0) return invalid("cannot be read: ", std::strerror(failure));
  absl::StatusOr<Recording> recording = read_recording(bytes);
  if (!recording.ok()) return invalid(recording.status().message());
  warn_about_version(file, recording->run.version);
  absl::StatusOr<std::optional<explore::Exploration>> exploration =
      explore::parse_exploration(*recording);
  if (!exploration.ok()) return invalid(exploration.status().message());
  if (*exploration) return RecordingFile{*std::move(recording), {}, *std::move(exploration)};
  absl::StatusOr<Scenario> scenario = sim::parse_scenario(recording->run.scenario);
  if (!scenario.ok())
    return invalid("the recorded scenario is no longer valid: ", scenario.status().message());
  if (recording->run.inputs) make_served(*scenario, *recording->run.inputs);
  return RecordingFile{*std::move(recording), *std::move(scenario), std::nullopt};
}

absl::StatusOr<RecordingFile> load_simulation_recording(const std::string& file,
                                                        const std::string& command) {
  if (is_flight_recording(file)) {
    return absl::InvalidArgumentError(absl::StrCat(
        file, " is a directory; replay, report and export support flight recordings, but ", command,
        " needs a simulation recording file"));
  }
  absl::StatusOr<RecordingFile> loaded = load_recording(file);
  if (loaded.ok() && loaded->scenario.inputs && command != "debug") {
    return absl::InvalidArgumentError(
        absl::StrCat(file, " is from `vordb-sim serve`; ", command,
                     " would change the replies that the application has reacted to; use replay, "
                     "debug, report or export"));
  }
  if (!loaded.ok() || !loaded->exploration) return loaded;
  return absl::InvalidArgumentError(absl::StrCat(
      file, " is a counterexample from `vordb-sim explore ", std::string(loaded->exploration->name),
      "`; replay, report and export support counterexamples, but ", command, " does not"));
}

Timeline RecordingFile::timeline(const TimelineBounds& bounds) const {
  return exploration ? build_timeline(recording, *exploration, bounds)
                     : build_timeline(recording, scenario, bounds);
}

}  // namespace vordb::sim::cli

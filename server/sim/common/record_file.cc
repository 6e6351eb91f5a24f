#include "server/sim/common/record_file.h"

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/common/read_bytes.h"
#include "sim/explore/retracing.h"

namespace vordb::server {

namespace {
constexpr size_t kRecordBytesMax = size_t{1} << 30;
}

absl::StatusOr<RecordFile> load_record(const std::string& file) {
  const auto wrong = [&file](const auto&... why) {
    return absl::InvalidArgumentError(absl::StrCat(file, ": ", why...));
  };
  std::string bytes;
  const int failure = read_bytes(file, kRecordBytesMax, &bytes);
  if (failure == EISDIR) return wrong("is a directory, not a recording");
  if (failure == EFBIG)
    return wrong("exceeds the recording size limit of ", kRecordBytesMax, " bytes");
  if (failure != 0) return wrong("cannot be read");
  absl::StatusOr<sim::Record> record = sim::read_record(bytes);
  if (!record.ok()) return wrong(record.status().message());
  absl::StatusOr<std::optional<sim::explore::Exploration>> exploration =
      sim::explore::exploration_of(*record);
  if (!exploration.ok()) return wrong(exploration.status().message());
  if (*exploration) return RecordFile{*std::move(record), {}, *std::move(exploration)};
  absl::StatusOr<sim::Scenario> scenario = sim::parse_scenario(record->run.scenario);
  if (!scenario.ok())
    return wrong("the recorded scenario is no longer valid: ", scenario.status().message());
  return RecordFile{*std::move(record), *std::move(scenario), std::nullopt};
}

absl::StatusOr<RecordFile> load_run(const std::string& file, const std::string& command) {
  absl::StatusOr<RecordFile> loaded = load_record(file);
  if (!loaded.ok() || !loaded->exploration) return loaded;
  return absl::InvalidArgumentError(absl::StrCat(
      file, ": is a counterexample from `vordb-sim explore ",
      std::string(loaded->exploration->name),
      "`; replay, report and export support counterexamples, but ", command, " does not"));
}

sim::Story RecordFile::story(const sim::StoryBounds& bounds) const {
  return exploration ? tell_story(record, *exploration, bounds)
                     : tell_story(record, scenario, bounds);
}

}  // namespace vordb::server

#include "sim/cli/common/flight_files.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <map>
#include <set>
#include <span>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/process.h"
#include "sim/replay/utc_time.h"

namespace vordb::sim::cli {

namespace {

namespace fs = std::filesystem;

// CPU time after which a call counts as an endless loop. Real calls take milliseconds.
constexpr time_t kMaxCallSeconds = 10;

// Returns NotFound if the file does not exist.
absl::StatusOr<std::string_view> map_file(const fs::path& path, FlightRecordings& owner) {
  const auto failure = [&](int error) {
    return absl::Status(
        error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kInvalidArgument,
        absl::StrCat(path.string(), ": cannot be read: ", std::strerror(error)));
  };
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return failure(errno);
  struct stat status{};
  const size_t size = fstat(fd, &status) == 0 ? size_t(status.st_size) : 0;
  void* const address = size == 0 ? nullptr : mmap(nullptr, size, PROT_READ, MAP_SHARED, fd, 0);
  const int error = errno;
  close(fd);
  if (address == MAP_FAILED) return failure(error);
  if (size == 0) return std::string_view();
  owner.mappings.emplace_back(static_cast<const char*>(address),
                              [address, size](const char*) { munmap(address, size); });
  return std::string_view(owner.mappings.back().get(), size);
}

// Returns the numbers of the segments of each shard. If `directory` is a recorder_dir with a single
// recording, it is replaced by the directory of that recording.
absl::StatusOr<std::map<uint16_t, std::set<uint64_t>>> list_segments(std::string& directory) {
  std::map<uint16_t, std::set<uint64_t>> segments;
  std::set<std::string> subdirectories;
  std::error_code error;
  for (fs::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    unsigned short shard = 0;
    unsigned long long segment = 0;
    // The name is compared with its reconstruction.
    // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion)
    std::sscanf(name.c_str(), "shard-%hu.%llu", &shard, &segment);
    for (const std::string_view suffix : {recorder::kInputsSuffix, recorder::kCheckpointSuffix}) {
      if (name == recorder::segment_name(shard, segment) + std::string(suffix))
        segments[shard].insert(segment);
    }
    if (name == "current" || name.starts_with("crash-") || name.starts_with("kept-"))
      subdirectories.insert(name);
  }
  if (!segments.empty()) return segments;
  if (!error && subdirectories.size() == 1) {
    directory = fs::path(directory) / *subdirectories.begin();
    return list_segments(directory);
  }
  return absl::InvalidArgumentError(
      absl::StrCat(directory, ": ",
                   error ? "cannot be read: " + error.message()
                   : subdirectories.empty()
                       ? "is a directory without a flight recording; specify a subdirectory "
                         "of a node's recorder_dir"
                       : "holds several recordings; specify one of its subdirectories: " +
                             absl::StrJoin(subdirectories, ", ")));
}

absl::Status load_segment(const std::string& name, ShardRecording& shard, FlightRecordings& owner) {
  const auto map = [&](std::string_view suffix) {
    return map_file(fs::path(shard.directory) / (name + std::string(suffix)), owner);
  };
  const absl::StatusOr<std::string_view> inputs = map(recorder::kInputsSuffix);
  const absl::StatusOr<std::string_view> checkpoint = map(recorder::kCheckpointSuffix);
  for (const absl::Status& status : {inputs.status(), checkpoint.status()}) {
    if (absl::IsInvalidArgument(status)) return status;
  }
  absl::StatusOr<RecordedSegment> segment = parse_segment(
      {name, inputs.value_or(""), checkpoint.ok() ? std::optional(*checkpoint) : std::nullopt});
  if (absl::IsFailedPrecondition(segment.status()))
    return absl::InvalidArgumentError(
        absl::StrCat(shard.directory, " ", segment.status().message()));
  if (segment.ok()) {
    shard.segments.push_back(*std::move(segment));
  } else {
    shard.corruption.emplace_back(segment.status().message());
  }
  return absl::OkStatus();
}

// Checks that the shards of one directory are from one process, and reports those that are missing.
absl::Status check_shards(std::span<ShardRecording> shards) {
  const recorder::SegmentHeader& first = shards[0].header();
  std::set<uint16_t> present;
  for (const ShardRecording& shard : shards) {
    present.insert(shard.header().shard);
    for (const RecordedSegment& segment : shard.segments) {
      if (segment.header.process == first.process && segment.header.node_id == first.node_id)
        continue;
      return absl::InvalidArgumentError(absl::StrCat(
          shard.directory, ": ", shards[0].segments[0].files.name, " and ", segment.files.name,
          " are from different processes; copy each recording into a separate directory"));
    }
  }
  // A process that ends before its first call may not have created all files.
  if (shards[0].end().calls == 0) return absl::OkStatus();
  for (uint16_t shard = 0; shard < first.shards; ++shard) {
    if (!present.contains(shard))
      shards[0].corruption.push_back(absl::StrCat("the recording of shard ", shard, " is missing"));
  }
  return absl::OkStatus();
}

absl::Status load_directory(std::string directory, FlightRecordings& recordings) {
  const auto segments = list_segments(directory);
  if (!segments.ok()) return segments.status();
  const size_t first = recordings.shards.size();
  std::vector<std::string> lost_shards;
  for (const auto& [index, numbers] : *segments) {
    ShardRecording shard{directory};
    for (const uint64_t number : numbers) {
      absl::Status status = load_segment(recorder::segment_name(index, number), shard, recordings);
      if (!status.ok()) return status;
    }
    if (shard.segments.empty()) {
      lost_shards.insert(lost_shards.end(), shard.corruption.begin(), shard.corruption.end());
    } else {
      recordings.shards.push_back(std::move(shard));
    }
  }
  if (recordings.shards.size() == first)
    return absl::InvalidArgumentError(
        absl::StrCat(directory, ": ", absl::StrJoin(lost_shards, "; ")));
  ShardRecording& shard = recordings.shards[first];
  shard.corruption.insert(shard.corruption.end(), lost_shards.begin(), lost_shards.end());
  warn_about_version(directory, shard.header().version);
  return check_shards(std::span(recordings.shards).subspan(first));
}

absl::Status parse_time(const char* option, const std::string& text, std::optional<uint64_t>& ms) {
  if (text.empty() || (ms = parse_utc(text))) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(option, " expects a time such as 2026-12-26T10:15:00.250Z, not ", text));
}

}  // namespace

bool is_flight_recording(const std::string& path) {
  std::error_code error;
  return fs::is_directory(path, error);
}

absl::StatusOr<FlightRecordings> load_flight_recordings(
    const std::vector<std::string>& directories) {
  FlightRecordings recordings;
  std::set<std::string> seen;
  for (const std::string& directory : directories) {
    if (!seen.insert(directory).second) continue;
    if (absl::Status status = load_directory(directory, recordings); !status.ok()) return status;
  }
  return recordings;
}

std::string probe_in_subprocess(const std::function<void()>& call) {
  const pid_t process = fork_child();
  if (process < 0) return "";
  if (process == 0) {
    const itimerval limit{{}, {kMaxCallSeconds, 0}};
    setitimer(ITIMER_PROF, &limit, nullptr);
    call();
    exit_child(0);
  }
  const int status = wait_for(process);
  if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF)
    return absl::StrCat("it did not return within ", kMaxCallSeconds, " s of CPU time");
  return status != 0 && classify_exit(status).crashed ? classify_exit(status).text : "";
}

void add_flight_selection(Subcommand& command, FlightSelection& selection) {
  command.option("--from", selection.from,
                 "Flight recordings: start at this time, such as 2026-12-26T10:15:00.250Z");
  command.option("--to", selection.to,
                 "Flight recordings: end at this time (default: when the first recording ends)");
  command.option("--key", selection.key,
                 "Flight recordings: show only the events that concern this key");
}

absl::StatusOr<Timeline> load_flight_timeline(const std::vector<std::string>& directories,
                                              const FlightSelection& selection,
                                              FlightTimelineOptions options) {
  absl::Status status = parse_time("--from", selection.from, options.from_ms);
  status.Update(parse_time("--to", selection.to, options.to_ms));
  if (!status.ok()) return status;
  if (!selection.key.empty()) options.key = selection.key;
  options.replay.probe_last_call = probe_in_subprocess;
  const absl::StatusOr<FlightRecordings> recordings = load_flight_recordings(directories);
  if (!recordings.ok()) return recordings.status();
  absl::StatusOr<Timeline> timeline = build_flight_timeline(recordings->shards, options);
  if (timeline.ok() && !timeline->divergence.empty())
    std::cerr << "vordb-sim: " << timeline->divergence << "\n";
  return timeline;
}

std::string check_recording_options(const std::vector<std::string>& recordings,
                                    const FlightSelection& selection, bool has_event_range) {
  for (const std::string& path : recordings) {
    if (is_flight_recording(path)) continue;
    if (recordings.size() > 1)
      return path + " is not a directory; only flight recordings can be combined";
    return selection.empty()
               ? ""
               : "--from, --to and --key need a flight recording (a directory), not " + path;
  }
  return has_event_range ? "select the events of a flight recording with --from, --to or --key, "
                           "not with --from-event or --until"
                         : "";
}

}  // namespace vordb::sim::cli

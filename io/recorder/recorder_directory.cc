#include "io/recorder/recorder_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <spdlog/spdlog.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <set>
#include <vector>

#include "absl/strings/numbers.h"
#include "core/recorder/recording_format.h"
#include "io/rocks/data_dir.h"

namespace vordb::io {
namespace {

namespace fs = std::filesystem;

constexpr const char* kCrashPrefix = "crash-";
constexpr const char* kKeptPrefix = "kept-";

absl::Status path_error(const char* action, const fs::path& path, const std::error_code& error) {
  return absl::UnavailableError(
      fmt::format("cannot {} {}: {}", action, path.string(), error.message()));
}

std::vector<std::string> file_names(const fs::path& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error))
    names.push_back(entry->path().filename());
  return names;
}

// Returns each N for which the directory has an entry named <prefix>N.
std::set<uint64_t> entry_numbers(const fs::path& directory, const std::string& prefix) {
  std::set<uint64_t> numbers;
  for (const std::string& name : file_names(directory)) {
    uint64_t number = 0;
    if (name.starts_with(prefix) && absl::SimpleAtoi(name.substr(prefix.size()), &number))
      numbers.insert(number);
  }
  return numbers;
}

fs::path next_entry(const fs::path& directory, const std::string& prefix) {
  const std::set<uint64_t> numbers = entry_numbers(directory, prefix);
  return directory / (prefix + std::to_string(numbers.empty() ? 1 : *numbers.rbegin() + 1));
}

void create_marker(const fs::path& path) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd >= 0) close(fd);
}

bool is_crash_recording(const fs::path& directory) {
  const std::vector<std::string> names = file_names(directory);
  return !std::ranges::contains(names, recorder::kShutdownMarker) &&
         std::any_of(names.begin(), names.end(), [](const std::string& name) {
           return name.ends_with(recorder::kCheckpointSuffix);
         });
}

absl::Status replace_current(const fs::path& path, spdlog::logger& log) {
  const fs::path current = path / "current";
  std::error_code error;
  if (is_crash_recording(current)) {
    const fs::path crash = next_entry(path, kCrashPrefix);
    fs::rename(current, crash, error);
    if (error) return path_error("rename", current, error);
    log.warn(fmt::format(
        "flight recorder: the previous process did not shut down cleanly; its recording is in {}",
        crash.string()));
    const std::set<uint64_t> crashes = entry_numbers(path, kCrashPrefix);
    for (const uint64_t number : crashes) {
      if (number != *crashes.begin() && number != *crashes.rbegin())
        std::ignore =
            RecorderDirectory::remove_recording(path / (kCrashPrefix + std::to_string(number)));
    }
  } else if (error = RecorderDirectory::remove_recording(current); error) {
    return path_error("remove", current, error);
  }
  error = create_private_directories(current);
  return error ? path_error("create", current, error) : absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<RecorderDirectory>> RecorderDirectory::open(const std::string& path,
                                                                           spdlog::logger& log) {
  std::error_code error;
  const fs::path absolute = fs::absolute(path, error);
  if (error || (error = create_private_directories(absolute)))
    return path_error("create", path, error);
  const int fd = ::open(absolute.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return path_error("open", absolute, {errno, std::generic_category()});
  absl::Status status =
      flock(fd, LOCK_EX | LOCK_NB) == 0
          ? replace_current(absolute, log)
          : absl::UnavailableError(absolute.string() + " is in use by another node");
  if (status.ok()) return std::unique_ptr<RecorderDirectory>(new RecorderDirectory(absolute, fd));
  close(fd);
  return status;
}

// Deletes only the recorder's own files, in case `recorder_dir` is set to a directory in use.
std::error_code RecorderDirectory::remove_recording(const fs::path& directory) {
  std::error_code error;
  for (const std::string& name : file_names(directory)) {
    if (name.starts_with(recorder::kFilePrefix)) fs::remove(directory / name, error);
  }
  fs::remove(directory / recorder::kShutdownMarker, error);
  fs::remove(directory / recorder::kKeptMarker, error);
  fs::remove(directory, error);
  return error;
}

RecorderDirectory::~RecorderDirectory() {
  create_marker(current() / recorder::kShutdownMarker);
  close(lock_fd_);
}

absl::StatusOr<std::string> RecorderDirectory::create_kept_directory() const {
  const fs::path kept = next_entry(path_, kKeptPrefix);
  if (mkdir(kept.c_str(), 0700) != 0)
    return path_error("create", kept, {errno, std::generic_category()});
  create_marker(kept / recorder::kKeptMarker);
  return kept.string();
}

}  // namespace vordb::io

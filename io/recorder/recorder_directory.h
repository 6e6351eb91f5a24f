// The directory that holds a node's flight recordings, which are logs of its recent inputs for
// replay. Its path is the setting `recorder_dir`, and each subdirectory holds one recording:
//
//   current   The recording of the running process.
//   crash-N   The recording of a process that crashed or was killed. The oldest and the newest are
//             retained, so that a crash loop cannot erase the first crash.
//   kept-N    A recording that an operator has saved. The node never deletes it.
//
// One object is shared by the FlightRecorders of all shards. All methods are thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "io/net/steady_time.h"

namespace spdlog {
class logger;  // NOLINT(readability-identifier-naming)
}

namespace vordb::io {

class RecorderDirectory {
 public:
  // Creates and locks the directory, renames the recording of a crashed process to crash-N, and
  // creates an empty `current`. The error names the path that failed.
  static absl::StatusOr<std::unique_ptr<RecorderDirectory>> open(const std::string& path,
                                                                 spdlog::logger& log);
  // Marks `current` as the recording of a process that shut down cleanly.
  ~RecorderDirectory();
  RecorderDirectory(const RecorderDirectory&) = delete;
  RecorderDirectory& operator=(const RecorderDirectory&) = delete;

  std::filesystem::path current() const { return path_ / "current"; }
  // The time at which the directory was opened, which identifies the process.
  uint64_t opened_us() const { return opened_us_; }
  // Creates the next kept-N, and returns its absolute path.
  absl::StatusOr<std::string> create_kept_directory() const;
  // Deletes the recorder's files in `directory`, and then the directory if it is empty.
  static std::error_code remove_recording(const std::filesystem::path& directory);

  std::atomic<uint64_t> stopped_shards{0};  // shards whose recorder has stopped after an error
  std::atomic<uint64_t> errors{0};          // recorder errors of all shards since startup

 private:
  RecorderDirectory(std::filesystem::path path, int lock_fd)
      : path_(std::move(path)), lock_fd_(lock_fd) {}

  const std::filesystem::path path_;
  const int lock_fd_;
  const uint64_t opened_us_ = steady_us();
};

}  // namespace vordb::io

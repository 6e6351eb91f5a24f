// The directory that holds a node's flight recordings (`recorder_dir`), one per subdirectory:
//
//   current   of the running process
//   crash-N   of a process that did not shut down. Only the oldest and the newest are retained, so
//             that a crash loop cannot erase the first crash.
//   kept-N    set aside by an operator; never deleted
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
class logger;
}

namespace vordb::io {

class RecorderDirectory {
 public:
  // Creates and locks the directory, sets aside the recording of a crashed process, and creates an
  // empty `current`. The error names the path that failed.
  static absl::StatusOr<std::unique_ptr<RecorderDirectory>> open(const std::string& path,
                                                                 spdlog::logger& log);
  // Marks `current` as the recording of a process that shut down.
  ~RecorderDirectory();
  RecorderDirectory(const RecorderDirectory&) = delete;
  RecorderDirectory& operator=(const RecorderDirectory&) = delete;

  std::filesystem::path current() const { return path_ / "current"; }
  // The time at which the directory was opened, which identifies the process.
  uint64_t opened_us() const { return opened_us_; }
  // Creates the next kept-N, and returns its absolute path.
  absl::StatusOr<std::string> create_kept_directory() const;
  static std::error_code remove_recording(const std::filesystem::path& directory);

  std::atomic<uint64_t> stopped_shards{0};  // that do not record because of an error
  std::atomic<uint64_t> errors{0};

 private:
  RecorderDirectory(std::filesystem::path path, int lock_fd)
      : path_(std::move(path)), lock_fd_(lock_fd) {}

  const std::filesystem::path path_;
  const int lock_fd_;
  const uint64_t opened_us_ = steady_us();
};

}  // namespace vordb::io

// Prints the progress of a command to standard error. On a terminal it rewrites one line; otherwise
// it prints the number of completed runs every five seconds.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace vordb::server {

struct ProgressStats {
  uint64_t runs = 0;
  uint64_t requested = 0;
  uint64_t failed = 0;
  uint64_t new_runs = 0;  // runs completed during `elapsed_ms`, excluding resumed ones
  uint64_t ms = 0;
};
// Formats a bar such as "[#####...............] 25 of 100 runs, 1 failed, 12 s left".
std::string progress_bar(const ProgressStats& stats);

class Progress {
 public:
  explicit Progress(bool enabled);
  // Clears the progress line.
  ~Progress() { clear(); }
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void show(const ProgressStats& stats);
  // Shows a status text, on a terminal only.
  void show(const std::string& text);
  void clear();

 private:
  bool enabled_;
  bool terminal_;
  bool shown_ = false;
  uint64_t next_ms_ = 0;
};

}  // namespace vordb::server

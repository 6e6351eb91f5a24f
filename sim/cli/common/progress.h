// Prints the progress of a command to standard error. On a terminal it rewrites one line; otherwise
// it prints a line every five seconds.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace vordb::sim::cli {

struct ProgressStats {
  uint64_t runs = 0;
  uint64_t requested_runs = 0;
  uint64_t failed_runs = 0;
  uint64_t new_runs = 0;  // runs completed during `elapsed_ms`, excluding resumed ones
  uint64_t elapsed_ms = 0;
  std::optional<uint64_t> budget_ms = {};  // no run starts after this time
};

class ProgressPrinter {
 public:
  explicit ProgressPrinter(bool enabled);
  // Clears the progress line.
  ~ProgressPrinter() { clear(); }
  ProgressPrinter(const ProgressPrinter&) = delete;
  ProgressPrinter& operator=(const ProgressPrinter&) = delete;

  void show(const ProgressStats& stats);
  // Shows a status message, on a terminal only.
  void show(const std::string& text);
  void clear();

 private:
  bool enabled_;
  bool is_terminal_;
  bool has_line_ = false;
  uint64_t next_ms_ = 0;
};

}  // namespace vordb::sim::cli

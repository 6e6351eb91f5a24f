// Reports the progress of dump and load on stderr: in place on a terminal, and otherwise as one
// line every ten seconds.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "server/cli/cli.h"

namespace vordb::server {

class TransferProgress {
 public:
  TransferProgress(Cli& cli, bool is_quiet) : cli_(cli), is_quiet_(is_quiet) {}
  ~TransferProgress() { clear_line(); }
  TransferProgress(const TransferProgress&) = delete;
  TransferProgress& operator=(const TransferProgress&) = delete;

  // Starts a new estimate of the remaining time, for work of which `fraction` is already done.
  void restart_estimate(double fraction);
  // Records `items` more values, counters or set elements. `fraction` is the completed part of the
  // work, from 0 to 1; it is 0 if unknown.
  void advance(const std::string& bucket, uint64_t items, double fraction);
  // Prints a line. Warnings are printed even in quiet mode.
  void inform(const std::string& text);
  void warn(const std::string& text);
  double elapsed_seconds() const;

 private:
  using Clock = std::chrono::steady_clock;

  void clear_line();

  Cli& cli_;
  bool is_quiet_;
  bool has_open_line_ = false;
  uint64_t items_ = 0;
  Clock::time_point start_ = Clock::now();
  Clock::time_point last_report_ = start_;
  Clock::time_point estimate_start_ = start_;
  double estimate_start_fraction_ = 0;
};

}  // namespace vordb::server

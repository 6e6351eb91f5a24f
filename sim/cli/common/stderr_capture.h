// Captures the standard error of a child process in memory, so that the parent can find out why the
// child aborted.
#pragma once

#include <string>

namespace vordb::sim::cli {

class StderrCapture {
 public:
  StderrCapture() = default;  // captures nothing
  // If no file descriptor is available, ok() is false and nothing is captured.
  static StderrCapture create();
  ~StderrCapture();
  StderrCapture(StderrCapture&& other) noexcept;
  StderrCapture& operator=(StderrCapture&& other) noexcept;
  bool ok() const { return fd_ >= 0; }

  // Redirects standard error to this buffer. Call it in the child. Returns false on failure.
  bool redirect_stderr() const;

  // Returns the last 64 KiB of the captured output. Call it in the parent.
  std::string text() const;

 private:
  int fd_ = -1;
};

}  // namespace vordb::sim::cli

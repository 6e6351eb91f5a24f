#include "sim/cli/common/stderr_capture.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

namespace vordb::sim::cli {

namespace {
constexpr off_t kMaxBytes = 1 << 16;
}

StderrCapture StderrCapture::create() {
  StderrCapture errors;
  errors.fd_ = memfd_create("stderr", MFD_CLOEXEC);
  return errors;
}

StderrCapture::~StderrCapture() {
  if (fd_ >= 0) close(fd_);
}

StderrCapture::StderrCapture(StderrCapture&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

StderrCapture& StderrCapture::operator=(StderrCapture&& other) noexcept {
  std::swap(fd_, other.fd_);
  return *this;
}

bool StderrCapture::redirect_stderr() const { return dup2(fd_, STDERR_FILENO) >= 0; }

std::string StderrCapture::text() const {
  struct stat found;
  if (fd_ < 0 || fstat(fd_, &found) != 0) return "";
  std::string text(size_t(std::min(found.st_size, kMaxBytes)), '\0');
  const ssize_t got = pread(fd_, text.data(), text.size(), found.st_size - off_t(text.size()));
  text.resize(size_t(std::max<ssize_t>(got, 0)));
  return text;
}

}  // namespace vordb::sim::cli

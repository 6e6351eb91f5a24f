#include "io/rocks/data_dir.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

namespace vordb::io {
namespace {

// Returns the process ID recorded in a lock file, or "unknown".
std::string read_lock_holder(int fd) {
  char text[32] = {};
  const ssize_t length = pread(fd, text, sizeof text - 1, 0);
  std::string holder(text, size_t(length > 0 ? length : 0));
  while (!holder.empty() && holder.back() == '\n') holder.pop_back();
  return holder.empty() ? "unknown" : holder;
}

}  // namespace

std::error_code create_private_directories(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::path current;
  for (const std::filesystem::path& part : std::filesystem::absolute(path, error)) {
    current /= part;
    if (std::error_code ignored; std::filesystem::is_directory(current, ignored)) continue;
    if (mkdir(current.c_str(), 0700) != 0 && errno != EEXIST)
      return {errno, std::generic_category()};
    // A parent without read permission cannot be synced, and some file systems return EINVAL.
    const int parent = ::open(current.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (parent < 0) continue;
    if (fsync(parent) != 0 && errno != EINVAL) error.assign(errno, std::generic_category());
    close(parent);
  }
  if (error || std::filesystem::is_directory(path, error)) return error;
  return std::make_error_code(std::errc::not_a_directory);
}

absl::StatusOr<DataDir> DataDir::open(const std::string& path) {
  if (const std::error_code error = create_private_directories(path))
    return absl::PermissionDeniedError("cannot create data_dir " + path + ": " + error.message());
  const std::string lock = path + "/vordb.lock";
  const int fd = ::open(lock.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (fd < 0)
    return absl::PermissionDeniedError("cannot open " + lock + ": " + std::strerror(errno));
  DataDir dir(path, fd);
  // Any user who can read the file can lock it and keep the node from starting.
  fchmod(fd, 0600);
  if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK)
      return absl::InternalError("cannot lock " + lock + ": " + std::strerror(errno));
    return absl::FailedPreconditionError(
        "data_dir " + path + " is in use by another vordb (process " + read_lock_holder(fd) +
        "); stop it first, or use a different data_dir");
  }
  // The process ID is only used in the message above, so a failure to write it (on a full disk, for
  // example) does not prevent startup.
  const std::string pid = std::to_string(getpid()) + "\n";
  if (ftruncate(fd, 0) != 0 || pwrite(fd, pid.data(), pid.size(), 0) < 0) return dir;
  return dir;
}

DataDir::DataDir(DataDir&& other) noexcept
    : path_(std::move(other.path_)), lock_fd_(std::exchange(other.lock_fd_, -1)) {}

DataDir& DataDir::operator=(DataDir&& other) noexcept {
  std::swap(path_, other.path_);
  std::swap(lock_fd_, other.lock_fd_);
  return *this;
}

DataDir::~DataDir() {
  if (lock_fd_ >= 0) close(lock_fd_);
}

absl::StatusOr<bool> DataDir::delete_store() {
  std::error_code error;
  const bool existed = std::filesystem::remove_all(store_path(), error) > 0;
  if (error) return absl::InternalError("cannot delete " + store_path() + ": " + error.message());
  return existed;
}

}  // namespace vordb::io

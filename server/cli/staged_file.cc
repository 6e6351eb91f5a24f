#include "server/cli/staged_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "server/cli/cli.h"
#include "server/cli/command_error.h"

namespace vordb::server {

StagedFile::StagedFile(std::string path)
    : path_(std::move(path)),
      fd_(::open(partial_path(path_).c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)) {
  if (fd_ < 0) fail("create");
  if (::flock(fd_, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    ::close(fd_);
    fail_usage("another process is writing " + partial_path(path_),
               "Wait for it to finish, or use another file name.");
  }
}

StagedFile::~StagedFile() { ::close(fd_); }

void StagedFile::fail(const char* action) const {
  const std::string reason = std::generic_category().message(errno);
  throw CommandError(kCliDumpError, "IO_ERROR",
                     fmt::format("cannot {} {}: {}", action, partial_path(path_), reason),
                     "Check the directory's permissions and free space, or use another path.");
}

std::ostream& StagedFile::write_from(uint64_t bytes) {
  if (::ftruncate(fd_, off_t(bytes)) != 0) fail("truncate");
  stream_.open(partial_path(path_), std::ios::binary | std::ios::app);
  if (!stream_) fail("open");
  return stream_;
}

void StagedFile::commit() {
  stream_.close();
  if (!stream_ || ::fsync(fd_) != 0) fail("write");
  if (::rename(partial_path(path_).c_str(), path_.c_str()) != 0) fail("rename");
  const int directory =
      ::open(std::filesystem::absolute(path_).parent_path().c_str(), O_RDONLY | O_CLOEXEC);
  if (directory < 0) return;  // a directory can be writable without being readable
  const bool is_synced = ::fsync(directory) == 0 || errno == EINVAL;
  ::close(directory);
  if (!is_synced) fail("sync the directory of");
}

}  // namespace vordb::server

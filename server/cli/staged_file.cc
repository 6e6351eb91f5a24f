#include "server/cli/staged_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "core/tool/command_error.h"
#include "server/cli/cli.h"

namespace vordb::server {

StagedFile::StagedFile(std::string path, bool resume) : path_(std::move(path)) {
  const std::string partial = partial_path(path_);
  struct stat file = {};
  try {
    if (resume || ::lstat(partial.c_str(), &file) == 0) open_and_lock(resume ? O_WRONLY : O_RDONLY);
    if (!resume) {
      if (fd_ >= 0 && ::unlink(partial.c_str()) != 0) fail("replace");
      open_and_lock(O_WRONLY | O_CREAT | O_EXCL);
      return;
    }
    if (::fstat(fd_, &file) != 0) fail("open");
    if (!S_ISREG(file.st_mode) || file.st_uid != ::geteuid() || file.st_nlink != 1)
      fail_usage(partial + " is not a regular file that belongs only to this user",
                 "Resume as its owner, or start again without --resume.");
    if ((file.st_mode & 077) != 0 && ::fchmod(fd_, 0600) != 0) fail("change the mode of");
  } catch (const CommandError&) {
    ::close(fd_);
    throw;
  }
}

void StagedFile::open_and_lock(int flags) {
  const int fd = ::open(partial_path(path_).c_str(),
                        flags | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
  if (fd < 0) fail((flags & O_CREAT) != 0 ? "create" : "open");
  if (fd_ >= 0) ::close(fd_);
  fd_ = fd;
  if (::flock(fd_, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    fail_usage("another process is writing " + partial_path(path_),
               "Wait for it to finish, or use another file name.");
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
  return stream_;
}

std::streamsize StagedFile::xsputn(const char* bytes, std::streamsize count) {
  std::streamsize done = 0;
  while (done < count) {
    const ssize_t written = ::write(fd_, bytes + done, size_t(count - done));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) break;
    done += written;
  }
  return done;
}

StagedFile::int_type StagedFile::overflow(int_type byte) {
  const char c = traits_type::to_char_type(byte);
  return xsputn(&c, 1) == 1 ? byte : traits_type::eof();
}

void StagedFile::sync_file() {
  if (!stream_ || ::fsync(fd_) != 0) fail("write");
  struct stat written = {}, named = {};
  if (::fstat(fd_, &written) != 0 || ::lstat(partial_path(path_).c_str(), &named) != 0)
    fail("find");
  if (written.st_ino != named.st_ino)
    throw CommandError(kCliDumpError, "IO_ERROR",
                       "another process has replaced " + partial_path(path_),
                       "Use another file name.");
}

void StagedFile::commit() {
  sync_file();
  if (::rename(partial_path(path_).c_str(), path_.c_str()) != 0) fail("rename");
  const int directory =
      ::open(std::filesystem::absolute(path_).parent_path().c_str(), O_RDONLY | O_CLOEXEC);
  if (directory < 0) return;  // a directory can be writable without being readable
  const bool is_synced = ::fsync(directory) == 0 || errno == EINVAL;
  ::close(directory);
  if (!is_synced) fail("sync the directory of");
}

}  // namespace vordb::server

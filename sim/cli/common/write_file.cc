#include "sim/cli/common/write_file.h"

#include <cstdio>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace vordb::sim::cli {

std::string write_file_atomically(const std::string& path, const std::string& bytes, mode_t mode) {
  struct stat found;
  // These links lead to a regular file if the output is redirected, but must not be replaced.
  const bool is_descriptor = path == "/dev/stdout" || path.starts_with("/dev/fd/");
  const bool is_file =
      !is_descriptor && (stat(path.c_str(), &found) != 0 || S_ISREG(found.st_mode));
  const std::string target = is_file ? path + ".partial" : path;
  // An existing file would keep its owner, its mode and its readers.
  if (is_file) unlink(target.c_str());
  const int fd =
      open(target.c_str(), O_WRONLY | O_CLOEXEC | (is_file ? O_CREAT | O_EXCL : 0), mode);
  std::FILE* const out = fd < 0 ? nullptr : fdopen(fd, "w");
  if (out == nullptr) return path + ": cannot be written";
  const bool is_written = std::fwrite(bytes.data(), 1, bytes.size(), out) == bytes.size();
  if (std::fclose(out) == 0 && is_written &&
      (!is_file || std::rename(target.c_str(), path.c_str()) == 0))
    return "";
  if (is_file) unlink(target.c_str());
  return path + ": could not be written completely";
}

}  // namespace vordb::sim::cli

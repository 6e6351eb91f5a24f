#include "server/common/read_bytes.h"

#include <cerrno>
#include <cstdio>

namespace vordb::server {

int read_bytes(const std::string& file, size_t max, std::string* bytes) {
  std::FILE* const in = std::fopen(file.c_str(), "re");
  if (!in) return errno;
  char buffer[4096];
  int error = 0;
  while (!std::feof(in) && error == 0) {
    errno = 0;
    bytes->append(buffer, std::fread(buffer, 1, sizeof buffer, in));
    if (std::ferror(in)) error = errno;
    if (bytes->size() > max) error = EFBIG;
  }
  std::fclose(in);
  return error;
}

}  // namespace vordb::server

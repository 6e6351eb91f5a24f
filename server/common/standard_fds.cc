#include "server/common/standard_fds.h"

#include <fcntl.h>
#include <unistd.h>

namespace vordb::server {

void reserve_standard_fds() {
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) {
    if (fcntl(fd, F_GETFD) != -1) continue;
    // open() returns the lowest free descriptor, and all below `fd` are open.
    const int opened = open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    if (opened != -1 && opened != fd) close(opened);
  }
}

}  // namespace vordb::server

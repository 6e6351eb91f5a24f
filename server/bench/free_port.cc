#include "server/bench/free_port.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace vordb::server {
namespace {

bool can_bind(uint16_t port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_ANY)}};
  const bool is_bound = bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  close(fd);
  return is_bound;
}

// The lock is an abstract socket, which the kernel releases however the process ends.
bool try_lock_port(uint16_t port) {
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_un address{AF_UNIX, {}};
  const char* const end = fmt::format_to(address.sun_path + 1, "vordb-test-port-{}", port);
  const auto length = socklen_t(end - reinterpret_cast<const char*>(&address));
  if (bind(fd, reinterpret_cast<const sockaddr*>(&address), length) == 0) return true;
  close(fd);
  return false;
}

}  // namespace

absl::StatusOr<uint16_t> reserve_free_port() {
  constexpr int kFirst = 10'000, kCount = 14'000, kPortsPerProcess = 64;
  // Processes start at different offsets, so that the port of a test that has just ended is not
  // reused at once.
  const int offset = getpid() % kCount * kPortsPerProcess;
  for (int i = 0; i < kCount; ++i) {
    const auto port = uint16_t(kFirst + (offset + i) % kCount);
    // The lock comes first, because a probe of another process's port could make its node fail.
    if (try_lock_port(port) && can_bind(port)) return port;
  }
  return absl::ResourceExhaustedError(
      "no port from 10000 to 23999 is free; stop other benchmarks and tests");
}

}  // namespace vordb::server

#include "sim/cli/common/real_ports.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "absl/strings/str_cat.h"

namespace vordb::sim::cli {

namespace {

using InputKind = ExternalInput::Kind;

// Per connection and direction. Beyond it, the sender has to wait, as with a full socket buffer.
constexpr size_t kMaxPortBufferBytes = 1 << 20;
// A client that has only shut down its sending side still gets the responses of this period.
constexpr uint64_t kHalfCloseUs = 100'000;

void enable_option(int fd, int level, int option) {
  const int on = 1;
  setsockopt(fd, level, option, &on, sizeof on);
}

}  // namespace

RealPorts::~RealPorts() {
  close_all([](const ExternalInput&) {});
}

bool RealPorts::bind_port(Listener& listener) {
  listener.fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  enable_option(listener.fd, SOL_SOCKET, SO_REUSEADDR);
  sockaddr_in address{AF_INET, htons(listener.port), {htonl(INADDR_LOOPBACK)}, {}};
  socklen_t size = sizeof address;
  if (bind(listener.fd, reinterpret_cast<sockaddr*>(&address), size) != 0) return false;
  getsockname(listener.fd, reinterpret_cast<sockaddr*>(&address), &size);
  listener.port = ntohs(address.sin_port);
  return true;
}

absl::StatusOr<uint16_t> RealPorts::add(uint32_t machine, Protocol protocol, uint16_t port) {
  Listener& listener = listeners_.emplace_back(Listener{-1, machine, protocol, port});
  listener.is_listening = bind_port(listener) && listen(listener.fd, SOMAXCONN) == 0;
  if (listener.is_listening) return listener.port;
  return absl::UnavailableError(absl::StrCat("cannot listen on port ", port, " for n", machine,
                                             ": ", std::strerror(errno),
                                             "; choose another port, or 0 for free ones"));
}

// A socket that is bound but does not listen refuses connections, and keeps its port.
void RealPorts::update_listeners(const World& world) {
  for (Listener& listener : listeners_) {
    if (listener.is_listening == world.is_listening(listener.machine, listener.protocol)) continue;
    close(listener.fd);
    listener.is_listening =
        bind_port(listener) && !listener.is_listening && listen(listener.fd, SOMAXCONN) == 0;
  }
}

void RealPorts::accept_clients(const Listener& listener, const InputSink& sink) {
  for (int fd = -1;
       (fd = accept4(listener.fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0;) {
    enable_option(fd, IPPROTO_TCP, TCP_NODELAY);
    connections_[++last_id_] = {fd, listener.machine};
    sink({InputKind::kConnect, 0, listener.machine, last_id_, {char(listener.protocol)}});
  }
}

bool RealPorts::transfer(uint64_t id, Connection& connection, bool is_readable, uint64_t now_us,
                         const InputSink& sink) {
  const auto input = [&](InputKind kind, std::string bytes = {}) {
    if (!connection.has_node_closed) sink({kind, 0, connection.machine, id, std::move(bytes)});
  };
  std::string& output = connection.output;
  const ssize_t sent =
      output.empty() ? 0 : send(connection.fd, output.data(), output.size(), MSG_NOSIGNAL);
  bool has_failed = sent < 0 && errno != EAGAIN;
  if (sent > 0) output.erase(0, size_t(sent));
  if (is_readable) {
    std::array<char, 64 << 10> buffer;
    const ssize_t size = read(connection.fd, buffer.data(), buffer.size());
    has_failed |= size < 0 && errno != EAGAIN;
    if (size > 0) input(InputKind::kData, {buffer.data(), size_t(size)});
    if (size == 0) connection.close_us = now_us + kHalfCloseUs;
  }
  if (connection.is_paused != (output.size() > kMaxPortBufferBytes)) {
    connection.is_paused = !connection.is_paused;
    input(connection.is_paused ? InputKind::kPauseReading : InputKind::kResumeReading);
  }
  const bool is_over =
      connection.has_node_closed || (connection.close_us != 0 && now_us >= connection.close_us);
  if (!has_failed && !(is_over && output.empty())) return true;
  input(InputKind::kClose);
  close(connection.fd);
  return false;
}

void RealPorts::poll(World& world, std::vector<pollfd>& others, uint64_t timeout_us,
                     const InputSink& sink) {
  std::vector<pollfd> fds = others;
  for (const auto& [id, connection] : connections_) {
    const bool reads =
        connection.close_us == 0 && world.application().unsent_bytes(id) < kMaxPortBufferBytes;
    const auto events = short((reads ? POLLIN : 0) | (connection.output.empty() ? 0 : POLLOUT));
    fds.push_back({events == 0 ? -1 : connection.fd, events, 0});
    if (connection.has_node_closed && connection.output.empty()) timeout_us = 0;
  }
  for (const Listener& listener : listeners_)
    fds.push_back({listener.is_listening ? listener.fd : -1, POLLIN, 0});
  const timespec timeout{time_t(timeout_us / 1'000'000), long(timeout_us % 1'000'000 * 1000)};
  if (ppoll(fds.data(), fds.size(), &timeout, nullptr) < 0) return;
  auto ready = fds.begin();
  for (pollfd& other : others) other = *ready++;
  for (auto row = connections_.begin(); row != connections_.end(); ++ready) {
    const bool is_readable = (ready->events & POLLIN) != 0 && (ready->revents & ~POLLOUT) != 0;
    row = transfer(row->first, row->second, is_readable, world.now_us(), sink)
              ? std::next(row)
              : connections_.erase(row);
  }
  for (const Listener& listener : listeners_) {
    if ((ready++)->revents != 0) accept_clients(listener, sink);
  }
}

void RealPorts::write(uint64_t id, std::string_view bytes, bool is_reset) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  found->second.output += bytes;
  found->second.has_node_closed = bytes.empty();
  const linger resets{1, 0};
  if (is_reset) setsockopt(found->second.fd, SOL_SOCKET, SO_LINGER, &resets, sizeof resets);
}

void RealPorts::close_all(const InputSink& sink) {
  for (const Listener& listener : std::exchange(listeners_, {})) close(listener.fd);
  for (const auto& [id, connection] : std::exchange(connections_, {})) {
    sink({InputKind::kClose, 0, connection.machine, id});
    close(connection.fd);
  }
}

}  // namespace vordb::sim::cli

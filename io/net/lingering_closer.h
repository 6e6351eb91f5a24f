// Lingering close, which lets the last response reach the client. Closing a socket with unread
// input resets the connection and can discard data already sent. So the sending side is shut down
// first, and input is drained until the client closes or a short timeout expires.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include <boost/asio/ip/tcp.hpp>

namespace vordb::io {

// The number of lingering sockets allowed for a server with this connection limit
// (io/net/descriptor_budget.h).
inline size_t max_lingering(uint32_t connections) {
  return std::clamp<size_t>(connections / 8, 2, 256);
}

class LingeringCloser {
 public:
  // At most `max_lingering` sockets linger, each for up to `timeout_ms`. Others close immediately.
  explicit LingeringCloser(size_t max_lingering, uint64_t timeout_ms = 2000)
      : max_lingering_(max_lingering), timeout_ms_(timeout_ms) {}

  // All output must have been written, and no operation may be in flight.
  void close(boost::asio::ip::tcp::socket socket);
  // From now on every socket lingers, because none is accepted in its place. The timeout becomes
  // short, since the process must not exit before is_idle().
  void begin_shutdown() {
    max_lingering_ = SIZE_MAX;
    timeout_ms_ = kShutdownTimeoutMs;
  }
  bool is_idle() const { return *lingering_count_ == 0; }
  // Writes as much of `response` as the socket accepts without blocking, then closes it.
  void write_and_close(std::string_view response, boost::asio::ip::tcp::socket socket);

 private:
  static constexpr uint64_t kShutdownTimeoutMs = 200;

  size_t max_lingering_;
  uint64_t timeout_ms_;
  // Shared with the lingering sockets, which can outlive this object.
  std::shared_ptr<size_t> lingering_count_ = std::make_shared<size_t>(0);
};

}  // namespace vordb::io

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
// (io/net/descriptor_shares.h).
inline size_t closing_max(uint32_t connections) {
  return std::clamp<size_t>(connections / 8, 2, 256);
}

class GentleCloser {
 public:
  // At most `max_lingering` sockets linger, each for up to `timeout_ms`. Others close immediately.
  explicit GentleCloser(size_t max_at_once, uint64_t timeout_ms = 2000)
      : max_at_once_(max_at_once), timeout_ms_(timeout_ms) {}

  // All output must have been written, and no operation may be in flight.
  void close(boost::asio::ip::tcp::socket socket);
  // Writes as much of `response` as the socket accepts without blocking, then closes it.
  void close_after(std::string_view answer, boost::asio::ip::tcp::socket socket);

 private:
  size_t max_at_once_;
  uint64_t timeout_ms_;
  std::shared_ptr<size_t> open_ =
      std::make_shared<size_t>(0);  // shared with the sockets, which can outlive the closer
};

}  // namespace vordb::io

// Lingering close, which lets the last response reach the client. Closing a socket with unread
// input resets the connection and can discard data already sent. So the sending side is shut down
// first, and input is drained until the client closes or a short timeout expires.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "core/env/event_loop.h"

namespace vordb {

// The number of lingering sockets allowed for a server with this connection limit
// (core/node/base/descriptor_budget.h).
inline size_t max_lingering(uint32_t connections) {
  return std::clamp<size_t>(connections / 8, 2, 256);
}

class LingeringCloser {
 public:
  // At most `max_lingering` sockets linger, each for up to 2 s. Others close immediately.
  LingeringCloser(EventLoop& loop, size_t max_lingering)
      : loop_(loop), max_lingering_(max_lingering) {}

  // All output must have been written, and no operation may be in flight.
  void close(StreamPtr socket);
  // From now on every socket lingers, because none is accepted in its place. The timeout becomes
  // short, since the process must not exit before is_idle().
  void begin_shutdown() {
    max_lingering_ = SIZE_MAX;
    timeout_ms_ = kShutdownTimeoutMs;
  }
  bool is_idle() const { return *lingering_count_ == 0; }
  // Writes as much of `response` as the socket accepts without blocking, then closes it.
  void write_and_close(std::string_view response, StreamPtr socket);

 private:
  static constexpr uint64_t kShutdownTimeoutMs = 200;

  EventLoop& loop_;
  size_t max_lingering_;
  uint64_t timeout_ms_ = 2000;
  // Shared with the lingering sockets, which can outlive this object.
  std::shared_ptr<size_t> lingering_count_ = std::make_shared<size_t>(0);
};

}  // namespace vordb

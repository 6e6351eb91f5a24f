// A listening socket that passes each connection to the shard with the fewest, and round-robin
// among equals. Each shard has an equal part of the connection limit, so one is full only if all
// are. The socket sets SO_REUSEADDR, so a killed node can restart immediately, but not
// SO_REUSEPORT, so a second server on the same port fails to bind.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/io_context.hpp>

#include "absl/status/status.h"
#include "core/env/byte_stream.h"

namespace vordb::io {

class Listener {
 public:
  // A shard's event loop, and the callback that takes over a connection on that loop's thread.
  struct Target {
    boost::asio::io_context* loop = nullptr;
    std::function<void(StreamPtr)> adopt;
    // Returns the shard's open connections. Called on the listener's thread.
    std::function<size_t()> connection_count = [] { return size_t{0}; };
  };

  // Accepts on `loop`. `targets` must not be empty.
  Listener(boost::asio::io_context& loop, std::vector<Target> targets);
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  // Binds and starts accepting. `host` is an IP address or a name; port 0 selects a free port.
  // Returns Unavailable on failure.
  absl::Status listen(const std::string& host, uint16_t port);

  uint16_t port() const;

  // Stops accepting. Must be called on the event loop's thread.
  void stop();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace vordb::io

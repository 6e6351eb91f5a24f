// The loopback ports of a served run. They turn the traffic of real clients into the simulator's
// inputs, and write its output back.
#pragma once

#include <poll.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/world/world.h"

namespace vordb::sim::cli {

class RealPorts {
 public:
  // The input has no time yet.
  using InputSink = std::function<void(ExternalInput)>;

  RealPorts() = default;
  RealPorts(const RealPorts&) = delete;
  RealPorts& operator=(const RealPorts&) = delete;
  ~RealPorts();

  // Reserves `port`, or a free one if that is 0, and returns it.
  absl::StatusOr<uint16_t> add(uint32_t machine, Protocol protocol, uint16_t port);
  // Listens on the ports of exactly those nodes that do, so that the others refuse connections.
  void update_listeners(const World& world);
  // Waits until a socket or one of `others` is ready, and handles the sockets.
  void poll(World& world, std::vector<pollfd>& others, uint64_t timeout_us, const InputSink& sink);
  // See ExternalOutput.
  void write(uint64_t id, std::string_view bytes, bool is_reset);
  void close_all(const InputSink& sink);

 private:
  struct Listener {
    int fd = -1;
    uint32_t machine = 0;
    Protocol protocol = Protocol::kRedis;
    uint16_t port = 0;
    bool is_listening = false;
  };
  struct Connection {
    int fd = -1;
    uint32_t machine = 0;
    std::string output = {};
    bool is_paused = false;
    bool has_node_closed = false;
    uint64_t close_us = 0;  // set once the client has stopped sending
  };

  static bool bind_port(Listener& listener);
  void accept_clients(const Listener& listener, const InputSink& sink);
  // Returns false if the connection has ended.
  static bool transfer(uint64_t id, Connection& connection, bool is_readable, uint64_t now_us,
                       const InputSink& sink);

  std::vector<Listener> listeners_;
  std::map<uint64_t, Connection> connections_;
  uint64_t last_id_ = 0;
};

}  // namespace vordb::sim::cli

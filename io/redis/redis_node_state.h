// Node-wide state shared by all Redis connections: the client list, the CONFIG SET parameters,
// the subscriptions and the cached scripts. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/messages.h"
#include "core/redis/session_host.h"

namespace vordb::io {

class RedisNodeState {
 public:
  RedisNodeState(std::string version, std::string node_id);

  // The port of the listener; 0 if there is none.
  uint16_t port() const { return port_; }
  void set_port(uint16_t port) { port_ = port; }
  redis::ServerInfo server_info() const;

  uint64_t new_client_id() { return ++last_client_id_; }
  void update_client_list(const redis::ClientInfo& client);
  void remove_client(uint64_t id);
  std::vector<redis::ClientInfo> clients() const;

  std::map<std::string, std::string> parameters() const;
  // Returns false if too many parameters are set.
  bool set_parameter(const std::string& name, std::string_view value);

  void with_services(absl::FunctionRef<void(redis::NodeServices&)> use) {
    const std::lock_guard lock(services_mutex_);
    use(services_);
  }
  // Executes a command from another node, and returns its result.
  std::string receive(const Broadcast& message);

 private:
  const std::string version_;
  const std::string node_id_;
  const uint64_t started_us_;
  std::atomic<uint16_t> port_ = 0;
  std::atomic<uint64_t> last_client_id_ = 0;

  std::mutex services_mutex_;
  redis::NodeServices services_;

  mutable std::mutex mutex_;
  std::map<uint64_t, redis::ClientInfo> clients_;
  std::map<std::string, std::string> parameters_;
};

}  // namespace vordb::io

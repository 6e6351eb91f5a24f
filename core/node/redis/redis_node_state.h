// Node-wide state shared by all Redis connections: the client list, the CONFIG SET parameters,
// the subscriptions and the cached scripts. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/node/activity/node_activity.h"
#include "core/node/admin/node_platform.h"
#include "core/redis/session_host.h"

namespace vordb {

struct CommandCounters {
  SharedCounter calls, duration_us, failed, rejected;
};

class RedisNodeState {
 public:
  RedisNodeState(std::string version, std::string node_id, System& system, NodePlatform& platform);

  // The port of the listener; 0 if there is none.
  uint16_t port() const { return port_; }
  void set_port(uint16_t port) { port_ = port; }
  NodePlatform& platform() const { return platform_; }
  // Whether this node has been asked for a READONLY read, which needs current replicas (H10).
  bool has_replica_reads() const { return has_replica_reads_; }
  void record_replica_read() {
    if (!has_replica_reads_) has_replica_reads_ = true;
  }

  redis::ServerInfo server_info(const NodeActivity& activity, uint32_t ring_size);

  // Returns counters for one shard, indexed like all_commands().
  std::span<CommandCounters> add_command_counters();
  // Counts an encoded error reply by its code.
  void record_error(std::string_view error);

  void update_client_list(const redis::ClientInfo& client);
  void remove_client(uint64_t id);
  std::vector<redis::ClientInfo> clients() const;

  void with_services(absl::FunctionRef<void(redis::NodeServices&)> use) {
    // A thread that works slice by slice would otherwise retake the lock before a waiter wakes up.
    std::unique_lock first_in_line(turnstile_);
    const std::lock_guard lock(services_mutex_);
    first_in_line.unlock();
    use(services_);
  }
  // For the simulator's CPU model. Unlike the other methods, it is not thread-safe.
  uint64_t match_steps() const { return services_.broker.match_steps(); }

 private:
  const std::string version_;
  const std::string node_id_;
  System& system_;
  NodePlatform& platform_;
  const uint64_t started_us_;
  std::atomic<uint16_t> port_ = 0;
  std::atomic<bool> has_replica_reads_ = false;

  std::mutex turnstile_;
  std::mutex services_mutex_;
  redis::NodeServices services_;

  mutable std::mutex mutex_;
  std::map<uint64_t, redis::ClientInfo> clients_;
  std::list<std::vector<CommandCounters>> command_counters_;
  std::map<std::string, uint64_t> errors_;
  // The command rate is measured between calls of server_info() that are at least a second apart.
  uint64_t rate_start_us_ = started_us_;
  uint64_t rate_start_commands_ = 0;
  uint64_t commands_per_second_ = 0;
};

}  // namespace vordb

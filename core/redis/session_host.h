// The interface between a Redis session and its connection and node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "core/api/client_api.h"
#include "core/api/users.h"
#include "core/cluster/config/configuration.h"
#include "core/redis/node_services.h"

namespace vordb::redis {

// The state of a connection that CLIENT LIST shows.
struct ClientInfo {
  uint64_t id = 0;  // unique on the node
  std::string address;
  uint64_t connected_at_us = 0;  // Unix time
  UserId user = kNoUser;
  std::string database = "redis-0";  // a bucket name
  bool is_resp3 = false;
  bool allows_stale_reads = false;  // set by READONLY
  bool is_blocked = false;          // waits in BLPOP or a similar command
  size_t subscriptions = 0;         // to channels and patterns
  size_t patterns = 0;
  std::string name;
  std::string library_name;
  std::string library_version;
  uint64_t idle_ms = 0;       // set only by SessionHost::clients()
  uint64_t unsent_bytes = 0;  // likewise
};

struct ServerInfo {
  std::string version;  // of VorDB
  std::string node_id;
  uint16_t port = 0;
  uint64_t process_id = 0;
  uint64_t uptime_seconds = 0;
  uint64_t resident_bytes = 0;
  uint64_t connected_clients = 0;
  uint64_t blocked_clients = 0;
  // Totals of the Redis port since the process started.
  uint64_t connections = 0, commands = 0, received_bytes = 0, sent_bytes = 0, hits = 0, misses = 0;
  uint64_t commands_per_second = 0;
  uint64_t user_cpu_us = 0, system_cpu_us = 0;
  struct KeyCounts {
    uint64_t keys = 0;
    uint64_t expiring_keys = 0;
  };
  std::map<BucketId, KeyCounts> key_counts = {};  // estimates for the whole cluster
  struct CommandStats {
    std::string_view name;
    uint64_t calls = 0, duration_us = 0, failed = 0;
    uint64_t rejected = 0;  // not among the calls
  };
  std::vector<CommandStats> command_stats = {};  // of the commands that have been used
  std::map<std::string, uint64_t> errors = {};   // by error code
};

// A request of any protocol in the node's slow log.
struct SlowRequest {
  uint64_t id = 0;
  uint64_t time_ms = 0;  // Unix time
  uint64_t duration_us = 0;
  std::string operation, bucket, key, address, client_name;
};

class SessionHost {
 public:
  virtual ~SessionHost() = default;

  // Sends a request to the coordinator. The host passes the reply to Session::complete() with the
  // same `tag`, possibly before this call returns.
  virtual void submit(uint32_t tag, ClientRequest&& request) = 0;
  // Delivers the reply to the command with this ID. Commands can finish in any order.
  virtual void respond(uint32_t command_id, std::string_view reply) = 0;
  // Requests that the connection be closed after the pending replies.
  virtual void end_connection() = 0;
  // Whether the node can afford to buffer a large request or reply. It may close other connections
  // to make room.
  virtual bool try_make_room() = 0;
  // Whether a load balancer should send clients to this node.
  virtual bool is_ready() const = 0;

  // Whether the connection may be a health check that must fail because the node is draining.
  virtual bool fails_health_checks() const = 0;
  // Whether the node is about to close its connections, so that a worker must not get another job.
  virtual bool have_blocking_pops_ended() const = 0;
  virtual const Configuration& configuration() const = 0;
  virtual uint64_t wall_us() const = 0;
  virtual uint64_t monotonic_us() const = 0;
  virtual uint64_t random() = 0;
  virtual uint64_t received_bytes() const = 0;  // from this connection

  // Calls `use` with exclusive access to the state that the node's sessions share.
  virtual void with_services(absl::FunctionRef<void(NodeServices&)> use) = 0;
  // Returns a function that any thread may call to have Session::take_messages() called later.
  virtual std::function<void()> make_waker() = 0;

  // The authenticated or anonymous user; kNoUser if a login is required.
  virtual UserId user() const = 0;
  virtual std::optional<ClientError> log_in(const Credentials& credentials) = 0;
  virtual void log_out() = 0;
  // These two record a denied command in the audit log, and return the error for the client.
  virtual ClientError reject_unauthenticated(std::string_view command) = 0;
  virtual std::optional<ClientError> authorize(Permission permission, std::string_view bucket,
                                               std::string_view command) = 0;
  // Called for each reply from the coordinator, for the audit log. May replace the reply's error.
  virtual void audit_reply(const std::string& bucket, ClientReply* reply) = 0;

  virtual ServerInfo server_info() const = 0;
  // Adds or updates the connection's entry in the node-wide list that clients() returns.
  virtual void update_client_list(const ClientInfo& client) = 0;
  virtual std::vector<ClientInfo> clients() const = 0;  // ascending by ID
  // Closes another connection soon. Returns false if it no longer exists.
  virtual bool close_client(uint64_t id) = 0;
  virtual std::vector<SlowRequest> slow_log() const = 0;  // newest first
  virtual void reset_slow_log() = 0;
  virtual void set_slow_threshold_us(uint64_t threshold_us) = 0;
  // The parameters of CONFIG GET whose values depend on the node.
  virtual std::map<std::string, std::string> parameters() const = 0;
};

}  // namespace vordb::redis

// Assembles and runs a production node: the store, one thread and event loop per shard, the peer
// connections, and the listeners for clients and peers.
//
// Each shard's thread runs its own connections, timers and node logic. Shards communicate only by
// posting messages. The writes from one iteration of an event loop share one group commit.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/api/node_options.h"
#include "io/http/web_page_guard.h"
#include "io/net/descriptor_budget.h"
#include "io/node/security_file_loader.h"

namespace spdlog {
class logger;
}

namespace vordb::io {

struct RuntimeOptions {
  NodeOptions node;     // includes the number of shards
  std::string version;  // of the binary
  std::string host = "127.0.0.1";
  uint16_t http_port = 4001;
  uint16_t tcp_port = 5001;
  uint16_t cluster_port = 7001;
  // Candidate ports for the Redis listener, which uses the first free one. If there are several and
  // none is free, the node starts without the listener.
  std::vector<uint16_t> redis_ports;

  std::string store_path;
  uint64_t write_buffer_mb = 4;  // per column family
  uint64_t block_cache_mb = 512;
  uint64_t min_free_mb = 192;
  uint64_t cpus = 1;  // CPUs available to the process
  uint64_t disk_stall_timeout_ms = 0;
  bool accept_log_loss = false;  // see RocksStoreOptions

  // The flight recorder's disk budget, summed over all shards; 0 disables the recorder.
  uint64_t recorder_mb = 0;
  std::string recorder_dir;

  DescriptorBudget descriptors;  // total for all shards
  // The memory budget for client connections (see BufferBudget). The binary protocol and the Redis
  // protocol each have a budget of this size.
  uint64_t max_held_bytes = 256ull << 20;
  uint32_t max_frame_bytes = 16u << 20;
  uint64_t idle_timeout_ms = 60000;
  bool metrics_enabled = true;
  uint64_t slow_request_ms = 100;
  HostNames host_names;

  SecurityPaths security;
  bool accept_plaintext = false;
  std::vector<std::string> missing_protections;  // see NodeStatus
};

class Runtime {
 public:
  Runtime(RuntimeOptions options, std::shared_ptr<spdlog::logger> logger);
  // Stops the threads without waiting for requests in flight, and closes the store.
  ~Runtime();
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  // Loads the secrets, opens the store, starts every shard and opens the ports. Call it once. The
  // error describes the file, disk or port that failed; after an error, the object can only be
  // destroyed.
  absl::Status start();

  // The port of the Redis listener, or 0 if there is none. Valid after start().
  uint16_t redis_port() const;

  // Reloads the secrets and the certificate, and closes connections that were authenticated with a
  // revoked secret. An invalid file is logged, and its previous content stays in use. Blocks until
  // the shards have applied the change, so call it while they run, from a single non-shard thread.
  void reload_secrets();

  // Makes the node report that it is not ready, while it keeps serving. Returns the part of
  // `delay_ms` for which it should do so yet, to let a load balancer notice. That is 0 if none is
  // probing the node, or if there is no other member to take its clients.
  uint64_t begin_draining(uint64_t delay_ms);

  // Moves the node's home replicas to other members, and keeps serving meanwhile. Call it before
  // drain(). Blocks while the handover progresses, or until `is_interrupted` returns true, and
  // calls `on_extended` every 4 s. After an error, other members see the exit as a failure.
  // FailedPrecondition means that no member is left to take over.
  absl::Status hand_over(const std::function<void()>& on_extended,
                         const std::function<bool()>& is_interrupted);

  // Stops accepting requests and completes those in flight. Returns true once all responses are
  // sent and all commits are done, or false after `timeout_ms` in which no request has made
  // progress. Calls `on_extended` on this thread whenever progress has extended the timeout.
  // Also polls `is_interrupted` on this thread, and returns false as soon as that returns true.
  bool drain(uint64_t timeout_ms, const std::function<void()>& on_extended,
             const std::function<bool()>& is_interrupted);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vordb::io

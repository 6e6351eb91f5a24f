// Runs a node (core/node/runtime/node_runtime.h) in production: with the store, one thread per
// shard, the listeners for clients and peers, and the secrets.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/node/runtime/node_runtime.h"
#include "io/node/security_file_loader.h"

namespace vordb::io {

struct RuntimeOptions : NodeRuntimeOptions {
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

  SecurityPaths security;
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

  // Shuts down gracefully (core/node/runtime/shutdown.h), and returns whether that was complete.
  // Calls `on_extended` with the further time that it needs. Polls `interruption`, and returns as
  // soon as that gives the name of a signal instead of null.
  bool shut_down(uint64_t delay_ms, const std::function<void(uint64_t ms)>& on_extended,
                 const std::function<const char*()>& interruption);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vordb::io

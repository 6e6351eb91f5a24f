// A node in production: the store, one thread with its event loop for each shard, the connections
// to other nodes, and the listeners for clients and peers.
//
// A shard's thread runs its own connections, timers and node logic; between threads there are only
// posted messages. All that arrives in one round of a loop is handled first and then ends one turn,
// so it shares one group commit.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/api/node_options.h"
#include "io/http/web_page_guard.h"
#include "io/net/descriptor_shares.h"
#include "io/node/security_files.h"

namespace spdlog {
class logger;
}

namespace vordb::io {

struct RuntimeOptions {
  NodeOptions node;  // shards included
  std::string host = "127.0.0.1";
  uint16_t http_port = 4001;
  uint16_t tcp_port = 5001;
  uint16_t cluster_port = 7001;

  std::string store_path;
  uint64_t write_buffer_mb = 4;  // of each column family
  uint64_t block_cache_mb = 512;
  uint64_t min_free_mb = 192;
  uint64_t cpus = 1;  // available to the process
  uint64_t disk_stall_timeout_ms = 0;
  bool accept_log_loss = false;  // see RocksStoreOptions

  DescriptorShares descriptors;            // over all shards
  uint64_t max_held_bytes = 256ull << 20;  // of the binary protocol, over all shards
  uint32_t max_frame_bytes = 16u << 20;
  uint64_t idle_timeout_ms = 60000;
  bool metrics_enabled = true;
  HostNames names;

  SecurityPaths security;
  bool accept_plaintext = false;
  std::vector<std::string> insecure;  // see NodeStatus
};

class Runtime {
 public:
  Runtime(RuntimeOptions options, std::shared_ptr<spdlog::logger> logger);
  // Stops the threads, whatever is in flight, and closes the store.
  ~Runtime();
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  // Opens the store, brings every shard to life and opens the ports. Once; after an error the
  // object can only be destroyed. The error says what is wrong with the disk or which port is
  // taken.
  absl::Status start();

  // Takes over secrets that have changed in their files and closes what withdrawn ones have let in.
  // A file that is no good is logged, and what it held before stays in use. Waits for the shards,
  // so it is called while they run, from one thread that is none of theirs.
  void reread_secrets();

  // Accepts no more and answers what is in flight. True when every client has its answer and
  // nothing is left to commit, false when `timeout_ms` ran out first.
  bool drain(uint64_t timeout_ms);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vordb::io

// State shared by all peer connections of a node: options, the node's identity, and counters.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "core/api/features.h"
#include "core/base/ids.h"
#include "core/env/event_loop.h"
#include "core/node/access/log_throttle.h"

namespace vordb::pb {
class NodeReport;
class PeerHello;
}  // namespace vordb::pb

namespace vordb {

struct PeerOptions {
  uint64_t max_queue_bytes = 64ull << 20;             // per connected peer
  uint64_t max_unconnected_queue_bytes = 1ull << 20;  // while not connected
  uint32_t max_connections = 256;                     // inbound connections per shard
  uint64_t max_message_bytes = 64ull << 20;           // larger messages are not sent or accepted
  uint64_t connect_timeout_ms = 3000;                 // includes the handshake, but not DNS
  // If a DNS lookup takes longer than this, the link connects to the last known addresses.
  uint64_t slow_lookup_ms = 500;
  // The time to wait for a DNS lookup if no address is known yet. A later result is still used.
  uint64_t lookup_timeout_ms = 15000;
  uint64_t ping_interval_ms = 2000;
  uint64_t receive_timeout_ms = 10000;  // a connection that receives nothing is closed
  uint64_t idle_timeout_ms = 300000;    // a link is closed after sending no message for this long
  uint64_t retry_ms = 50;               // initial backoff, doubled after each failure
  uint64_t max_retry_ms = 2000;
  Features features = {};  // message and storage formats that this binary supports
  // Also allows plaintext connections with peers that have no secret, so that a running cluster can
  // migrate to encryption.
  bool accept_plaintext = false;
  // Off in the simulator, where the sizes of batches must not depend on the version of a library.
  bool compresses = true;
};

// The identity that this node presents in handshakes.
struct PeerIdentity {
  uint64_t cluster = 0;  // hash of the cluster ID; 0 if not in a cluster
  uint64_t epoch = 0;    // version of the cluster configuration
  NodeNumber node = 0;
  uint64_t incarnation = 0;  // identifies the node's data directory
  uint64_t start_id = 0;     // random ID of the process
  std::string node_id;
};

// Traffic and error counters of all peer connections, for /metrics. Any thread may update them.
struct PeerCounters {
  std::atomic<uint64_t> bytes_sent{0};
  std::atomic<uint64_t> bytes_received{0};
  std::atomic<uint64_t> messages_sent{0};
  std::atomic<uint64_t> messages_received{0};
  std::atomic<uint64_t> batches_sent{0};
  std::atomic<uint64_t> dropped_unreachable{0};  // no address, or no connection
  std::atomic<uint64_t> dropped_queue_full{0};
  std::atomic<uint64_t> dropped_inbound{0};  // received, but unroutable or over the load limit
  std::atomic<uint64_t> connections_opened{0};
  std::atomic<uint64_t> connections_lost{0};
  std::atomic<uint64_t> connections_rejected{0};   // by either side
  std::atomic<uint64_t> protocol_errors{0};        // connections closed for invalid input
  std::atomic<uint64_t> plaintext_connections{0};  // currently open, in either direction
};

// Encrypts connections between nodes with the cluster secret. This base class has no secret.
// Thread-safe.
class PeerEncryption {
 public:
  virtual ~PeerEncryption() = default;
  virtual bool is_enabled() const { return false; }
  // The names of the accepted keys, for logging. Requires is_enabled().
  virtual std::string accepted_key_names() const { return {}; }
  // The next operation on `stream` performs the handshake. Does nothing unless is_enabled().
  virtual void encrypt(ByteStream& /*stream*/, bool /*is_client*/) const {}
  // Whether the stream's handshake used a key that is no longer accepted.
  virtual bool is_revoked(const ByteStream& /*stream*/) const { return false; }
};

class SharedPeerState {
 public:
  // The references must outlive all connections.
  SharedPeerState(PeerOptions peer_options, std::string node_id, System& process_system,
                  const PeerEncryption& encryption)
      : options(std::move(peer_options)), system(process_system), security(encryption) {
    identity_.node_id = std::move(node_id);
  }

  const PeerOptions options;
  System& system;
  const PeerEncryption& security;
  PeerCounters counters;
  LogThrottle rejection_throttle;
  // Produces this node's health report for a peer. Must be set before connections are accepted. It
  // is called on any thread, and calls its argument once, on any thread.
  std::function<void(std::function<void(const pb::NodeReport&)>)> report_source;

  // Called when a link's connection opens or fails, on the link's thread. Must be set before the
  // first link is created. `start_id` identifies the peer's process if the connection is open.
  std::function<void(const std::string& address, bool is_open, uint64_t start_id)> on_link_change;

  PeerIdentity identity() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return identity_;
  }
  void set_identity(PeerIdentity identity) {
    const std::lock_guard<std::mutex> lock(mutex_);
    identity_ = std::move(identity);
  }

  // Sets the fields of a handshake message from this node's identity and options.
  void fill_hello(pb::PeerHello* hello) const;

 private:
  mutable std::mutex mutex_;
  PeerIdentity identity_;
};

// Returns a name such as "node2 (member 3)" for logging. The node ID is truncated and sanitized.
std::string peer_name(const pb::PeerHello& hello);

// Returns the highest protocol version that both sides support, or 0 if there is none.
uint32_t common_version(const pb::PeerHello& hello);

}  // namespace vordb

// Tracks the client activity of a node over all shards and protocols: the open connections, the
// slow log, the hot keys, and whether a load balancer is probing the node. An ordinary request
// updates only counters of its own thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/env/system.h"
#include "core/node/activity/hot_keys.h"
#include "core/node/base/backend.h"
#include "proto/node_report.pb.h"

namespace vordb {

// Keys in reports are truncated to this size.
inline constexpr size_t kMaxReportedKeyBytes = 256;

// A number that one thread changes and any thread may read.
class SharedCounter {
 public:
  uint64_t get() const { return value_.load(std::memory_order_relaxed); }
  void set(uint64_t value) { value_.store(value, std::memory_order_relaxed); }
  void add(uint64_t amount) { set(get() + amount); }

 private:
  std::atomic<uint64_t> value_{0};
};

// The statistics of one connection, which its shard updates. Times are steady_us().
struct ClientRecord {
  uint64_t id = 0;  // unique within the process
  Protocol protocol = Protocol::kTcp;
  std::string address;
  uint64_t connected_us = 0;
  std::function<void()> close;  // thread-safe
  std::string name;             // only NodeActivity accesses it
  SharedCounter user, last_active_us, requests, slow_requests, unsent_bytes, received_bytes,
      sent_bytes;
  SharedCounter hits, misses;  // Redis reads that found a key, or none
};

// Totals since the process started.
struct ProtocolTotals {
  uint64_t connections = 0;
  uint64_t requests = 0;
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
  uint64_t hits = 0;
  uint64_t misses = 0;
};

// Thread-safe.
class NodeActivity {
 public:
  static constexpr size_t kSlowLogEntries = 128;

  explicit NodeActivity(System& system) : system_(system) {}

  // ---- connections
  uint64_t new_client_id() { return ++last_client_id_; }
  // `client` must stay valid until remove_client().
  void add_client(ClientRecord& client);
  void remove_client(const ClientRecord& client);
  void set_client_name(ClientRecord& client, const std::string& name);
  std::vector<pb::ClientReport> clients() const;  // ascending by ID
  // Closes the connection soon. Returns false if there is none with this ID.
  bool close_client(uint64_t id) const;
  ProtocolTotals totals(Protocol protocol) const;

  // ---- the slow log
  uint64_t slow_threshold_us() const { return slow_threshold_us_.load(std::memory_order_relaxed); }
  void set_slow_threshold_us(uint64_t threshold_us) { slow_threshold_us_ = threshold_us; }
  // Completes `request` with its ID, its time and the identity of `client`, and logs it.
  void record_slow_request(const ClientRecord& client, pb::SlowRequestReport request);
  std::vector<pb::SlowRequestReport> slow_requests() const;  // newest first
  uint64_t slow_request_count() const;                       // since the process started
  void reset_slow_log();

  // Counts a request on a key as `weight` requests, or that many for each of its Redis commands.
  void record_key_request(const ClientRequest& request, uint64_t weight, uint64_t now_us);

  // ---- unsupported Redis features
  // Counts a use. Returns true if it should be logged, which is once a minute per feature.
  bool record_unsupported(const std::string& feature, const std::string& client, uint64_t now_us);
  std::vector<pb::UnsupportedReport> unsupported_features() const;

  // Adds the slow log, the hot keys, the slow clients and the unsupported features.
  void add_to(pb::NodeReport& report);

  // ---- draining
  // The steady_us() at which the node began to report that it is not ready; 0: it is not draining.
  uint64_t draining_since_us() const { return draining_since_us_; }
  void set_draining(bool is_draining);
  // Records a successful readiness probe. is_probed() tells whether those arrive regularly.
  void record_probe(Protocol protocol, uint64_t now_us);
  bool is_probed(Protocol protocol, uint64_t now_us) const;
  void record_blocking_pop() { has_blocking_pops_.store(true, std::memory_order_relaxed); }
  // Makes commands such as BLPOP take no more elements. Returns whether any client has used one.
  bool end_blocking_pops() {
    have_blocking_pops_ended_ = true;
    return has_blocking_pops_;
  }
  bool have_blocking_pops_ended() const { return have_blocking_pops_ended_; }

 private:
  System& system_;
  std::atomic<uint64_t> last_client_id_ = 0;
  std::atomic<uint64_t> slow_threshold_us_ = UINT64_MAX;
  std::atomic<uint64_t> draining_since_us_ = 0;
  std::atomic<bool> has_blocking_pops_ = false;
  std::atomic<bool> have_blocking_pops_ended_ = false;

  mutable std::mutex mutex_;
  std::map<uint64_t, const ClientRecord*> clients_;
  std::array<ProtocolTotals, kProtocols> closed_totals_;
  std::deque<pb::SlowRequestReport> slow_log_;
  uint64_t slow_request_count_ = 0;
  std::array<std::deque<uint64_t>, kProtocols> probes_us_;  // the latest ones, oldest first
  struct Unsupported {
    uint64_t count = 0;
    std::string client;
    uint64_t used_us = 0;
    uint64_t next_log_us = 0;
  };
  std::map<std::string, Unsupported> unsupported_;  // by feature

  std::mutex hot_keys_mutex_;
  HotKeys hot_keys_;
};

}  // namespace vordb

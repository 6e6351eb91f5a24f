// The counters behind /metrics and the health checks. Each shard (event loop thread) keeps its own
// (ShardMetrics). A scrape copies them on each shard's thread in turn, without blocking any shard.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/node/base/backend.h"
#include "core/node/base/latency_histogram.h"
#include "core/node/metrics/store_stats.h"
#include "core/node/peer/shared_peer_state.h"
#include "core/shard/shard_stats.h"
#include "core/shard/site_lag.h"
#include "proto/node_report.pb.h"

namespace vordb {

// kUnavailable is an error with HTTP status 503. It is also counted as kError.
enum class RequestStatus : uint8_t { kOk, kNotFound, kError, kUnavailable };
inline constexpr int kRequestStatuses = 3;
inline constexpr const char* kStatusNames[] = {"ok", "not_found", "error", "unavailable"};

RequestStatus classify_reply(const ClientReply& reply);

// Returns the operation label for a request's metrics. For a generic read (`by_bucket_type`), this
// is the read operation of the bucket's data type.
Operation operation_for_metrics(Operation requested_operation, bool by_bucket_type,
                                const ClientReply& reply);

// The client request and connection counters of one shard. Only the shard's thread updates them,
// and a scrape copies them on that thread.
class ShardMetrics {
 public:
  struct ConnectionCounts {
    uint64_t open = 0;
    uint64_t rejected = 0;
    uint64_t plaintext_open = 0;
    uint64_t plaintext_total = 0;
    uint64_t failed_logins = 0;
  };

  // Records a completed request. `operation` should be the result of operation_for_metrics().
  void record_request(Operation operation, Protocol protocol, RequestStatus status,
                      uint64_t duration_us, uint64_t now_us = 0);

  void on_connection_opened(Protocol protocol, bool is_plaintext);
  void on_connection_closed(Protocol protocol, bool is_plaintext);
  void on_login_failed(Protocol protocol) { ++connections_[int(protocol)].failed_logins; }
  void on_connection_rejected(Protocol protocol) { ++connections_[int(protocol)].rejected; }

  uint64_t requests(Operation operation, Protocol protocol, RequestStatus status) const {
    return requests_[int(operation)][int(protocol)][int(status)];
  }
  const LatencyHistogram& durations(Operation operation, Protocol protocol) const {
    return durations_[int(operation)][int(protocol)];
  }
  const ConnectionCounts& connections(Protocol protocol) const {
    return connections_[int(protocol)];
  }

  uint64_t unavailable_responses() const { return unavailable_responses_; }
  // The steady_us() of the last response with kUnavailable; 0: none.
  uint64_t last_unavailable_us() const { return last_unavailable_us_; }

  // Adds another shard's counts.
  void add(const ShardMetrics& other);

 private:
  uint64_t requests_[kOperationCount][kProtocols][kRequestStatuses] = {};
  LatencyHistogram durations_[kOperationCount][kProtocols] = {};
  ConnectionCounts connections_[kProtocols] = {};
  uint64_t unavailable_responses_ = 0;
  uint64_t last_unavailable_us_ = 0;
};

// Another cluster member, and the state of the link to it.
struct PeerSample {
  NodeNumber node = 0;
  std::string node_id;
  bool is_connected = false;
  uint64_t queued_bytes = 0;
  uint64_t dropped_messages = 0;  // messages dropped because the send queue was full
};

// Statistics that belong to the node as a whole, not to a shard.
struct NodeStats {
  uint64_t ring_version = 0;  // version of the cluster configuration
  uint64_t partitions_owned = 0;
  std::vector<PeerSample> other_members;
  std::string site;
  std::vector<SiteLag> other_sites;
  uint64_t moving_partitions = 0;
  uint64_t draining_partitions = 0;     // partitions whose former owners are still sending data
  uint64_t unavailable_partitions = 0;  // partitions that cannot meet some bucket's quorum
  uint64_t homeless_partitions = 0;     // those in which a fenced database has no usable home
  bool is_ready = false;                // as in /readyz
  bool is_insecure = false;             // exposed to the network and not fully secured
  std::optional<int64_t> certificate_seconds_left;
  const PeerCounters* peers = nullptr;  // null if there is no peer transport
  StoreStats store;
  // Whether the flight recorder, which logs inputs for replay, is recording on all shards.
  bool is_recording = false;
  uint64_t recorder_errors = 0;
  std::string version;  // of the binary
  uint64_t slow_requests = 0;
  std::vector<pb::UnsupportedReport> unsupported_features;
  // This node's share of each bucket, by bucket name.
  std::vector<std::pair<std::string, pb::BucketUsageReport>> buckets;
  uint64_t disk_bytes = 0;
};

// Event counts, indexed by the kind of actor (one of the node's state machines) and by the number
// (tag) of the message type.
struct TelemetryCounts {
  static constexpr int kTags = 64;

  std::array<std::array<uint64_t, kTags>, kActorKindCount> events_received{};
  std::array<std::array<uint64_t, kTags>, kActorKindCount> messages_sent{};
  uint64_t constraint_violations = 0;
  uint64_t fallbacks = 0;
};

// A copy of one shard's counters.
struct ShardSample {
  ShardMetrics metrics;
  ShardStats stats;
  TelemetryCounts telemetry;
};

enum class StatKind : uint8_t { kCounter, kGauge };

// Maps a ShardStats field to a metric. The value is the sum over all shards, or the maximum if
// `use_max` is set.
struct StatMetric {
  uint64_t ShardStats::* member;
  const char* name;
  const char* help;
  StatKind kind = StatKind::kCounter;
  bool use_max = false;
  uint32_t per_unit = 1;  // units of the field per unit of the metric
};
std::span<const StatMetric> stat_metrics();

ShardStats sum_stats(const std::vector<ShardSample>& samples);
ShardMetrics sum_metrics(const std::vector<ShardSample>& samples);

// The named statistics that GET /admin/handoff and GET /admin/repair return.
std::vector<std::pair<std::string, uint64_t>> handoff_stats(const ShardStats& stats);
std::vector<std::pair<std::string, uint64_t>> repair_stats(const ShardStats& stats);

}  // namespace vordb

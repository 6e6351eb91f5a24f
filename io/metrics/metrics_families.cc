#include "io/metrics/metrics_families.h"

#include <algorithm>
#include <utility>

#include "core/wire/message_names.h"

namespace vordb::io {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

void add(MetricFamily& result, std::vector<ClientMetric::Label> labels, double value) {
  result.metric.emplace_back();
  result.metric.back().label = std::move(labels);
  result.metric.back().counter.value = value;
  result.metric.back().gauge.value = value;
}

// Event counts by actor and kind, from the `received` or `sent` table. Zero counts are omitted.
MetricFamily event_counts(const char* name, const char* help,
                          const std::vector<ShardSample>& samples,
                          decltype(TelemetryCounts::events_received) TelemetryCounts::* table) {
  MetricFamily result = family(name, help, MetricType::Counter);
  for (size_t actor = 0; actor < size_t(kActorKindCount); ++actor) {
    for (size_t tag = 0; tag < kEventNames.size(); ++tag) {
      uint64_t sum = 0;
      for (const ShardSample& sample : samples) sum += (sample.telemetry.*table)[actor][tag];
      if (sum > 0)
        add(result, {{"actor", kActorNames[actor]}, {"kind", kEventNames[tag]}}, double(sum));
    }
  }
  return result;
}

void append_peer_families(const PeerCounters& peers, std::vector<MetricFamily>* families) {
  constexpr MetricType kCounter = MetricType::Counter;
  const auto append = [families](const char* name, const char* help,
                                 const std::atomic<uint64_t>& value) {
    families->push_back(
        single_value_family(name, help, kCounter, double(value.load(std::memory_order_relaxed))));
  };
  append("vordb_peer_bytes_sent_total", "Bytes sent to other nodes.", peers.bytes_sent);
  append("vordb_peer_bytes_received_total", "Bytes received from other nodes.",
         peers.bytes_received);
  append("vordb_peer_messages_sent_total", "Messages sent to other nodes.", peers.messages_sent);
  append("vordb_peer_messages_received_total", "Messages received from other nodes.",
         peers.messages_received);
  append("vordb_peer_batches_sent_total", "Message batches written to other nodes.",
         peers.batches_sent);
  append("vordb_peer_connections_made_total", "Outbound connections established to other nodes.",
         peers.connections_opened);
  append("vordb_peer_connections_lost_total", "Outbound connections to other nodes that were lost.",
         peers.connections_lost);
  append("vordb_peer_connections_refused_total",
         "Peer connections rejected by this node or by the peer.", peers.connections_rejected);
  append("vordb_peer_garbage_total",
         "Connections to or from other nodes that were closed because malformed data was received.",
         peers.protocol_errors);
  families->push_back(single_value_family(
      "vordb_plain_links", "Open connections to and from other nodes that are not encrypted.",
      MetricType::Gauge, double(peers.plaintext_connections)));
  MetricFamily dropped =
      family("vordb_peer_messages_dropped_total",
             "Messages between nodes that were dropped, by reason: unreachable (no connection), "
             "queue_full (send queue full) or not_taken (received, but unroutable or over the load "
             "limit). They are retransmitted as needed.",
             kCounter);
  add(dropped, {{"reason", "unreachable"}}, double(peers.dropped_unreachable));
  add(dropped, {{"reason", "queue_full"}}, double(peers.dropped_queue_full));
  add(dropped, {{"reason", "not_taken"}}, double(peers.dropped_inbound));
  families->push_back(std::move(dropped));
}

void append_other_members(const ShardStats& stats, const std::vector<PeerSample>& others,
                          std::vector<MetricFamily>* families) {
  MetricFamily up =
      family("vordb_peer_up", "1 if this node exchanges messages with the peer, otherwise 0.",
             MetricType::Gauge);
  MetricFamily dots =
      family("vordb_peer_unacknowledged_dots",
             "Writes (dots) stored on this node that the peer has not yet acknowledged.",
             MetricType::Gauge);
  MetricFamily ahead =
      family("vordb_peer_clock_ahead_seconds",
             "Local wall clock minus the peer's, in seconds; positive if this node is ahead.",
             MetricType::Gauge);
  MetricFamily queued =
      family("vordb_peer_queue_bytes", "Bytes in the send queue for the peer.", MetricType::Gauge);
  MetricFamily shed =
      family("vordb_peer_queue_shed_total",
             "Messages dropped because the send queue for the peer was full or over a second old.",
             MetricType::Counter);
  for (const PeerSample& other : others) {
    const auto label = [&] { return std::vector<ClientMetric::Label>{{"peer", other.node_id}}; };
    const auto found = stats.peers.find(other.node);
    const PeerStats peer = found == stats.peers.end() ? PeerStats{} : found->second;
    add(up, label(), other.is_connected);
    add(dots, label(), double(peer.unacknowledged_dots));
    if (peer.clock_ahead_ms) add(ahead, label(), double(*peer.clock_ahead_ms) / 1000);
    add(queued, label(), double(other.queued_bytes));
    add(shed, label(), double(other.dropped_messages));
  }
  for (MetricFamily* result : {&up, &dots, &ahead, &queued, &shed})
    families->push_back(std::move(*result));
}

void append_site_families(const NodeStats& node, std::vector<MetricFamily>* families) {
  MetricFamily up =
      family("vordb_site_up", "1 if this node hears from a member of the other site, otherwise 0.",
             MetricType::Gauge);
  MetricFamily lag = family(
      "vordb_site_lag_seconds",
      "This node has all writes that the other site had this many seconds ago; 0 if it keeps "
      "up. For an unreachable site, at least the time since its last message.",
      MetricType::Gauge);
  MetricFamily round_trip = family(
      "vordb_site_round_trip_seconds",
      "Shortest recent round-trip time to the other site; 0 if it is below 10 ms or unknown.",
      MetricType::Gauge);
  for (const SiteLag& other : node.other_sites) {
    const std::vector<ClientMetric::Label> labels = {{"site", node.site},
                                                     {"from_site", other.site}};
    add(up, labels, other.is_reachable);
    add(lag, labels, double(other.lag_ms) / 1000);
    add(round_trip, labels, double(other.round_trip_us) / 1e6);
  }
  for (MetricFamily* result : {&up, &lag, &round_trip}) families->push_back(std::move(*result));
}

void append_disk_families(const DiskBacklog& disk, const StoreStats& store,
                          std::vector<MetricFamily>* families) {
  const auto append = [families](const char* name, const char* help, MetricType type,
                                 double value) {
    families->push_back(single_value_family(name, help, type, value));
  };
  constexpr MetricType kGauge = MetricType::Gauge, kCounter = MetricType::Counter;
  append("vordb_disk_pending_seconds",
         "Age of the oldest incomplete disk operation, in seconds; at 5 or more the disk is "
         "considered stalled.",
         kGauge, double(disk.age_us) / 1e6);
  append("vordb_disk_pending_bytes", "Bytes in commits that are waiting for the disk.", kGauge,
         double(disk.bytes));
  append("vordb_disk_free_bytes", "Free space on the data_dir volume.", kGauge,
         double(store.free_bytes));
  append(
      "vordb_disk_reserve_bytes",
      "Free space below which writes that add data are rejected: min_free_mb plus four times the "
      "size of the replication log.",
      kGauge, double(store.reserve_bytes));
  append("vordb_store_write_stall_seconds_total",
         "Time during which RocksDB delayed or stopped writes, in seconds.", kCounter,
         double(store.write_stall_us) / 1e6);
  append("vordb_store_compaction_debt_bytes",
         "RocksDB's estimate of the bytes that pending compactions must rewrite.", kGauge,
         double(store.compaction_debt_bytes));
  append("vordb_store_compactions_aborted_total", "Compactions aborted for lack of free space.",
         kCounter, double(store.aborted_compactions));
  append("vordb_store_corrupt", "1 if a compaction has found a corrupt data file.", kGauge,
         store.has_corruption ? 1 : 0);
  families->push_back(family("vordb_disk_sync_duration_seconds",
                             "Write-ahead log sync (fdatasync) latency, in seconds.",
                             MetricType::Histogram));
  families->back().metric.emplace_back().histogram = histogram(store.sync_durations);
}

void append_usage_families(const NodeStats& node, std::vector<MetricFamily>* families) {
  MetricFamily keys =
      family("vordb_bucket_keys", "Estimated number of the bucket's keys that this node stores.",
             MetricType::Gauge);
  MetricFamily bytes =
      family("vordb_bucket_bytes",
             "Estimated size of the bucket's records on this node, before compression.",
             MetricType::Gauge);
  for (const auto& [name, usage] : node.buckets) {
    add(keys, {{"bucket", name}}, double(usage.keys()));
    add(bytes, {{"bucket", name}}, double(usage.bytes()));
  }
  families->push_back(std::move(keys));
  families->push_back(std::move(bytes));
  families->push_back(single_value_family("vordb_disk_used_bytes", "Size of the store's files.",
                                          MetricType::Gauge, double(node.disk_bytes)));
  families->push_back(single_value_family("vordb_slow_requests_total",
                                          "Requests that took at least slow_request_ms.",
                                          MetricType::Counter, double(node.slow_requests)));
  MetricFamily unsupported =
      family("vordb_redis_unsupported_total",
             "Uses of Redis commands and features that VorDB lacks.", MetricType::Counter);
  for (const pb::UnsupportedReport& uses : node.unsupported_features)
    add(unsupported, {{"command", uses.feature()}}, double(uses.count()));
  families->push_back(std::move(unsupported));
}

MetricFamily convergence_lags(const LagHistogram& lags) {
  MetricFamily result = family("vordb_convergence_seconds",
                               "Time from a local commit until all replicas have acknowledged the "
                               "write, in seconds (sampled).",
                               MetricType::Histogram);
  result.metric.emplace_back();
  result.metric.back().histogram =
      histogram(lags.buckets, LagHistogram::kBoundsMs, lags.sum_ms, 1000);
  return result;
}

}  // namespace

MetricFamily family(std::string name, std::string help, MetricType type) {
  MetricFamily result;
  result.name = std::move(name);
  result.help = std::move(help);
  result.type = type;
  return result;
}

MetricFamily single_value_family(const char* name, const char* help, MetricType type,
                                 double value) {
  MetricFamily result = family(name, help, type);
  result.metric.emplace_back();
  result.metric.back().counter.value = value;
  result.metric.back().gauge.value = value;
  return result;
}

static void append_telemetry_families(const std::vector<ShardSample>& samples,
                                      std::vector<MetricFamily>* families) {
  families->push_back(event_counts(
      "vordb_events_received_total",
      "Events delivered to this node's internal state machines (actors), by actor and event kind.",
      samples, &TelemetryCounts::events_received));
  families->push_back(event_counts("vordb_events_sent_total",
                                   "Messages sent to the state machines (actors) of other shards "
                                   "and nodes, by actor and message kind.",
                                   samples, &TelemetryCounts::messages_sent));
  uint64_t violated = 0, fallbacks = 0;
  for (const ShardSample& sample : samples) {
    violated += sample.telemetry.constraint_violations;
    fallbacks += sample.telemetry.fallbacks;
  }
  families->push_back(single_value_family(
      "vordb_redis_fallbacks_total",
      "Redis reads and writes that this node executed without the guarantee of a single order, "
      "because a home replica or one of its peers had failed.",
      MetricType::Counter, double(fallbacks)));
  families->push_back(single_value_family("vordb_constraints_violated_total",
                                          "Client requests and peer messages rejected for "
                                          "violating a constraint of the protocol schema.",
                                          MetricType::Counter, double(violated)));
}

static MetricFamily rejected_messages(const ShardStats& stats) {
  MetricFamily rejected = family("vordb_peer_messages_turned_away_total",
                                 "Messages from other nodes that were rejected before processing, "
                                 "by reason, such as a sender that is not a member.",
                                 MetricType::Counter);
  for (const auto& [reason, count] : stats.rejected_messages)
    add(rejected, {{"reason", to_string(reason)}}, double(count));
  return rejected;
}

void append_node_families(const std::vector<ShardSample>& samples, const NodeStats& node,
                          std::vector<MetricFamily>* families) {
  constexpr MetricType kGauge = MetricType::Gauge;
  const ShardStats stats = sum_stats(samples);
  for (const StatMetric& row : stat_metrics()) {
    families->push_back(single_value_family(
        row.name, row.help, row.kind == StatKind::kGauge ? kGauge : MetricType::Counter,
        double(stats.*row.member) / row.per_unit));
  }
  const auto append = [families](const char* name, const char* help, uint64_t value) {
    families->push_back(single_value_family(name, help, kGauge, double(value)));
  };
  append("vordb_vnodes", "Vnodes (partition replicas) on this node.", stats.vnodes);
  append("vordb_ring_version", "Version (epoch) of the cluster configuration in use.",
         node.ring_version);
  append("vordb_partitions_owned", "Partitions that this node owns.", node.partitions_owned);
  append("vordb_cluster_other_members", "Cluster members other than this node.",
         node.other_members.size());
  append("vordb_cluster_connected", "Other cluster members to which this node is connected.",
         uint64_t(std::count_if(node.other_members.begin(), node.other_members.end(),
                                [](const PeerSample& other) { return other.is_connected; })));
  append("vordb_cluster_alone",
         "1 if the cluster has other members and this node suspects all of them to be down.",
         !samples.empty() && samples.front().stats.is_isolated);
  append_disk_families(samples.empty() ? DiskBacklog{} : samples.front().stats.disk, node.store,
                       families);
  append("vordb_ready", "1 if this node serves requests, as reported by /readyz, otherwise 0.",
         node.is_ready);
  append(
      "vordb_unavailable_partitions",
      "Partitions in which this node cannot reach the read or write quorum of at least one bucket.",
      node.unavailable_partitions);
  append("vordb_homeless_partitions",
         "Partitions in which a Redis database with W + R > N has no home replica that this node "
         "can use.",
         node.homeless_partitions);
  families->push_back(
      family("vordb_build_info", "Always 1; the label is the version of this node.", kGauge));
  add(families->back(), {{"version", node.version}}, 1);
  append("vordb_moving_partitions", "Partitions that are moving to new owners.",
         node.moving_partitions);
  append("vordb_draining_partitions",
         "Partitions whose former owners are still handing off data to the new owners.",
         node.draining_partitions);
  append("vordb_insecure",
         "1 if this node is reachable from other machines and lacks encryption or authentication, "
         "otherwise 0; /status lists the missing protections.",
         node.is_insecure);
  append("vordb_recorder_active",
         "1 if the flight recorder is recording on all shards, otherwise 0.", node.is_recording);
  families->push_back(single_value_family(
      "vordb_recorder_errors_total",
      "Errors that stopped a shard's flight recorder or prevented it from resuming.",
      prometheus::MetricType::Counter, double(node.recorder_errors)));
  if (node.certificate_seconds_left) {
    families->push_back(single_value_family(
        "vordb_certificate_expires_seconds",
        "Seconds until the TLS certificate served to clients expires; negative if expired.", kGauge,
        double(*node.certificate_seconds_left)));
  }
  append_other_members(stats, node.other_members, families);
  families->push_back(rejected_messages(stats));
  families->push_back(convergence_lags(stats.convergence));
  if (node.peers) append_peer_families(*node.peers, families);
  append_site_families(node, families);
  append_usage_families(node, families);
  append_telemetry_families(samples, families);
}

}  // namespace vordb::io

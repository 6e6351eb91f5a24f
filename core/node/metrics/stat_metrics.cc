// The statistics of the shards, by name (declared in core/node/metrics/metrics.h).
#include <algorithm>

#include "core/node/metrics/metrics.h"

namespace vordb {
namespace {

constexpr StatMetric kStatMetrics[] = {
    {&ShardStats::cache_hits, "vordb_cache_hit_total",
     "Key cache hits, including lookups by writes.", StatKind::kCounter},
    {&ShardStats::cache_misses, "vordb_cache_miss_total",
     "Key cache misses, including lookups by writes.", StatKind::kCounter},
    {&ShardStats::cache_bytes, "vordb_cache_bytes",
     "Bytes in the in-memory key caches of all shards.", StatKind::kGauge},
    {&ShardStats::spilled_records, "vordb_dot_log_spilled_records_total",
     "Replication log records that were moved from memory to disk, because a peer lagged or needed "
     "a repair."},
    {&ShardStats::keys_purged, "vordb_keys_purged_total",
     "Expired keys, register tombstones and reset counter entries that were removed.",
     StatKind::kCounter},
    {&ShardStats::omitted_contexts, "vordb_contexts_withheld_total",
     "Responses that omitted the causal context because it exceeded 4 KiB.", StatKind::kCounter},
    {&ShardStats::commits, "vordb_commits_total", "Write batches committed to disk.",
     StatKind::kCounter},
    {&ShardStats::corrupt_vnodes, "vordb_corrupt_vnodes",
     "Partition replicas (vnodes) on this node that are out of service because their data is "
     "corrupt.",
     StatKind::kGauge},
    {&ShardStats::unready_vnodes, "vordb_unready_vnodes",
     "Partition replicas (vnodes) that this node owns but cannot serve, because it has not "
     "received "
     "their data yet.",
     StatKind::kGauge},
    {&ShardStats::salvaged_vnodes, "vordb_salvaged_vnodes_total",
     "Partitions that had lost all complete replicas, and that this node has assembled from "
     "partial "
     "copies.",
     StatKind::kCounter},
    {&ShardStats::hlc_lead_ms, "vordb_timestamp_lead_seconds",
     "How far this node's timestamps are ahead of its wall clock, in seconds.", StatKind::kGauge,
     true, 1000},
    {&ShardStats::waiting_operations, "vordb_waiting_operations",
     "Client requests in progress on this node, including queued ones.", StatKind::kGauge},
    {&ShardStats::queued_requests, "vordb_queued_requests",
     "Client requests queued because the limit on concurrent requests is reached.",
     StatKind::kGauge},
    {&ShardStats::shed_requests, "vordb_shed_requests_total",
     "Requests rejected because the node was overloaded.", StatKind::kCounter},
    {&ShardStats::deferred_retries, "vordb_deferred_retries_total",
     "Replica request retries postponed because the retry budget was exhausted.",
     StatKind::kCounter},
    {&ShardStats::dot_log_records, "vordb_dot_log_records",
     "Upper bound on the number of records in the replication logs (dot logs), which retain each "
     "write until all replicas have it.",
     StatKind::kGauge},
    {&ShardStats::catching_up_vnodes, "vordb_catching_up_vnodes",
     "Partition replicas (vnodes) on this node that are fetching missed writes, are waiting to do "
     "so, or have yet to hear from a reachable peer.",
     StatKind::kGauge},
    {&ShardStats::delta_messages, "vordb_gossip_delta_sent_total",
     "Messages (deltas) sent to replicate new writes to the other replicas.", StatKind::kCounter},
    {&ShardStats::delta_keys, "vordb_gossip_delta_keys_total",
     "Keys sent to replicate new writes to the other replicas.", StatKind::kCounter},
    {&ShardStats::delta_bytes, "vordb_gossip_delta_bytes_total",
     "Bytes sent to replicate new writes to the other replicas.", StatKind::kCounter},
    {&ShardStats::gossip_keys, "vordb_gossip_repair_keys_total",
     "Keys sent by anti-entropy to replicas that were missing updates.", StatKind::kCounter},
    {&ShardStats::gossip_bytes, "vordb_gossip_repair_bytes_total",
     "Bytes sent by anti-entropy to replicas that were missing updates.", StatKind::kCounter},
    {&ShardStats::read_repairs, "vordb_read_repairs_total",
     "Read repairs: reads that found a stale replica and triggered its update.",
     StatKind::kCounter},
    {&ShardStats::uncollected_entries, "vordb_due_entries",
     "Tombstones, counter resets and expiry records that are due for garbage collection but cannot "
     "be deleted yet, as of the last scan.",
     StatKind::kGauge},
    {&ShardStats::scrubbing_vnodes, "vordb_scrubbing_vnodes",
     "Partition replicas (vnodes) on this node that are being scrubbed (compared with another "
     "replica).",
     StatKind::kGauge},
    {&ShardStats::scrub_ranges, "vordb_scrub_ranges_total",
     "Key ranges that scrubs on this node have compared with all other replicas.",
     StatKind::kCounter},
    {&ShardStats::scrub_entries, "vordb_scrub_entries_total",
     "Entries that scrubs on this node have compared with all other replicas.", StatKind::kCounter},
    {&ShardStats::scrub_differences, "vordb_scrub_differences_total",
     "Entries that differed between replicas that had applied the same writes; should always be 0.",
     StatKind::kCounter},
    {&ShardStats::scrub_repairs, "vordb_scrub_repairs_total",
     "Entries on this node that a scrub has replaced with the copy of other replicas.",
     StatKind::kCounter},
    {&ShardStats::scrub_unresolved_keys, "vordb_scrub_unresolved_keys",
     "Keys whose replicas differ and need an operator's decision; at most 16 per partition.",
     StatKind::kGauge},
    {&ShardStats::scrub_age_ms, "vordb_scrub_age_seconds",
     "Longest time since a scrub verified a partition replica on this node, among those ever "
     "verified.",
     StatKind::kGauge, true, 1000},
    {&ShardStats::unverified_vnodes, "vordb_unverified_vnodes",
     "Partition replicas (vnodes) on this node that no scrub has verified yet.", StatKind::kGauge},
    {&ShardStats::scrubs_abandoned, "vordb_scrubs_given_up_total",
     "Scrubs (full comparisons of replicas) abandoned because a replica did not respond or lagged, "
     "or "
     "the partition was moving.",
     StatKind::kCounter},
    {&ShardStats::unacknowledged_dots, "vordb_unacknowledged_dots",
     "Replication backlog: writes (dots) not yet acknowledged by the replica that is furthest "
     "behind, summed over this node's partition replicas.",
     StatKind::kGauge},
    {&ShardStats::stable_lag_ms, "vordb_convergence_lag_seconds",
     "Replication lag in seconds: the current time minus the time up to which all replicas have "
     "all writes, for the partition that is furthest behind; 0 if all have converged.",
     StatKind::kGauge, true, 1000},
    {&ShardStats::ignored_future_messages, "vordb_ignored_future_messages_total",
     "Replication messages from other sites that were ignored because their timestamps were too "
     "far "
     "ahead of this node's clock.",
     StatKind::kCounter},
    {&ShardStats::home_vnodes, "vordb_home_vnodes",
     "Partition replicas (vnodes) on this node that are homes, and so execute Redis commands.",
     StatKind::kGauge},
    {&ShardStats::waiting_home_vnodes, "vordb_waiting_home_vnodes",
     "Homes on this node that have yet to confirm that they have the writes of all other replicas.",
     StatKind::kGauge},
    {&ShardStats::lost_members, "vordb_lost_members_total",
     "Members whose data was lost: they were removed without a handoff, or rebuilt after "
     "corruption.",
     StatKind::kCounter, true},
    {&ShardStats::started_after_failure, "vordb_started_after_failure",
     "1 if this node's previous process exited without handing over its homes, otherwise 0.",
     StatKind::kGauge, true},
    {&ShardStats::moving_vnodes, "vordb_moving_vnodes",
     "Partition replicas (vnodes) on this node whose partition is moving to new owners.",
     StatKind::kGauge},
    {&ShardStats::receiving_vnodes, "vordb_receiving_vnodes",
     "Partition replicas (vnodes) that are moving to this node.", StatKind::kGauge},
    {&ShardStats::caught_up_vnodes, "vordb_counting_vnodes",
     "Partition replicas (vnodes) that are moving to this node and have received enough data to "
     "count towards the quorum that completes the move.",
     StatKind::kGauge},
    {&ShardStats::draining_vnodes, "vordb_draining_vnodes",
     "Partition replicas (vnodes) that this node no longer owns and is still handing off to the "
     "new owners.",
     StatKind::kGauge},
    {&ShardStats::fetching_vnodes, "vordb_fetching_vnodes",
     "Partition replicas (vnodes) on this node that are receiving a full copy (snapshot) from "
     "another replica.",
     StatKind::kGauge},
    {&ShardStats::handoff_received_bytes, "vordb_handoff_received_bytes_total",
     "Bytes received in snapshots (full copies) of partition replicas.", StatKind::kCounter},
    {&ShardStats::handoff_sent_bytes, "vordb_handoff_sent_bytes_total",
     "Bytes sent in snapshots (full copies) of partition replicas.", StatKind::kCounter},
    {&ShardStats::handoff_received_entries, "vordb_handoff_received_entries_total",
     "Entries received in snapshots (full copies) of partition replicas.", StatKind::kCounter},
};

}  // namespace

std::span<const StatMetric> stat_metrics() { return kStatMetrics; }

ShardStats sum_stats(const std::vector<ShardSample>& samples) {
  ShardStats sum;
  for (const ShardSample& sample : samples) {
    sum.vnodes += sample.stats.vnodes;
    sum.unsynchronized_vnodes += sample.stats.unsynchronized_vnodes;
    sum.convergence.add(sample.stats.convergence);
    for (const auto& [reason, count] : sample.stats.rejected_messages)
      sum.rejected_messages[reason] += count;
    for (const auto& [node, peer] : sample.stats.peers) {
      PeerStats& into = sum.peers[node];
      into.unacknowledged_dots += peer.unacknowledged_dots;
      into.lag_ms = std::max(into.lag_ms, peer.lag_ms);
      if (peer.clock_ahead_ms) into.clock_ahead_ms = peer.clock_ahead_ms;
    }
    for (const StatMetric& row : kStatMetrics) {
      const uint64_t value = sample.stats.*row.member;
      sum.*row.member = row.use_max ? std::max(sum.*row.member, value) : sum.*row.member + value;
    }
  }
  return sum;
}

std::vector<std::pair<std::string, uint64_t>> handoff_stats(const ShardStats& stats) {
  return {{"receiving_here", stats.receiving_vnodes},
          {"counting_here", stats.caught_up_vnodes},
          {"fetching_here", stats.fetching_vnodes},
          {"handing_over_here", stats.draining_vnodes},
          {"received_bytes", stats.handoff_received_bytes},
          {"received_entries", stats.handoff_received_entries},
          {"sent_bytes", stats.handoff_sent_bytes}};
}

std::vector<std::pair<std::string, uint64_t>> repair_stats(const ShardStats& stats) {
  return {{"delta_messages_sent", stats.delta_messages},
          {"delta_keys_sent", stats.delta_keys},
          {"delta_bytes_sent", stats.delta_bytes},
          {"repair_keys_sent", stats.gossip_keys},
          {"repair_bytes_sent", stats.gossip_bytes},
          {"read_repairs", stats.read_repairs},
          {"due_entries", stats.uncollected_entries},
          {"scrubs_under_way", stats.scrubbing_vnodes},
          {"scrub_ranges_equal", stats.scrub_ranges},
          {"scrub_entries_equal", stats.scrub_entries},
          {"scrub_ranges_different", stats.scrub_differences},
          {"scrub_repairs", stats.scrub_repairs},
          {"scrubs_given_up", stats.scrubs_abandoned},
          {"unacknowledged_dots", stats.unacknowledged_dots},
          {"convergence_lag_ms", stats.stable_lag_ms},
          {"corrupt_vnodes", stats.corrupt_vnodes}};
}

}  // namespace vordb

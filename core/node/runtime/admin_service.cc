#include "core/node/runtime/admin_service.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "core/base/host_port.h"
#include "core/cluster/config/acceptors.h"
#include "core/cluster/config/bucket_updates.h"
#include "core/cluster/config/partition_moves.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/node/activity/node_activity.h"
#include "core/node/admin/cluster_plan.h"
#include "core/node/peer/peer_link_pool.h"
#include "core/node/runtime/shard_loop.h"

namespace vordb {
namespace {

// After this time, a change fails with outcome `unknown`, although it may still take effect. For a
// join, the time to connect to the seed is not included.
constexpr uint64_t kPendingChangeTimeoutMs = 35'000;
// How long a user change waits for confirmation from the members: three default heartbeat
// intervals.
constexpr uint64_t kConfirmationUs = 3'000'000;
// How long a change of quorums waits while a member is unreachable.
constexpr uint64_t kBucketUpdateUs = 30'000'000;
constexpr uint64_t kReportTimeoutUs = 2'000'000;
constexpr uint64_t kMemberPollMs = 50;

std::string name_of(const Configuration& configuration, NodeNumber node) {
  const Member* member = configuration.member(node);
  return member ? member->node_id : "node " + std::to_string(node);
}

std::vector<std::string> names_of(const Configuration& configuration,
                                  const std::vector<NodeNumber>& nodes) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const NodeNumber node : nodes) names.push_back(name_of(configuration, node));
  return names;
}

uint32_t partitions_of(const Configuration& configuration, NodeNumber node) {
  return uint32_t(std::count_if(
      configuration.partitions.begin(), configuration.partitions.end(),
      [node, site = configuration.site_of(node)](const Partition& partition) {
        return site < partition.sites.size() && contains(partition.sites[site].owners, node);
      }));
}

ClientError change_timeout_error() {
  return {ErrorCode::kUnavailable, Outcome::kUnknown,
          "timed out waiting for the cluster to commit the change",
          "it may still take effect; check /admin/members"};
}

ClientError unreachable_error(const std::string& address, const std::string& reason) {
  return {ErrorCode::kUnavailable, Outcome::kRejected, address + ": " + reason,
          "check that a node is running at this address and that the port is its cluster port"};
}

}  // namespace

// Visits the shards in reverse order, so that it ends on the first one's thread.
void AdminService::gather(SamplesCallback done, std::vector<ShardSample> samples) {
  ShardLoop& shard = *shards_[shards_.size() - 1 - samples.size()];
  samples.reserve(shards_.size());
  shard.post([this, &shard, done = std::move(done), samples = std::move(samples)]() mutable {
    samples.push_back(shard.sample());
    if (samples.size() < shards_.size()) return gather(std::move(done), std::move(samples));
    std::ranges::reverse(samples);
    done(samples);
  });
}

void AdminService::with_configuration(std::function<void(const Configuration&)> task) {
  shards_.front()->post(
      [this, task = std::move(task)] { task(*shards_.front()->configuration()); });
}

// Returns null until this node has joined. Runs on shard 0's thread.
const Member* AdminService::local_member(const Configuration& configuration) const {
  return configuration.member(shards_.front()->node());
}

std::vector<const Member*> AdminService::other_members(const Configuration& configuration) const {
  std::vector<const Member*> others;
  for (const Member& member : configuration.members) {
    if (member.node != shards_.front()->node() && member.status != MemberStatus::kRemoved)
      others.push_back(&member);
  }
  return others;
}

bool AdminService::is_connected(const Member& member, const ShardStats& first_shard) const {
  return peers_.is_connected(member.address) &&
         !contains(first_shard.unresponsive_members, member.node);
}

bool AdminService::is_reachable(const Member& member, const ShardStats& first_shard) const {
  return peers_.is_connected(member.address) &&
         !contains(first_shard.suspected_members, member.node);
}

NodeStats AdminService::stats(const std::vector<ShardSample>& samples) {
  const std::shared_ptr<const Configuration> configuration = shards_.front()->configuration();
  NodeStats stats;
  stats.ring_version = configuration->epoch;
  const Member* own = local_member(*configuration);
  if (own) stats.partitions_owned = partitions_of(*configuration, own->node);
  std::set<NodeNumber> available;
  const NodeStatus status = build_status(samples);
  stats.is_ready = status.is_serving && !status.is_draining && !status.is_cut_off;
  if (own && status.is_serving) available.insert(own->node);
  for (const Member* member : other_members(*configuration)) {
    const LinkStats link = peers_.stats(member->address);
    stats.other_members.push_back({member->node, member->node_id,
                                   is_connected(*member, samples.front().stats), link.queued_bytes,
                                   link.queue_full_drops});
    if (is_reachable(*member, samples.front().stats)) available.insert(member->node);
  }
  const SiteId site = configuration->site_of(shards_.front()->node());
  const auto is_available = [&](NodeNumber node) { return available.contains(node); };
  stats.unavailable_partitions = count_unavailable_partitions(*configuration, site, is_available);
  stats.homeless_partitions = count_homeless_partitions(*configuration, site, is_available);
  stats.site = options_.site;
  stats.other_sites = status.other_sites;
  stats.version = process_.version;
  const HandoffInfo handoff = build_handoff_info(*configuration);
  stats.moving_partitions = handoff.moves.size();
  stats.draining_partitions = handoff.draining_partitions;
  stats.certificate_seconds_left = platform_.certificate_seconds_left();
  stats.is_insecure = !process_.missing_protections.empty();
  stats.peers = &peers_.shared().counters;
  stats.store = platform_.store_stats();
  stats.slow_requests = activity_.slow_request_count();
  stats.unsupported_features = activity_.unsupported_features();
  const pb::UsageReport usage = platform_.usage().value_or(pb::UsageReport());
  stats.disk_bytes = usage.disk_bytes();
  for (const pb::BucketUsageReport& share : usage.buckets()) {
    if (const Bucket* bucket = configuration->bucket(share.bucket_id()))
      stats.buckets.emplace_back(bucket->config.name, share);
  }
  return stats;
}

NodeStatus AdminService::membership_status(const Configuration& configuration) const {
  NodeStatus status;
  status.node_id = options_.node_id;
  status.site = options_.site;
  status.redis_port = process_.redis_port;
  status.missing_protections = process_.missing_protections;
  status.ring_version = configuration.epoch;
  const Member* own = local_member(configuration);
  status.is_serving = false;
  if (configuration.epoch == 0 || !own || own->status == MemberStatus::kJoining) {
    const bool bootstrapping = configuration.epoch == 0 && !options_.initial_members.empty();
    status.state = bootstrapping ? "founding" : "joining";
  } else if (own->status == MemberStatus::kRemoved) {
    status.state = "left";
  } else {
    status.state = own->status == MemberStatus::kLeaving ? "leaving" : "running";
    status.is_serving = true;
  }
  // Vnodes are created lazily with their first key, so count the owned partitions instead.
  if (own) status.num_vnodes = partitions_of(configuration, own->node);
  return status;
}

// Explains to the operator why the node is not serving requests.
std::string AdminService::not_serving_reason(const std::string& state,
                                             const Configuration& configuration,
                                             const ShardStats& stats) const {
  if (state == "disk_stalled") {
    return "a disk operation has been pending for " + std::to_string(stats.disk.age_us / 1000) +
           " ms; check the data_dir volume";
  }
  if (state == "starting") {
    const std::string names = absl::StrJoin(names_of(configuration, stats.awaited_members), ", ");
    if (configuration.members.size() == 1)
      return "listening for a cluster that expects a member at this address";
    return names.empty() ? "contacting the other members"
                         : "waiting for other members to acknowledge this node's startup: " + names;
  }
  if (state == "site_incomplete")
    return "site " + options_.site +
           " is joining or leaving the cluster, and lacks replicas; see `vordb-cli cluster "
           "handoff`";
  if (state == "founding") return "waiting for the other nodes in initial_members";
  if (state == "quarantined")
    return "this node's logical clock (HLC) is too far ahead of the other members; see its log for "
           "the remedy";
  if (state == "displaced") return stats.displacement_reason;
  if (state == "copy")
    return "the data directory is a clone or an outdated copy, such as a restored backup; see the "
           "node's log";
  if (state == "left") {
    return cluster::member_by_id(configuration, options_.node_id)
               ? "this node was replaced by another with the same node_id; its data is kept"
               : "this node has left its cluster or was removed; keep it running until the members "
                 "no longer list it. Data that it has not handed off is kept. To export it, run "
                 "`vordb-cli cluster force` "
                 "on this node, which creates a separate cluster, and then `vordb-cli dump --r 1`";
  }
  if (!stats.joining_reason.empty()) return stats.joining_reason;
  if (configuration.epoch != 0) return "waiting to be admitted to the cluster";
  return options_.seed_nodes.empty()
             ? "this node is not in a cluster"
             : "this node has not yet been admitted by any of the seed_nodes";
}

NodeStatus AdminService::build_status(const std::vector<ShardSample>& samples) const {
  const std::shared_ptr<const Configuration> configuration = shards_.front()->configuration();
  NodeStatus status = membership_status(*configuration);
  uint32_t vnodes = 0;
  for (const ShardSample& sample : samples) {
    vnodes += sample.stats.vnodes;
    const ServiceLevel service = sample.stats.service;
    if (is_waiting_to_serve(service)) status.state = "starting";
    if (service == ServiceLevel::kQuarantined) status.state = "quarantined";
    if (service == ServiceLevel::kNoData) status.state = "joining";
    if (service == ServiceLevel::kClone) status.state = "copy";
    if (service == ServiceLevel::kDisplaced) status.state = "displaced";
    if (is_waiting_to_serve(service) || has_no_vnodes(service)) status.is_serving = false;
  }
  const ShardStats& first = samples.front().stats;
  if (status.is_serving && !first.has_site_replicas) {
    status.state = "site_incomplete";
    status.is_serving = false;
  }
  if (configuration->has_several_sites())
    status.other_sites =
        site_lags(*configuration, shards_.front()->node(), first, sum_stats(samples).peers);
  if (first.disk.is_stalled()) {
    status.state = "disk_stalled";
    status.is_serving = false;
  }
  status.is_isolated = status.is_serving && first.is_isolated;
  if (!status.is_serving) status.reason = not_serving_reason(status.state, *configuration, first);
  status.num_vnodes = std::max(status.num_vnodes, vnodes);
  status.is_cut_off = status.is_serving && first.is_cut_off;
  if (status.is_cut_off) {
    status.state = "cut_off";
    status.reason =
        "this node reaches too few members of its site for the default consistency level; start "
        "them, or repair the network";
  }
  status.is_draining = activity_.draining_since_us() != 0;
  if (status.is_draining && status.is_serving) {
    status.state = "draining";
    status.reason = "the node is about to stop, or was drained by an operator";
  }
  return status;
}

void AdminService::status(AdminCallback<NodeStatus> done) {
  gather([this, done = std::move(done)](const std::vector<ShardSample>& samples) {
    done(build_status(samples));
  });
}

pb::NodeReport AdminService::build_report(const std::vector<ShardSample>& samples) const {
  const ShardStats& first = samples.front().stats;
  const uint64_t now_us = system_.steady_us();
  pb::NodeReport report;
  report.set_node_id(options_.node_id);
  report.set_cluster(shards_.front()->configuration()->cluster_hash());
  report.set_version(process_.version);
  report.set_uptime_ms((now_us - start_us_) / 1000);
  const NodeStatus status = build_status(samples);
  report.set_state(status.state);
  report.set_is_serving(status.is_serving);
  report.set_reason(status.reason);
  for (const Member* member : other_members(*shards_.front()->configuration())) {
    if (!is_reachable(*member, first)) report.add_unreachable_members(member->node_id);
  }

  for (const SiteLag& lag : status.other_sites) {
    pb::SiteLagReport* out = report.add_sites();
    out->set_site(lag.site);
    out->set_reachable(lag.is_reachable);
    out->set_lag_ms(lag.lag_ms);
    out->set_round_trip_us(lag.round_trip_us);
  }
  const ShardStats stats = sum_stats(samples);
  report.set_replication_lag_ms(stats.stable_lag_ms);
  report.set_catching_up_vnodes(std::max(stats.catching_up_vnodes, stats.unsynchronized_vnodes));
  report.set_corrupt_vnodes(stats.corrupt_vnodes);
  report.set_unready_vnodes(stats.unready_vnodes);
  report.set_salvaged_vnodes(stats.salvaged_vnodes);
  report.set_hlc_lead_ms(stats.hlc_lead_ms);
  report.set_scrub_differences(stats.scrub_unresolved_keys);
  const StoreStats store = platform_.store_stats();
  report.set_has_corrupt_store(store.has_corruption);
  report.set_disk_free_bytes(store.free_bytes);
  report.set_disk_reserve_bytes(store.reserve_bytes);
  report.set_disk_pending_ms(first.disk.age_us / 1000);

  const DescriptorBudget& limits = process_.descriptors;
  report.set_open_file_limit(limits.limit);
  if (limits.has_reduced_connections)
    report.set_recommended_open_file_limit(limits.recommended_limit);
  const ShardMetrics metrics = sum_metrics(samples);
  const auto percent = [&](Protocol protocol, uint32_t limit) {
    return std::min(100u, uint32_t(100 * metrics.connections(protocol).open / std::max(limit, 1u)));
  };
  report.set_connections_percent(std::max({percent(Protocol::kTcp, limits.tcp_connections),
                                           percent(Protocol::kRedis, limits.redis_connections),
                                           percent(Protocol::kHttp, limits.http_connections)}));
  if (metrics.last_unavailable_us() != 0)
    report.set_ms_since_unavailable((now_us - metrics.last_unavailable_us()) / 1000);

  if (const std::optional<int64_t> seconds = platform_.certificate_seconds_left())
    report.set_certificate_seconds_left(*seconds);
  for (const std::string& name : process_.missing_protections) report.add_missing_protections(name);
  activity_.add_to(report);
  if (std::optional<pb::UsageReport> usage = platform_.usage())
    *report.mutable_usage() = *std::move(usage);
  return report;
}

void AdminService::report(std::function<void(const pb::NodeReport&)> done) {
  platform_.await_usage(shards_.front()->loop(), [this, done = std::move(done)] {
    gather([this, done](const std::vector<ShardSample>& samples) { done(build_report(samples)); });
  });
}

void AdminService::health(AdminCallback<ClusterHealth> done) {
  request_reports([this, done = std::move(done)](uint64_t since_us, const auto& samples) {
    done(build_health(samples, since_us));
  });
}

void AdminService::member_reports(AdminCallback<MemberReports> done) {
  request_reports([this, done = std::move(done)](uint64_t since_us, const auto& samples) {
    MemberReports all{shards_.front()->configuration(), shards_.front()->node()};
    all.reports[all.self] = build_report(samples);
    for (const Member* member : other_members(*all.configuration)) {
      if (std::optional<pb::NodeReport> report = report_of(*member, since_us))
        all.reports[member->node] = *std::move(report);
    }
    done(std::move(all));
  });
}

// Another node may have taken over the member's address.
std::optional<pb::NodeReport> AdminService::report_of(const Member& member,
                                                      uint64_t since_us) const {
  const PeerLink* link = peers_.link(member.address);
  std::optional<pb::NodeReport> report = link ? link->report_since(since_us) : std::nullopt;
  if (report && (report->node_id() != member.node_id ||
                 report->cluster() != shards_.front()->configuration()->cluster_hash()))
    return std::nullopt;
  return report;
}

void AdminService::request_reports(ReportsCallback done) {
  with_configuration([this, done = std::move(done)](const Configuration& configuration) {
    const uint64_t start_us = system_.steady_us();
    for (const Member* member : other_members(configuration)) {
      if (PeerLink* link = peers_.link(member->address)) link->request_report();
    }
    platform_.await_usage(shards_.front()->loop(),
                          [this, start_us, done] { await_reports(start_us, done); });
  });
}

void AdminService::await_reports(uint64_t start_us, const ReportsCallback& done) {
  ShardLoop& first = *shards_.front();
  const auto is_awaited = [&](const Member* member) {
    const PeerLink* link = peers_.link(member->address);
    return link && link->is_connected() && !link->report_since(start_us);
  };
  if (system_.steady_us() >= start_us + kReportTimeoutUs ||
      std::ranges::none_of(other_members(*first.configuration()), is_awaited)) {
    return gather(
        [start_us, done](const std::vector<ShardSample>& samples) { done(start_us, samples); });
  }
  first.loop().post_after(kMemberPollMs, [this, start_us, done] { await_reports(start_us, done); });
}

ClusterHealth AdminService::build_health(const std::vector<ShardSample>& samples,
                                         uint64_t reports_since_us) const {
  const std::shared_ptr<const Configuration> configuration = shards_.front()->configuration();
  const ShardStats& first = samples.front().stats;
  HealthInput input{
      *configuration, build_report(samples), {}, options_.max_clock_drift_ms, first.outsiders};
  input.members[shards_.front()->node()] = {input.local, 0};
  for (const Member* member : other_members(*configuration)) {
    const PeerLink* link = peers_.link(member->address);
    if (!link) continue;
    MemberObservation& seen = input.members[member->node];
    seen.report = link->report_since(reports_since_us);
    // Another node may have taken over the member's address.
    seen.is_in_other_cluster = seen.report && seen.report->cluster() != 0 &&
                               seen.report->cluster() != input.local.cluster();
    if (seen.is_in_other_cluster || (seen.report && seen.report->node_id() != member->node_id))
      seen.report.reset();
    const auto peer = first.peers.find(member->node);
    if (peer != first.peers.end() && peer->second.clock_ahead_ms)
      seen.clock_offset_ms = -*peer->second.clock_ahead_ms;
  }
  return evaluate_health(input);
}

void AdminService::members(AdminCallback<MembersInfo> done) {
  gather([this, done = std::move(done)](const std::vector<ShardSample>& samples) {
    const Configuration& configuration = *shards_.front()->configuration();
    const std::vector<NodeNumber> voters = cluster::acceptors(configuration);
    MembersInfo all;
    all.plaintext_peer_connections = peers_.shared().counters.plaintext_connections;
    for (const ShardSample& sample : samples) {
      for (const Protocol protocol : {Protocol::kHttp, Protocol::kTcp, Protocol::kRedis})
        all.plaintext_client_connections += sample.metrics.connections(protocol).plaintext_open;
    }
    for (const Member& member : configuration.members) {
      if (member.status == MemberStatus::kRemoved) continue;
      MemberInfo info;
      info.node_id = member.node_id;
      info.address = member.address;
      info.site = member.site;
      info.zone = member.zone;
      info.status = to_string(member.status);
      info.node = member.node;
      info.is_voter = contains(voters, member.node);
      info.incarnation = member.admission_epoch;
      info.partitions_owned = partitions_of(configuration, member.node);
      const bool is_self = member.node_id == options_.node_id;
      const LinkStats link = peers_.stats(member.address);
      info.is_connected = is_self || is_connected(member, samples.front().stats);
      info.is_encrypted = is_self ? peers_.shared().security.is_enabled() : link.is_encrypted;
      info.features = member.features;
      all.members.push_back(std::move(info));
    }
    done(std::move(all));
  });
}

void AdminService::ring(AdminCallback<RingInfo> done) {
  with_configuration([this, done = std::move(done)](const Configuration& configuration) {
    RingInfo ring;
    ring.version = configuration.epoch;
    ring.features = configuration.enabled_features;
    const Member* own = local_member(configuration);
    if (own) ring.partitions_owned = partitions_of(configuration, own->node);
    for (const Partition& partition : configuration.partitions) {
      std::vector<NodeNumber> owners, next_owners;
      for (const SitePartition& site : partition.sites) {
        owners.insert(owners.end(), site.owners.begin(), site.owners.end());
        if (partition.is_moving())
          next_owners.insert(next_owners.end(), site.target().begin(), site.target().end());
      }
      ring.partitions.push_back({partition.partition_version, names_of(configuration, owners),
                                 names_of(configuration, next_owners)});
    }
    done(std::move(ring));
  });
}

HandoffInfo AdminService::build_handoff_info(const Configuration& configuration) const {
  HandoffInfo info;
  info.version = configuration.epoch;
  const Member* own = local_member(configuration);
  for (size_t p = 0; p < configuration.partitions.size(); ++p) {
    const Partition& partition = configuration.partitions[p];
    info.draining_partitions += partition.draining_owners.empty() ? 0 : 1;
    info.local_draining_partitions += own && contains(partition.draining_owners, own->node) ? 1 : 0;
    for (const SitePartition& site : partition.sites) {
      if (site.move_epoch == 0) continue;
      info.moves.push_back({uint32_t(p), site.move_epoch, names_of(configuration, site.owners),
                            names_of(configuration, site.next_owners)});
    }
  }
  return info;
}

void AdminService::handoff_status(AdminCallback<HandoffInfo> done) {
  gather([this, done = std::move(done)](const std::vector<ShardSample>& samples) {
    const std::shared_ptr<const Configuration> configuration = shards_.front()->configuration();
    HandoffInfo info = build_handoff_info(*configuration);
    info.unresponsive_members = names_of(
        *configuration,
        cluster::blocking_members(*configuration, samples.front().stats.suspected_members));
    for (const Member& member : configuration->members) {
      if (member.status == MemberStatus::kJoining) info.joining_nodes.push_back(member.node_id);
    }
    const ServiceLevel service = samples.front().stats.service;
    if (configuration->epoch == 0 || service == ServiceLevel::kReadOnly ||
        service == ServiceLevel::kNoData)
      info.joining_nodes.push_back(options_.node_id);
    info.stats = handoff_stats(sum_stats(samples));
    done(std::move(info));
  });
}

void AdminService::repair_status(AdminCallback<RepairInfo> done) {
  gather([done = std::move(done)](const std::vector<ShardSample>& samples) {
    done({repair_stats(sum_stats(samples))});
  });
}

void AdminService::preview_change(PlanRequest request, AdminCallback<PlanInfo> done) {
  with_configuration([this, request = std::move(request),
                      done = std::move(done)](const Configuration& configuration) {
    done(plan_change(configuration, request, shards_.front()->stats()));
  });
}

// ---- admin commands

void AdminService::change_cluster(ClusterChange change, AdminCallback<AdminOutcome> done) {
  if (change.kind == ClusterChange::Kind::kJoin)
    return join_via_seed(std::move(change), std::move(done));
  if (change.kind == ClusterChange::Kind::kBucket) {
    done = [this, update = change.bucket, deadline_us = system_.steady_us() + kBucketUpdateUs,
            respond = std::move(done)](AdminOutcome outcome) {
      if (outcome.error) return respond(std::move(outcome));
      shards_.front()->post([=, this] { await_bucket_update(update, deadline_us, respond); });
    };
  }
  if (change.kind == ClusterChange::Kind::kUser) {
    done = [this, respond = std::move(done)](AdminOutcome outcome) {
      if (outcome.error) return respond(std::move(outcome));
      with_configuration([this, respond](const Configuration& configuration) {
        await_members(configuration.epoch, system_.steady_us() + kConfirmationUs,
                      [respond, users = configuration.users](AdminOutcome confirmed) {
                        confirmed.users = users;
                        respond(std::move(confirmed));
                      });
      });
    };
  }
  if (change.node.empty() && change.site.empty() && change.survivors.empty())
    change.node = options_.node_id;
  shards_.front()->post([this, change = std::move(change), done = std::move(done)]() mutable {
    if (change.kind == ClusterChange::Kind::kStop || change.kind == ClusterChange::Kind::kResume)
      return change_draining(std::move(change), std::move(done));
    submit_change(std::move(change), std::move(done));
  });
}

void AdminService::change_draining(ClusterChange change, AdminCallback<AdminOutcome> done) {
  if (is_shutting_down_) {
    return done(
        {.error = ClientError{ErrorCode::kNotReady, Outcome::kRejected,
                              "this node is shutting down", "start it again once it has exited"}});
  }
  activity_.set_draining(change.kind == ClusterChange::Kind::kStop);
  if (change.kind == ClusterChange::Kind::kStop) {
    // The node is draining in any case.
    done = [respond = std::move(done)](AdminOutcome outcome) {
      if (const std::optional<ClientError> error = std::exchange(outcome.error, std::nullopt))
        outcome.warnings = {"cannot hand over the home replicas of Redis keys: " + error->message};
      respond(std::move(outcome));
    };
  }
  submit_change(std::move(change), std::move(done));
}

void AdminService::await_members(uint64_t epoch, uint64_t deadline_us,
                                 const AdminCallback<AdminOutcome>& done) {
  ShardLoop& first = *shards_.front();
  std::map<NodeNumber, PeerStats> peers = first.stats().peers;
  std::vector<std::string> unconfirmed;
  for (const Member* member : other_members(*first.configuration())) {
    if (peers[member->node].epoch < epoch) unconfirmed.push_back(member->node_id);
  }
  if (unconfirmed.empty() || system_.steady_us() >= deadline_us)
    return done({.unconfirmed_members = unconfirmed});
  first.loop().post_after(
      kMemberPollMs, [this, epoch, deadline_us, done] { await_members(epoch, deadline_us, done); });
}

void AdminService::await_bucket_update(const BucketUpdate& update, uint64_t deadline_us,
                                       const AdminCallback<AdminOutcome>& done) {
  ShardLoop& first = *shards_.front();
  const std::shared_ptr<const Configuration> configuration = first.configuration();
  const Bucket* bucket = cluster::bucket_to_update(*configuration, update);
  if (!bucket || cluster::updated_quorums(*bucket, update) != bucket->target_quorums()) {
    return done({ClientError{ErrorCode::kConflict, Outcome::kUnknown,
                             "another command has changed or deleted the bucket meanwhile",
                             "check its settings with `vordb-cli bucket show`"}});
  }
  if (!bucket->change)
    return await_members(configuration->epoch, system_.steady_us() + kConfirmationUs, done);
  if (first.stats().suspected_members.empty()) deadline_us = system_.steady_us() + kBucketUpdateUs;
  if (system_.steady_us() >= deadline_us) {
    return done({ClientError{
        ErrorCode::kUnavailable, Outcome::kUnknown,
        "the change has begun, but waits until every replica has all earlier writes",
        "it continues in the background, and `vordb-cli check` shows what it waits for; repeat the "
        "command to keep waiting, or set the old quorums to cancel it"}});
  }
  first.loop().post_after(kMemberPollMs, [this, update, deadline_us, done] {
    await_bucket_update(update, deadline_us, done);
  });
}

void AdminService::join_via_seed(ClusterChange change, AdminCallback<AdminOutcome> done) {
  // A script may send the command at once, while a new node still listens for former peers (C37).
  // That continues in the background if they have displaced it.
  ShardLoop& first = *shards_.front();
  const ServiceLevel service = first.stats().service;
  const bool may_listen = system_.steady_us() < start_us_ + 2000 * options_.first_start_wait_ms;
  if (first.configuration()->members.size() == 1 &&
      (service == ServiceLevel::kStarting || (service == ServiceLevel::kDisplaced && may_listen)))
    return first.loop().post_after(kMemberPollMs,
                                   [this, change, done] { join_via_seed(change, done); });
  const std::optional<Seed> seed = parse_seed(change.node);
  if (!seed) return done({unreachable_error(change.node, "invalid address")});
  const std::string name = seed->name;
  const std::string address = seed->address;
  PeerLink* const link = peers_.link(address);
  if (!link) return done({unreachable_error(address, "this node is stopping")});
  link->ensure_connected([this, change = std::move(change), done = std::move(done), name, address](
                             const pb::PeerHello* peer, const std::string& reason) mutable {
    if (!peer) return done({unreachable_error(address, reason)});
    if (!name.empty() && peer->node_id() != name) {
      return done({ClientError{ErrorCode::kConflict, Outcome::kRejected,
                               "the node at " + address + " does not have node_id " + name, ""}});
    }
    shards_.front()->post([this, change = std::move(change), done = std::move(done)]() mutable {
      submit_change(std::move(change), std::move(done));
    });
  });
}

void AdminService::submit_change(ClusterChange change, AdminCallback<AdminOutcome> done) {
  change.request = ++last_request_id_;
  PendingCommand pending;
  pending.done = std::move(done);
  if (change.kind == ClusterChange::Kind::kLeave || change.kind == ClusterChange::Kind::kRemove ||
      change.kind == ClusterChange::Kind::kReplace || change.kind == ClusterChange::Kind::kForce)
    pending.warnings = plan_change(*shards_.front()->configuration(),
                                   {change.kind, change.node, "", change.site, change.survivors},
                                   shards_.front()->stats())
                           .warnings;
  if (change.kind != ClusterChange::Kind::kLeave && change.kind != ClusterChange::Kind::kStop) {
    pending.timeout_timer = std::make_unique<Timer>(shards_.front()->loop());
    pending.timeout_timer->start(kPendingChangeTimeoutMs, [this, request = change.request] {
      complete_command({request, change_timeout_error()});
    });
  }
  pending_commands_.emplace(change.request, std::move(pending));
  shards_.front()->change_cluster(change);
}

void AdminService::hand_over(AdminCallback<AdminOutcome> done) {
  shards_.front()->post([this, done = std::move(done)]() mutable {
    pending_commands_[++last_request_id_].done = std::move(done);
    shards_.front()->change_cluster({ClusterChange::Kind::kStop, last_request_id_, ""});
  });
}

void AdminService::complete_command(ClusterChangeReply reply) {
  const auto found = pending_commands_.find(reply.request);
  if (found == pending_commands_.end()) return;  // already timed out
  const AdminCallback<AdminOutcome> done = std::move(found->second.done);
  std::vector<std::string> warnings = std::move(found->second.warnings);
  pending_commands_.erase(found);
  done({.error = std::move(reply.error), .warnings = std::move(warnings)});
}

void AdminService::start_scrub(std::string trusted_node, AdminCallback<AdminOutcome> done) {
  with_configuration([this, name = std::move(trusted_node),
                      done = std::move(done)](const Configuration& configuration) {
    const Member* trusted = cluster::member_by_id(configuration, name);
    if (!trusted && !name.empty()) {
      return done({rejected(ErrorCode::kBadRequest, "no such member: " + name,
                            "`vordb-cli cluster members` lists the members")});
    }
    for (size_t shard = 0; shard < shards_.size(); ++shard) {
      shards_[shard]->deliver({Envelope{{ActorKind::kCoordinator, uint16_t(shard), {}},
                                        ScrubCommand{trusted ? trusted->node : 0}}});
    }
    done({});
  });
}

void AdminService::scrub_status(AdminCallback<ScrubInfo> done) {
  collect_scrub_reports(0, {}, done);
}

void AdminService::collect_scrub_reports(size_t shard, ScrubInfo info,
                                         const AdminCallback<ScrubInfo>& done) {
  if (shard == shards_.size()) {
    std::ranges::sort(info.partitions, {}, [](const ScrubReport& report) {
      return std::pair(report.placement.n, report.placement.partition);
    });
    return done(std::move(info));
  }
  shards_[shard]->post([this, shard, info = std::move(info), done]() mutable {
    info.configuration = shards_[shard]->configuration();
    if (shard == 0) info.time_ms = shards_[0]->shard().scrub_time_ms(system_.unix_us() / 1000);
    std::ranges::move(shards_[shard]->shard().scrub_reports(), std::back_inserter(info.partitions));
    collect_scrub_reports(shard + 1, std::move(info), done);
  });
}

void AdminService::largest_keys(bool start, AdminCallback<LargestKeys> done) {
  done(platform_.largest_keys(start));
}

void AdminService::compaction(bool start, AdminCallback<CompactionStatus> done) {
  done(platform_.compaction(start));
}

void AdminService::save_recording(AdminCallback<AdminOutcome> done) {
  shards_.front()->post([this, done = std::move(done)] {
    if (platform_.save_recording(done)) return;
    done({ClientError{ErrorCode::kConflict, Outcome::kRejected,
                      "the flight recorder is not running on this node",
                      "set recorder_mb and restart the node; if recorder_mb is already set, "
                      "see the node's log"}});
  });
}

void AdminService::metrics(AdminCallback<std::string> done) {
  platform_.await_usage(shards_.front()->loop(), [this, done = std::move(done)] {
    gather([this, done](const std::vector<ShardSample>& samples) {
      done(platform_.render_metrics(samples, stats(samples)));
    });
  });
}

}  // namespace vordb

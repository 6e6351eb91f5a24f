#include "core/node/admin/cluster_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "core/api/node_options.h"
#include "core/cluster/config/quorum.h"
#include "core/cluster/consensus/paxos.h"

namespace vordb {
namespace {

// Replication normally lags by a few anti-entropy rounds of 1 s.
constexpr uint64_t kMaxLagMs = 30'000;
constexpr uint64_t kSlowDiskMs = 1000;
constexpr uint32_t kMaxConnectionsPercent = 80;
constexpr uint64_t kRecentFailureMs = 10'000;
constexpr uint64_t kRecentUnsupportedMs = 600'000;
constexpr int64_t kSecondsPerDay = 86'400;
constexpr int64_t kCertificateWarningSeconds = 14 * kSecondsPerDay;
constexpr size_t kMaxListedNames = 5;

Quorum highest_quorum(const Bucket& bucket) {
  return joint(bucket.quorums().read, bucket.quorums().write);
}

std::string abbreviated_list(const std::vector<std::string>& names) {
  const size_t shown = std::min(names.size(), kMaxListedNames);
  return fmt::format("{}{}", fmt::join(std::span(names).first(shown), ", "),
                     shown < names.size() ? fmt::format(" and {} more", names.size() - shown) : "");
}

std::string count_of(size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

// Keeps the difference of two clock offsets from overflowing.
int64_t bounded(int64_t ms) { return std::clamp(ms, INT64_MIN / 4, INT64_MAX / 4); }

bool is_disk_full(const pb::NodeReport& report) {
  return report.disk_free_bytes() < report.disk_reserve_bytes();
}

bool is_serving(const MemberObservation& seen) { return seen.report && seen.report->is_serving(); }

// Such a site can still serve the other buckets, and other sites can serve this one.
bool is_site_too_small(const Configuration& configuration, SiteId site, const Bucket& bucket) {
  return configuration.has_several_sites() &&
         configuration.site_members(site).size() < highest_quorum(bucket).count;
}

class HealthEvaluator {
 public:
  explicit HealthEvaluator(const HealthInput& input)
      : input_(input), configuration_(input.configuration) {}

  ClusterHealth evaluate() && {
    health_.node_id = input_.local.node_id();
    health_.has_left = input_.local.state() == "left";
    if (health_.has_left) {
      // Its configuration is outdated, and the members ignore it.
      warn("members", health_.node_id, fmt::format("{} has left its cluster.", health_.node_id),
           "Ask a member instead: `vordb-cli check --host MEMBER`. Keep this node running until "
           "the members no longer list it. To rejoin, then start it with an empty data directory "
           "and seed_nodes.");
      mark_critical();
      block_restart();
      summarize();
      return std::move(health_);
    }
    list_members();
    list_partitions();
    check_local_node();
    check_quorums();
    for (const MemberHealth& member : health_.members) check_member(member);
    check_outsiders();
    check_majority();
    check_pairs();
    check_sites();
    check_handoff();
    check_quorum_changes();
    check_replication();
    check_clocks();
    check_site_timestamps();
    check_versions();
    summarize();
    return std::move(health_);
  }

 private:
  void warn(const char* check, const std::string& node_id, std::string message,
            std::string remedy) {
    health_.problems.push_back(
        {Severity::kWarning, check, node_id, std::move(message), std::move(remedy)});
  }
  // These two qualify the problem that was added last.
  void mark_critical(bool fails_requests = true) {
    health_.problems.back().severity = Severity::kCritical;
    are_requests_failing_ |= fails_requests;
  }
  void block_restart() { health_.problems.back().blocks_restart = true; }

  bool is_available(NodeNumber node) const { return available_.contains(node); }
  bool are_all_writable() const { return writable_.size() == health_.members.size(); }
  bool has_majority() const {
    return cluster::has_acceptor_majority(configuration_, {available_.begin(), available_.end()});
  }

  void list_members() {
    std::map<NodeNumber, uint32_t> owned;
    for (const Partition& partition : configuration_.partitions) {
      for (const SitePartition& site : partition.sites) {
        for (const NodeNumber node : site.owners) ++owned[node];
      }
    }
    for (const Member& member : configuration_.members) {
      if (member.status == MemberStatus::kRemoved) continue;
      const auto found = input_.members.find(member.node);
      const MemberObservation seen =
          found == input_.members.end() ? MemberObservation{} : found->second;
      // A member that responds to the health check may still be unable to serve this node.
      if (is_serving(seen) &&
          !std::ranges::contains(input_.local.unreachable_members(), member.node_id))
        available_.insert(member.node);
      if (is_available(member.node) && !(seen.report && is_disk_full(*seen.report)))
        writable_.insert(member.node);
      health_.members.push_back({member, owned[member.node], seen,
                                 contains(cluster::acceptors(configuration_), member.node)});
    }
    std::ranges::stable_sort(health_.members, {},
                             [](const MemberHealth& m) { return m.member.site; });
  }

  void list_partitions() {
    size_t fewest_replicas = kMaxReplication;
    for (const Partition& partition : configuration_.partitions) {
      PartitionHealth& health = health_.partitions.emplace_back();
      for (const SitePartition& site : partition.sites) {
        health.replicas += uint32_t(site.owners.size());
        for (const NodeNumber node : site.owners) health.available += is_available(node);
        if (!site.owners.empty()) fewest_replicas = std::min(fewest_replicas, site.owners.size());
      }
    }
    for (const auto& [id, bucket] : configuration_.buckets) {
      const size_t replicas = std::min<size_t>(bucket.config.replication_n, fewest_replicas);
      if (highest_quorum(bucket).of(replicas) >= replicas)
        health_.buckets_without_spare.push_back(bucket.config.name);
    }
  }

  void check_local_node() {
    const pb::NodeReport& local = input_.local;
    if (local.is_serving()) return;
    warn_not_serving(local);
    mark_critical();
  }

  void warn_not_serving(const pb::NodeReport& report) {
    warn("members", report.node_id(),
         fmt::format("{} is not serving requests ({}): {}.", report.node_id(), report.state(),
                     report.reason()),
         report.state() == "copy"
             ? "Other members have seen a newer state of its data directory. If the members with "
               "current data lack a majority, run `vordb-cli cluster force --keep` on them, and "
               "start this node once with --fresh-start; see docs/operations/backup.md."
             : fmt::format("If this persists, read the log on {}: `journalctl -u vordb`.",
                           report.node_id()));
    block_restart();
  }

  // A site without any available member may be serving its own clients, and is checked separately.
  void check_quorums() {
    const size_t problems = health_.problems.size();
    for (SiteId site = 0; site < SiteId(configuration_.sites.size()); ++site) {
      const std::vector<NodeNumber> members = configuration_.site_members(site);
      if (!members.empty() &&
          (!configuration_.has_several_sites() ||
           std::ranges::any_of(members, [this](NodeNumber node) { return is_available(node); })))
        check_site_quorums(site);
    }
    check_homes();
    if (health_.problems.size() == problems) check_redundancy();
  }

  void check_site_quorums(SiteId site) {
    std::vector<std::string> buckets;
    const uint32_t unavailable = count_unavailable_partitions(
        configuration_, site, [this](NodeNumber node) { return writable_.contains(node); },
        &buckets);
    if (unavailable == 0) return;
    warn("replicas", "",
         fmt::format(
             "{} of {} partitions have too few available replicas{} for the quorums of {}.",
             unavailable, configuration_.partitions.size(),
             configuration_.has_several_sites() ? " in site " + configuration_.sites[site] : "",
             abbreviated_list(buckets)),
         are_all_writable()
             ? "Add members, or use lower quorums. `vordb-cli bucket list` shows the quorums."
             : "Restore the members that are unavailable or out of disk space. Until then, only "
               "lower quorums (w, r) can succeed.");
    mark_critical();
    block_restart();
  }

  // Only for this node's site, because a failed link between sites moves no home.
  void check_homes() {
    const auto local = std::ranges::find_if(health_.members, [&](const MemberHealth& m) {
      return m.member.node_id == health_.node_id;
    });
    if (local == health_.members.end() || !input_.local.is_serving()) return;
    std::vector<std::string> databases;
    const uint32_t homeless = count_homeless_partitions(
        configuration_, configuration_.site_of(local->member.node),
        [this](NodeNumber node) { return is_available(node); }, &databases);
    if (homeless == 0) return;
    warn("replicas", "",
         fmt::format("{} of {} partitions have no usable home replica, so Redis commands on their "
                     "keys fail in {}.",
                     homeless, configuration_.partitions.size(), abbreviated_list(databases)),
         "A failover takes a few seconds, and needs a majority of the voters and of each key's "
         "replicas. Start the missing members, repair the network, or send clients to a node that "
         "reaches a majority.");
    mark_critical();
    block_restart();
  }

  void check_redundancy() {
    const auto degraded = std::ranges::count_if(
        health_.partitions, [](const PartitionHealth& p) { return p.available < p.replicas; });
    if (degraded == 0) return;
    warn("replicas", "",
         fmt::format("{} of {} partitions have an unavailable replica.", degraded,
                     health_.partitions.size()),
         "Start or replace any missing members.");
  }

  void check_member(const MemberHealth& health) {
    const std::string& name = health.member.node_id;
    if (health.observation.is_in_other_cluster) {
      warn("members", name,
           fmt::format("The node at {}, the address of {}, belongs to another cluster.",
                       health.member.address, name),
           "It started with an empty data directory and without seed_nodes, or was forced. Restart "
           "it with its original data directory, or once with --fresh-start and seed_nodes, which "
           "deletes its data. If its cluster is the one to keep, do that on this node instead.");
      return block_restart();
    }
    if (!health.observation.is_reachable()) {
      warn("members", name, fmt::format("{} does not respond at {}.", name, health.member.address),
           fmt::format(
               "Check its process, its log and the network. With systemd, run "
               "`systemctl status vordb` and `journalctl -u vordb` on its host.{}",
               has_majority()
                   ? " If its disk is lost, start it with an empty data directory and seed_nodes."
                   : ""));
      return block_restart();
    }
    if (!health.observation.report) return;
    const pb::NodeReport& report = *health.observation.report;
    if (!report.is_serving() && name != health_.node_id) warn_not_serving(report);
    check_links(report);
    check_data(report);
    check_disk(report);
    check_limits(report);
    check_security(report);
    check_unsupported(report);
  }

  // Finds failed links between members that are both reachable from this node.
  void check_links(const pb::NodeReport& report) {
    std::vector<std::string> names;
    for (const MemberHealth& other : health_.members) {
      if (is_serving(other.observation) &&
          std::ranges::contains(report.unreachable_members(), other.member.node_id))
        names.push_back(other.member.node_id);
    }
    if (names.empty() || !report.is_serving()) return;
    warn("members", report.node_id(),
         fmt::format("{} cannot reach {}.", report.node_id(), abbreviated_list(names)),
         "Check the firewall rules for the cluster port. `vordb-cli cluster members` shows the "
         "addresses. This is normal for a few seconds after a restart.");
    block_restart();
  }

  void check_data(const pb::NodeReport& report) {
    const std::string& name = report.node_id();
    if (report.corrupt_vnodes() > 0 || report.has_corrupt_store()) {
      warn("replicas", name,
           fmt::format("{} has {}.", name,
                       report.corrupt_vnodes() == 0
                           ? "a corrupt data file"
                           : count_of(report.corrupt_vnodes(), "corrupt partition replica")),
           "Check its disk. In a cluster, the node rebuilds itself while all other members are "
           "reachable. If it remains `leaving`, too few intact replicas remain: run `vordb-cli "
           "cluster remove NODE --accept-loss`. A single node needs a backup: start it with an "
           "empty data directory, and run `vordb-cli load FILE`.");
      block_restart();
      if (health_.members.size() == 1) mark_critical();
    }
    if (report.unready_vnodes() > 0) {
      warn("replicas", name,
           fmt::format("{} cannot serve {} until it has received the data.", name,
                       count_of(report.unready_vnodes(), "partition replica")),
           "Follow it with `vordb-cli cluster handoff --watch`. If nothing is being transferred, "
           "resolve the other problems: start or remove the members that do not respond.");
      block_restart();
    }
    if (report.salvaged_vnodes() > 0) {
      warn("replicas", name,
           fmt::format("{} has assembled {} from partial copies, because all complete replicas "
                       "were removed. Keys may be missing.",
                       name, count_of(report.salvaged_vnodes(), "partition")),
           "Restore them with `vordb-cli load FILE`. A restart of that node ends this warning.");
    }
    if (report.scrub_differences() > 0) {
      warn(
          "replicas", name,
          fmt::format("A scrub on {} found {} whose replicas differ and cannot be repaired safely.",
                      name, count_of(report.scrub_differences(), "key")),
          "Run `vordb-cli scrub status` on that node, and check the disks and memory of the "
          "members.");
    }
    if (report.is_draining() && report.is_serving()) {
      warn("members", name, name + " is draining, and reports that it is not ready.",
           "Restart it, or run `vordb-cli drain --cancel` on it.");
      if (name != health_.node_id) block_restart();
    }
  }

  void check_disk(const pb::NodeReport& report) {
    const std::string& name = report.node_id();
    if (report.disk_free_bytes() < 2 * report.disk_reserve_bytes()) {
      warn("disk", name,
           fmt::format("{} has {} MiB of free disk space, and {} new data below {} MiB.", name,
                       report.disk_free_bytes() >> 20,
                       is_disk_full(report) ? "rejects" : "will reject",
                       report.disk_reserve_bytes() >> 20),
           "Enlarge the volume, add members, or delete data: `vordb-cli bucket delete NAME`.");
      if (is_disk_full(report)) block_restart();
    }
    if (report.disk_pending_ms() >= kSlowDiskMs) {
      warn("disk", name,
           fmt::format("A disk operation on {} has been pending for {} s.", name,
                       report.disk_pending_ms() / 1000),
           "Check the data_dir volume: `dmesg`, `iostat -x 1`.");
      block_restart();
    }
  }

  void check_limits(const pb::NodeReport& report) {
    const std::string& name = report.node_id();
    if (report.recommended_open_file_limit() > 0) {
      warn("limits", name,
           fmt::format("The open file limit of {} is {}, too low for the configured connections.",
                       name, report.open_file_limit()),
           fmt::format("Restart it with `ulimit -n {0}`, or with LimitNOFILE={0} in systemd.",
                       report.recommended_open_file_limit()));
    }
    if (report.connections_percent() >= kMaxConnectionsPercent) {
      warn("limits", name,
           fmt::format("{} is using {}% of its client connections.", name,
                       report.connections_percent()),
           "Reduce the size of the clients' connection pools, or raise tcp_max_connections.");
    }
    if (report.has_ms_since_unavailable() && report.ms_since_unavailable() < kRecentFailureMs) {
      warn("limits", name,
           fmt::format("{} has failed requests as unavailable in the last {} s.", name,
                       kRecentFailureMs / 1000),
           "Resolve any other problems first. If vordb_shed_requests_total increases, the node is "
           "overloaded: reduce the load, or add members.");
    }
  }

  void check_unsupported(const pb::NodeReport& report) {
    std::vector<std::string> uses;
    for (const pb::UnsupportedReport& use : report.unsupported()) {
      if (use.age_ms() < kRecentUnsupportedMs)
        uses.push_back(fmt::format("'{}' by {}", use.feature(), use.client()));
    }
    if (uses.empty()) return;
    warn("limits", report.node_id(),
         fmt::format(
             "Redis clients of {} have used unsupported features in the last {} minutes: {}.",
             report.node_id(), kRecentUnsupportedMs / 60'000, abbreviated_list(uses)),
         "The application may ignore the errors and malfunction. Disable that feature, or point it "
         "at a Redis server.");
  }

  void check_security(const pb::NodeReport& report) {
    const std::string& name = report.node_id();
    const int64_t seconds = report.certificate_seconds_left();
    if (report.has_certificate_seconds_left() && seconds < kCertificateWarningSeconds) {
      warn("certificates", name,
           seconds <= 0 ? fmt::format("The certificate of {} has expired.", name)
                        : fmt::format("The certificate of {} expires in less than {}.", name,
                                      count_of(size_t(seconds / kSecondsPerDay + 1), "day")),
           "Renew it with `vordb-cli cert create DIRECTORY NAME...` and replace the node's files. "
           "No restart is needed.");
      if (seconds <= 0) mark_critical();
    }
    if (!report.missing_protections().empty()) {
      warn("security", name,
           fmt::format("{} is reachable from other machines but is not fully secured ({}).", name,
                       fmt::join(report.missing_protections(), ", ")),
           "Set cluster_secret_file, tls_cert_file, tls_key_file and admin_secret_file, and unset "
           "accept_plaintext. See docs/operations/security.md.");
    }
  }

  void check_outsiders() {
    if (!input_.local.is_serving()) return;  // the reason already names them
    for (const std::string& outsider : input_.outsiders) {
      warn("members", "", outsider + ".",
           "First check which side has the data to keep, and stop the other, so that no client "
           "uses it. To add a node to the side that you keep, start it once with --fresh-start and "
           "seed_nodes, which deletes its data.");
      block_restart();  // the cluster may have split, and this side may be the wrong one
    }
  }

  void check_majority() {
    if (has_majority() || !input_.local.is_serving()) return;
    warn("members", "",
         "Without a majority of the voters, no node can be replaced, and buckets and users cannot "
         "be changed.",
         "Restore the missing members with their data. Only if their disks are lost permanently, "
         "run `vordb-cli cluster force --keep` with all survivors, after reading "
         "docs/operations/membership.md.");
  }

  void check_pairs() {
    std::vector<std::string> names;
    for (const auto& [id, bucket] : configuration_.buckets) {
      if (highest_quorum(bucket).share == Share::kMajority && bucket.config.replication_n > 2)
        names.push_back(bucket.config.name);
    }
    for (SiteId site = 0; site < SiteId(configuration_.sites.size()) && !names.empty(); ++site) {
      if (configuration_.site_members(site).size() != 2) continue;
      warn("members", "",
           fmt::format("{} has two members, and tolerates no failure: requests to {} need both.",
                       configuration_.has_several_sites() ? "Site " + configuration_.sites[site]
                                                          : "The cluster",
                       abbreviated_list(names)),
           "Add a third member. Or accept stale reads and lost writes, with `vordb-cli bucket "
           "update "
           "NAME --consistency eventual`.");
    }
  }

  void check_sites() {
    if (!configuration_.has_several_sites()) return;
    list_site_links();
    check_site_sizes();
    for (const SiteLinkHealth& link : health_.site_links) {
      if (is_stale_site(link.from.site)) continue;  // the network is not the cause
      if (!link.from.is_reachable) {
        warn("replicas", "",
             fmt::format("Site {} cannot reach site {}, and is {} s behind it.", link.site,
                         link.from.site, link.from.lag_ms / 1000),
             "Check the network between them. Logs and tombstones grow until the site returns. If "
             "it is lost permanently, see docs/operations/sites.md.");
        check_failover(link.site);
      } else if (link.from.lag_ms > kMaxLagMs) {
        warn("replicas", "",
             fmt::format("Site {} is {} s behind site {}.", link.site, link.from.lag_ms / 1000,
                         link.from.site),
             "If the lag grows, the link carries less than the write rate. Also check the clocks.");
      }
    }
    for (SiteId site = 0; site < SiteId(configuration_.sites.size()); ++site) {
      if (!cluster::has_acceptor_majority(configuration_, configuration_.site_members(site)))
        continue;
      warn(
          "members", "",
          fmt::format("Site {} holds a majority of the voting members. Without it, the other sites "
                      "serve data, but cannot replace nodes or change buckets and users.",
                      configuration_.sites[site]),
          "Use three sites of similar size, or be ready to recover with `vordb-cli cluster force`; "
          "see docs/operations/sites.md.");
    }
  }

  // A failover is a configuration entry, which needs a majority of the voters of all sites (H11).
  void check_failover(const std::string& site) {
    std::vector<NodeNumber> reachable;
    for (const MemberHealth& m : health_.members) {
      const auto is_cut = [&](const SiteLinkHealth& link) {
        return link.site == site && link.from.site == m.member.site && !link.from.is_reachable;
      };
      if (std::ranges::none_of(health_.site_links, is_cut)) reachable.push_back(m.member.node);
    }
    const auto is_fenced = [&](const auto& row) {
      return configuration_.fenced_database(row.first);
    };
    if (cluster::has_acceptor_majority(configuration_, reachable) ||
        std::ranges::none_of(configuration_.buckets, is_fenced))
      return;
    health_.problems.back().remedy += fmt::format(
        " Site {} has no majority of the voters, so its consistent Redis databases are "
        "served only while their home replicas run: do not restart its nodes. The level "
        "eventual has no such limit.",
        site);
  }

  bool is_stale_site(const std::string& site) const {
    return std::ranges::all_of(health_.members, [&](const MemberHealth& m) {
      return m.member.site != site ||
             (m.observation.report && m.observation.report->state() == "copy");
    });
  }

  void check_site_sizes() {
    for (SiteId site = 0; site < SiteId(configuration_.sites.size()); ++site) {
      std::vector<std::string> names;
      for (const auto& [id, bucket] : configuration_.buckets) {
        if (is_site_too_small(configuration_, site, bucket)) names.push_back(bucket.config.name);
      }
      if (names.empty() || configuration_.site_members(site).empty()) continue;
      warn("replicas", "",
           fmt::format("Site {} has too few members for the quorums of {}.",
                       configuration_.sites[site], abbreviated_list(names)),
           "If its clients use these buckets, add members there, or use lower quorums.");
    }
  }

  void list_site_links() {
    std::map<std::pair<std::string, std::string>, SiteLag> worst;
    for (const MemberHealth& member : health_.members) {
      if (!member.observation.report) continue;
      for (const pb::SiteLagReport& lag : member.observation.report->sites()) {
        const auto [known, is_new] = worst.try_emplace({member.member.site, lag.site()});
        if (is_new || lag.lag_ms() > known->second.lag_ms)
          known->second = {lag.site(), lag.reachable(), lag.lag_ms(), lag.round_trip_us()};
      }
    }
    for (auto& [sites, lag] : worst) health_.site_links.push_back({sites.first, std::move(lag)});
  }

  void check_quorum_changes() {
    for (const auto& [id, bucket] : input_.configuration.buckets) {
      if (!bucket.change) continue;
      const QuorumChange& change = *bucket.change;
      warn(
          "replicas", "",
          fmt::format("The quorums of the bucket {} are changing from {} to {}.",
                      bucket.config.name, to_string(change.from), to_string(change.to)),
          "The change completes once every member is running and has all earlier writes. To cancel "
          "it, set the old quorums with `vordb-cli bucket update`.");
    }
  }

  void check_handoff() {
    const auto moving = std::ranges::count_if(configuration_.partitions, [](const Partition& p) {
      return p.is_moving() || !p.draining_owners.empty();
    });
    const bool is_changing = std::ranges::any_of(health_.members, [](const MemberHealth& health) {
      return health.member.status == MemberStatus::kJoining ||
             health.member.status == MemberStatus::kLeaving;
    });
    if (moving == 0 && !is_changing) return;
    warn("replicas", "",
         fmt::format("A membership change is in progress, with {} left to transfer.",
                     count_of(size_t(moving), "partition")),
         "Follow it with `vordb-cli cluster handoff --watch`.");
    block_restart();
  }

  // A member has all writes from before `now - lag`. A restarted member has therefore caught up
  // once every lag is shorter than its uptime, which also holds under continuous writes.
  // Until it knows its lag, it reports vnodes that are catching up.
  void check_replication() {
    if (!are_all_writable()) return;  // the lag is then expected
    const pb::NodeReport *newest = nullptr, *slowest = nullptr;
    for (const MemberHealth& member : health_.members) {
      if (!member.observation.report) continue;
      const pb::NodeReport& report = *member.observation.report;
      if (report.catching_up_vnodes() > 0) return warn_catching_up(report.node_id());
      if (!newest || report.uptime_ms() < newest->uptime_ms()) newest = &report;
      if (!slowest || report.replication_lag_ms() > slowest->replication_lag_ms())
        slowest = &report;
    }
    if (!slowest || slowest->replication_lag_ms() == 0) return;
    if (slowest->replication_lag_ms() >= newest->uptime_ms())
      return warn_catching_up(newest->node_id());
    if (slowest->replication_lag_ms() <= kMaxLagMs) return;
    warn("replicas", slowest->node_id(),
         fmt::format("Replication lags by {} s on {}.", slowest->replication_lag_ms() / 1000,
                     slowest->node_id()),
         "Follow it with `vordb-cli cluster repair`. If it grows, reduce the write rate, and check "
         "the members' disks and network.");
    block_restart();
  }

  void warn_catching_up(const std::string& name) {
    warn("replicas", name, fmt::format("{} is catching up on missed writes.", name),
         "Wait for it with `vordb-cli check --wait`. handoff_mb_per_s limits the rate.");
    block_restart();
  }

  // Like the nodes, treats the median clock as correct.
  void check_clocks() {
    std::vector<std::pair<int64_t, std::string>> offsets;
    for (const MemberHealth& member : health_.members) {
      if (member.observation.is_reachable() && member.observation.clock_offset_ms)
        offsets.emplace_back(*member.observation.clock_offset_ms, member.member.node_id);
    }
    if (offsets.empty()) return;
    std::ranges::sort(offsets);
    const int64_t median_ms = offsets[(offsets.size() - 1) / 2].first;
    const auto limit_ms = int64_t(input_.max_clock_drift_ms);
    const auto seconds = [](int64_t ms) {
      return fmt::format("{}.{}", (ms + 50) / 1000, (ms + 50) % 1000 / 100);
    };
    for (const auto& [offset_ms, name] : offsets) {
      const int64_t error_ms = bounded(offset_ms) - bounded(median_ms);
      if (std::abs(error_ms) <= limit_ms / 2) continue;
      warn("clocks", name,
           fmt::format("The clock of {} is {} s {} the cluster's. A node that is more than "
                       "{} s ahead rejects writes.",
                       name, seconds(std::abs(error_ms)), error_ms > 0 ? "ahead of" : "behind",
                       seconds(limit_ms)),
           "Enable time synchronization on its host: `timedatectl set-ntp true`.");
      if (error_ms > limit_ms) mark_critical();
    }
  }

  // Timestamps never go back, so they stay ahead after a wrong clock has been corrected (S12).
  void check_site_timestamps() {
    std::map<std::string, int64_t> leads_ms;  // over this node's clock, by site
    for (const MemberHealth& member : health_.members) {
      const MemberObservation& seen = member.observation;
      if (!seen.report) continue;
      const int64_t lead_ms =
          int64_t(seen.report->hlc_lead_ms()) + seen.clock_offset_ms.value_or(0);
      int64_t& highest_ms = leads_ms.try_emplace(member.member.site, lead_ms).first->second;
      highest_ms = std::max(highest_ms, lead_ms);
    }
    const auto earliest = std::ranges::min_element(leads_ms, {}, [](auto& s) { return s.second; });
    const auto tolerance_ms = int64_t(NodeOptions::hlc_tolerance_ms(input_.max_clock_drift_ms));
    for (const auto& [site, lead_ms] : leads_ms) {
      const int64_t ahead_ms = lead_ms - earliest->second;
      if (ahead_ms <= tolerance_ms) continue;
      // An HLC that is ahead runs at 7/8 of the rate of the wall clock.
      warn("clocks", "",
           fmt::format("The timestamps of site {} are {} s ahead of site {}, which ignores its "
                       "writes. Its keys expire early.",
                       site, ahead_ms / 1000, earliest->first),
           fmt::format("Correct the clocks in site {}. Its writes then replicate in about {} s. "
                       "To replace the site sooner, see docs/operations/sites.md.",
                       site, (ahead_ms - tolerance_ms) * 8 / 1000));
      mark_critical(/*fails_requests=*/false);
    }
  }

  void check_versions() {
    std::map<std::string, std::vector<std::string>> by_version;
    for (const MemberHealth& member : health_.members) {
      const MemberObservation& seen = member.observation;
      if (seen.report) by_version[seen.report->version()].push_back(member.member.node_id);
    }
    if (by_version.size() <= 1) return;
    std::vector<std::string> groups;
    groups.reserve(by_version.size());
    for (const auto& [version, names] : by_version)
      groups.push_back(fmt::format("{} on {}", version, abbreviated_list(names)));
    warn("versions", "",
         fmt::format("The members run different versions: {}.", fmt::join(groups, "; ")),
         "Complete the upgrade. Restart one node at a time, after `vordb-cli check --wait`.");
  }

  void summarize() {
    std::vector<HealthProblem>& problems = health_.problems;
    std::ranges::stable_sort(problems, std::greater{}, [](const HealthProblem& problem) {
      return std::pair(problem.severity, problem.blocks_restart);
    });
    health_.severity = problems.empty() ? Severity::kOk : problems.front().severity;
    health_.is_safe_to_restart = std::ranges::none_of(problems, &HealthProblem::blocks_restart);
    constexpr const char* kVerdicts[] = {
        "The cluster is healthy", "The cluster is serving requests but needs attention",
        "The cluster is serving requests but replication is failing"};
    const char* const verdict =
        are_requests_failing_ ? "Requests are failing" : kVerdicts[size_t(health_.severity)];
    health_.summary = health_.members.empty()
                          ? fmt::format("{} is not a member of a cluster.", health_.node_id)
                          : fmt::format("{}: {} of {} available.", verdict, available_.size(),
                                        count_of(health_.members.size(), "member"));
  }

  const HealthInput& input_;
  const Configuration& configuration_;
  std::set<NodeNumber> available_;
  std::set<NodeNumber> writable_;  // available, and with disk space
  bool are_requests_failing_ = false;
  ClusterHealth health_;
};

}  // namespace

const char* to_string(Severity severity) {
  constexpr const char* kNames[] = {"ok", "warning", "critical"};
  return kNames[size_t(severity)];
}

ClusterHealth evaluate_health(const HealthInput& input) {
  return HealthEvaluator(input).evaluate();
}

uint32_t count_unavailable_partitions(const Configuration& configuration, SiteId site,
                                      const std::function<bool(NodeNumber)>& is_available,
                                      std::vector<std::string>* buckets) {
  // Buckets are grouped because there can be thousands.
  using Demand = std::tuple<uint8_t, uint8_t, Share>;
  const auto demand_of = [](const Bucket& bucket) {
    return Demand(bucket.config.replication_n, highest_quorum(bucket).count,
                  highest_quorum(bucket).share);
  };
  std::map<Demand, bool> is_unmet;
  for (const auto& [id, bucket] : configuration.buckets) {
    if (!is_site_too_small(configuration, site, bucket)) is_unmet[demand_of(bucket)] = false;
  }
  uint32_t unavailable = 0;
  for (size_t partition = 0; partition < configuration.partitions.size(); ++partition) {
    bool lacks_quorum = false;
    for (auto& [demand, is_ever_unmet] : is_unmet) {
      const auto [n, count, share] = demand;
      const auto is_reached = [&](std::span<const NodeNumber> owners) {
        return size_t(std::ranges::count_if(owners, is_available)) >=
               Quorum(count, share).of(owners.size());
      };
      const PlacementId placement{n, uint16_t(partition)};
      // During a move, a request needs a quorum of both owner sets (C13, C14).
      const auto pending = configuration.next_owners(placement, site);
      if (is_reached(configuration.owners(placement, site)) &&
          (pending.empty() || is_reached(pending)))
        continue;
      lacks_quorum = is_ever_unmet = true;
    }
    unavailable += lacks_quorum;
  }
  for (const auto& [id, bucket] : configuration.buckets) {
    if (buckets && is_unmet[demand_of(bucket)]) buckets->push_back(bucket.config.name);
  }
  return unavailable;
}

uint32_t count_homeless_partitions(const Configuration& configuration, SiteId site,
                                   const std::function<bool(NodeNumber)>& is_available,
                                   std::vector<std::string>* databases) {
  std::set<uint16_t> homeless;
  for (const auto& [id, bucket] : configuration.buckets) {
    if (!configuration.fenced_database(id)) continue;
    bool is_affected = false;
    for (size_t partition = 0; partition < configuration.partitions.size(); ++partition) {
      const PlacementId placement{bucket.config.replication_n, uint16_t(partition)};
      const auto owners = configuration.owners(placement, site);
      const size_t read = bucket.quorums().read.of(owners.size());
      // A quorum that exceeds the number of owners is a different problem, with another remedy.
      if (owners.size() < read) continue;
      if (is_available(configuration.home(placement, site).node) &&
          size_t(std::ranges::count_if(owners, is_available)) >=
              failover_quorum(read, owners.size()))
        continue;
      homeless.insert(placement.partition);
      is_affected = true;
    }
    if (databases && is_affected) databases->push_back(bucket.config.name);
  }
  return uint32_t(homeless.size());
}

}  // namespace vordb

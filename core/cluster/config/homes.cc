#include "core/cluster/config/homes.h"

#include <algorithm>

namespace vordb::cluster {

namespace {

void record_home(SitePartition& partition, const Home& home) {
  const auto at = std::partition_point(partition.homes.begin(), partition.homes.end(),
                                       [&](const Home& other) { return other.n < home.n; });
  if (at != partition.homes.end() && at->n == home.n) {
    *at = home;
  } else {
    partition.homes.insert(at, home);
  }
}

// Nodes that disagree on a home then also disagree on the partition version (C11).
void move_home(Configuration& next, PlacementId placement, SiteId site, NodeNumber to,
               bool is_failover = false) {
  const uint64_t failover_epoch =
      is_failover ? next.epoch : next.home(placement, site).failover_epoch;
  Partition& partition = next.partitions[placement.partition];
  record_home(partition.sites[site], {placement.n, to, next.epoch, failover_epoch});
  partition.partition_version = next.epoch;
}

// Returns 0 if all owners were removed.
NodeNumber choose_successor(const Configuration& next, PlacementId placement, SiteId site,
                            absl::FunctionRef<bool(uint16_t, NodeNumber)> is_lagging) {
  NodeNumber best = 0;
  int best_rank = 0;
  for (const NodeNumber owner : next.owners(placement, site)) {
    if (!next.is_member(owner)) continue;
    const int rank = 2 * next.is_stopping(owner) + is_lagging(placement.partition, owner);
    if (best != 0 && rank >= best_rank) continue;
    best = owner;
    best_rank = rank;
  }
  return best;
}

Configuration with_stop_mark(const Configuration& current, NodeNumber node, bool is_stopping) {
  Configuration next = successor(current);
  for (Member& member : next.members) {
    if (member.node == node) member.is_stopping = is_stopping;
  }
  return next;
}

}  // namespace

// A placement has no recorded home until it has a Redis database. Once recorded, a home stays
// recorded, so that its epoch never decreases.
void update_homes(const Configuration& current, Configuration& next,
                  absl::FunctionRef<bool(uint16_t, NodeNumber)> is_lagging) {
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    const bool has_database = next.has_database(n);
    for (uint32_t p = 0; p < next.partitions.size(); ++p) {
      const PlacementId placement{n, uint16_t(p)};
      for (SiteId site = 0; site < SiteId(next.sites.size()); ++site) {
        SitePartition& local = next.partitions[p].sites[site];
        if (!has_database && !local.recorded_home(n)) continue;
        const Home home = next.home(placement, site);
        record_home(local, home);
        if (next.is_member(home.node) && contains(next.owners(placement, site), home.node))
          continue;
        const NodeNumber to = choose_successor(next, placement, site, is_lagging);
        // A removed home may still be running.
        if (to != current.home(placement, site).node)
          move_home(next, placement, site, to, /*is_failover=*/!next.is_member(home.node));
      }
    }
  }
}

void update_homes(const Configuration& current, Configuration& next) {
  update_homes(current, next, [](uint16_t, NodeNumber) { return false; });
}

bool is_valid_move(const Configuration& current, const HomeMove& move) {
  const SiteId site = current.site_of(move.to);
  const bool is_home = current.home(move.placement, site).node == move.to;
  return contains(current.owners(move.placement, site), move.to) && current.is_member(move.to) &&
         (is_home ? move.is_failover : !current.is_stopping(move.to)) &&
         current.partition(move.placement).partition_version == move.partition_version;
}

bool allows_claim(const Configuration& current, PlacementId placement, SiteId site) {
  const auto has_stopping = [&](std::span<const NodeNumber> nodes) {
    return std::any_of(nodes.begin(), nodes.end(), [&](NodeNumber node) {
      return current.is_stopping(node) && current.site_of(node) == site;
    });
  };
  return !has_stopping(current.owners(placement, site)) &&
         !has_stopping(current.next_owners(placement, site)) &&
         !has_stopping(current.partition(placement).draining_owners);
}

absl::StatusOr<Configuration> stop_member(const Configuration& current, NodeNumber node,
                                          std::span<const HomeMove> moves) {
  if (!current.is_member(node)) return absl::NotFoundError("no such member");
  Configuration next = with_stop_mark(current, node, true);
  bool has_changed = !current.is_stopping(node);
  for (const HomeMove& move : moves) {
    const SiteId site = current.site_of(move.to);
    if (!is_valid_move(current, move) || current.home(move.placement, site).node != node) continue;
    move_home(next, move.placement, site, move.to);
    has_changed = true;
  }
  if (!has_changed) return absl::AlreadyExistsError("the member is already stopping");
  return next;
}

absl::StatusOr<Configuration> resume_member(const Configuration& current, NodeNumber node) {
  if (!current.is_member(node)) return absl::NotFoundError("no such member");
  if (!current.is_stopping(node)) return absl::AlreadyExistsError("the member is not stopping");
  return with_stop_mark(current, node, false);
}

absl::StatusOr<Configuration> claim_homes(const Configuration& current,
                                          std::span<const HomeMove> moves) {
  Configuration next = successor(current);
  bool has_changed = false;
  for (const HomeMove& move : moves) {
    const SiteId site = current.site_of(move.to);
    if (!is_valid_move(current, move) ||
        !(move.is_failover || allows_claim(current, move.placement, site)))
      continue;
    move_home(next, move.placement, site, move.to, move.is_failover);
    has_changed = true;
  }
  if (!has_changed) return absl::AlreadyExistsError("the claims are obsolete");
  return next;
}

}  // namespace vordb::cluster

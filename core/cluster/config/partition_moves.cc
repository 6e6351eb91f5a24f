#include "core/cluster/config/partition_moves.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace vordb::cluster {

namespace {

using Nodes = std::vector<NodeNumber>;

Nodes first_n(const Nodes& nodes, size_t n) {
  return Nodes(nodes.begin(), nodes.begin() + ptrdiff_t(std::min(n, nodes.size())));
}

bool has_role_in(const Partition& partition, NodeNumber node) {
  return contains(partition.draining_owners, node) ||
         std::any_of(partition.sites.begin(), partition.sites.end(),
                     [&](const SitePartition& site) {
                       return contains(site.owners, node) || contains(site.next_owners, node);
                     });
}

bool is_replication_in_use(const Configuration& configuration, size_t n) {
  return configuration.replication_since[n - 1] != 0;
}

// Whether all placements in use have the same owners in both lists.
bool same_owners(const Configuration& configuration, const Nodes& a, const Nodes& b) {
  for (size_t n = 1; n <= kMaxReplication; ++n) {
    if (!is_replication_in_use(configuration, n)) continue;
    Nodes owners_a = first_n(a, n);
    Nodes owners_b = first_n(b, n);
    std::sort(owners_a.begin(), owners_a.end());
    std::sort(owners_b.begin(), owners_b.end());
    if (owners_a != owners_b) return false;
  }
  return true;
}

// Marks as draining the members of `before` that may hold data and are no longer owners or pending
// owners.
void mark_draining(Configuration& next, Partition& partition, SiteId site, const Nodes& before) {
  for (size_t n = 1; n <= kMaxReplication; ++n) {
    if (!is_replication_in_use(next, n)) continue;
    const Nodes owners = first_n(partition.sites[site].owners, n);
    const Nodes pending = first_n(partition.sites[site].next_owners, n);
    for (const NodeNumber node : first_n(before, n)) {
      if (next.is_member(node) && !contains(owners, node) && !contains(pending, node))
        add_draining_owner(partition, node);
    }
  }
}

void extend_site_lists(Configuration& next, SiteId site, size_t previous_n) {
  const std::vector<RingMember> members = ring_members(next, site);
  const size_t width = std::min(replication_in_use(next), members.size());
  std::vector<size_t> load(next.last_node + 1);
  const auto extend = [&](Nodes& nodes) {
    bool longer = false;
    while (nodes.size() >= previous_n && nodes.size() < width) {
      const RingMember* best = nullptr;
      for (const RingMember& m : members) {
        const bool better = !best || load[m.node] < load[best->node];
        if (better && !contains(nodes, m.node)) best = &m;
      }
      if (!best) break;
      nodes.push_back(best->node);
      ++load[best->node];
      longer = true;
    }
    return longer;
  };
  for (const Partition& p : next.partitions) {
    for (const NodeNumber node : p.sites[site].owners) ++load[node];
  }
  for (Partition& p : next.partitions) {
    SitePartition& local = p.sites[site];
    const bool owners_longer = extend(local.owners);
    const bool next_longer = local.move_epoch != 0 && extend(local.next_owners);
    if (owners_longer || next_longer) p.partition_version = next.epoch;
  }
}

}  // namespace

void add_draining_owner(Partition& partition, NodeNumber node) {
  Nodes& draining = partition.draining_owners;
  const auto at = std::lower_bound(draining.begin(), draining.end(), node);
  if (at == draining.end() || *at != node) draining.insert(at, node);
}

std::vector<RingMember> ring_members(const Configuration& configuration, SiteId site) {
  std::vector<RingMember> members;
  for (const Member& m : configuration.members) {
    if ((m.status == MemberStatus::kUp || m.status == MemberStatus::kDown) &&
        configuration.site_named(m.site) == site)
      members.push_back({m.node, m.zone});
  }
  return members;
}

size_t replication_in_use(const Configuration& configuration) {
  for (size_t n = kMaxReplication; n > 0; --n) {
    if (is_replication_in_use(configuration, n)) return n;
  }
  return 1;
}

OwnerLists target_owners(const Configuration& configuration) {
  OwnerLists lists;
  lists.reserve(configuration.partitions.size());
  for (const Partition& p : configuration.partitions) {
    Nodes& nodes = lists.emplace_back();
    for (const SitePartition& site : p.sites)
      nodes.insert(nodes.end(), site.target().begin(), site.target().end());
  }
  return lists;
}

void move_partition(Configuration& next, uint16_t partition_index, SiteId site,
                    std::vector<NodeNumber> target) {
  Partition& partition = next.partitions[partition_index];
  SitePartition& local = partition.sites[site];
  if (same_owners(next, local.target(), target)) {
    if (local.move_epoch != 0 || local.owners == target) return;
    local.owners = std::move(target);  // only the order changes: no data moves
    partition.partition_version = next.epoch;
    return;
  }
  const Nodes aborted = std::move(local.next_owners);
  const bool cancels = same_owners(next, local.owners, target);
  local.next_owners = cancels ? Nodes{} : std::move(target);
  local.move_epoch = cancels ? 0 : next.epoch;
  partition.partition_version = next.epoch;
  mark_draining(next, partition, site, aborted);
}

void rebalance(Configuration& next, SiteId site) {
  OwnerLists lists;
  for (const Partition& p : next.partitions) lists.push_back(p.sites[site].target());
  lists = assign_owners(std::move(lists), ring_members(next, site), replication_in_use(next));
  for (size_t p = 0; p < lists.size(); ++p)
    move_partition(next, uint16_t(p), site, std::move(lists[p]));
}

void delete_empty_sites(Configuration& next) {
  std::vector<SiteId> empty, staying;
  for (SiteId site = 0; site < SiteId(next.sites.size()); ++site)
    (ring_members(next, site).empty() ? empty : staying).push_back(site);
  const auto is_member = [&](NodeNumber node) { return next.is_member(node); };
  for (const SiteId site : empty) {
    for (Partition& partition : next.partitions) {
      SitePartition& local = partition.sites[site];
      if (local.target().empty()) continue;
      const bool has_data = std::any_of(local.owners.begin(), local.owners.end(), is_member);
      const auto can_take_over = [&](SiteId other) {
        const Nodes& owners = partition.sites[other].owners;
        return !has_data ||
               (!owners.empty() && std::all_of(owners.begin(), owners.end(), is_member));
      };
      if (std::none_of(staying.begin(), staying.end(), can_take_over)) continue;
      local.move_epoch = 0;
      partition.partition_version = next.epoch;
      const Nodes pending = std::exchange(local.next_owners, {});
      mark_draining(next, partition, site, std::exchange(local.owners, {}));
      mark_draining(next, partition, site, pending);
    }
  }
}

void extend_owner_lists(Configuration& next, size_t previous_n) {
  for (SiteId site = 0; site < SiteId(next.sites.size()); ++site)
    extend_site_lists(next, site, previous_n);
}

void cut_over(Configuration& next, uint16_t partition, SiteId site) {
  Partition& p = next.partitions[partition];
  SitePartition& local = p.sites[site];
  VORDB_ASSERT(local.move_epoch != 0 && !local.next_owners.empty(),
               "cutover of a partition that is not moving");
  const Nodes before = std::exchange(local.owners, std::move(local.next_owners));
  local.next_owners.clear();
  local.move_epoch = 0;
  p.partition_version = next.epoch;
  mark_draining(next, p, site, before);
}

void stop_draining(Configuration& next, NodeNumber node) {
  for (Partition& p : next.partitions) std::erase(p.draining_owners, node);
}

bool has_role_in_ring(const Configuration& configuration, NodeNumber node) {
  for (const Partition& p : configuration.partitions) {
    if (has_role_in(p, node)) return true;
  }
  return false;
}

std::vector<NodeNumber> blocking_members(const Configuration& configuration,
                                         const std::vector<NodeNumber>& unresponsive_nodes) {
  std::vector<NodeNumber> blocking;
  for (const NodeNumber node : unresponsive_nodes) {
    // A move needs only its own site, unless that site has no owners. A handoff needs all sites.
    const SiteId own = configuration.site_of(node);
    const auto is_blocked = [&](const Partition& p) {
      const bool has_new_site = std::any_of(p.sites.begin(), p.sites.end(), [](const auto& site) {
        return site.move_epoch != 0 && site.owners.empty();
      });
      return has_role_in(p, node) &&
             (p.sites[own].move_epoch != 0 || has_new_site || !p.draining_owners.empty());
    };
    const bool blocks =
        std::any_of(configuration.partitions.begin(), configuration.partitions.end(), is_blocked);
    if (blocks) blocking.push_back(node);
  }
  return blocking;
}

}  // namespace vordb::cluster

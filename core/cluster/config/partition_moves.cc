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
  return contains(partition.owners, node) || contains(partition.next_owners, node) ||
         contains(partition.draining_owners, node);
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
void mark_draining(Configuration& next, Partition& partition, const Nodes& before) {
  for (size_t n = 1; n <= kMaxReplication; ++n) {
    if (!is_replication_in_use(next, n)) continue;
    const Nodes owners = first_n(partition.owners, n);
    const Nodes pending = first_n(partition.next_owners, n);
    for (const NodeNumber node : first_n(before, n)) {
      if (!next.is_member(node) || contains(owners, node) || contains(pending, node)) continue;
      Nodes& draining = partition.draining_owners;
      const auto at = std::lower_bound(draining.begin(), draining.end(), node);
      if (at == draining.end() || *at != node) draining.insert(at, node);
    }
  }
}

}  // namespace

std::vector<RingMember> ring_members(const Configuration& configuration) {
  std::vector<RingMember> members;
  for (const Member& m : configuration.members) {
    if (m.status == MemberStatus::kUp || m.status == MemberStatus::kDown) {
      members.push_back({m.node, m.zone});
    }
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
    lists.push_back(p.move_epoch == 0 ? p.owners : p.next_owners);
  }
  return lists;
}

void move_partition(Configuration& next, uint16_t partition_index, std::vector<NodeNumber> target) {
  Partition& partition = next.partitions[partition_index];
  const Nodes current_target = partition.move_epoch == 0 ? partition.owners : partition.next_owners;
  if (same_owners(next, current_target, target)) {
    if (partition.move_epoch != 0 || current_target == target) return;
    partition.owners = std::move(target);  // only the order changes: no data moves
    partition.partition_version = next.epoch;
    return;
  }
  const Nodes aborted = std::move(partition.next_owners);
  const bool cancels = same_owners(next, partition.owners, target);
  partition.next_owners = cancels ? Nodes{} : std::move(target);
  partition.move_epoch = cancels ? 0 : next.epoch;
  partition.partition_version = next.epoch;
  mark_draining(next, partition, aborted);
}

void rebalance(Configuration& next) {
  OwnerLists target =
      assign_owners(target_owners(next), ring_members(next), replication_in_use(next));
  for (size_t p = 0; p < target.size(); ++p) {
    move_partition(next, uint16_t(p), std::move(target[p]));
  }
}

void extend_owner_lists(Configuration& next, size_t previous_n) {
  const std::vector<RingMember> members = ring_members(next);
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
    for (const NodeNumber node : p.owners) ++load[node];
  }
  for (Partition& p : next.partitions) {
    const bool owners_longer = extend(p.owners);
    const bool next_longer = p.move_epoch != 0 && extend(p.next_owners);
    if (owners_longer || next_longer) p.partition_version = next.epoch;
  }
}

void cut_over(Configuration& next, uint16_t partition) {
  Partition& p = next.partitions[partition];
  VORDB_ASSERT(p.move_epoch != 0 && !p.next_owners.empty(),
               "cutover of a partition that is not moving");
  const Nodes before = std::exchange(p.owners, std::move(p.next_owners));
  p.next_owners.clear();
  p.move_epoch = 0;
  p.partition_version = next.epoch;
  mark_draining(next, p, before);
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
    const bool blocks = std::any_of(
        configuration.partitions.begin(), configuration.partitions.end(), [&](const Partition& p) {
          return (p.move_epoch != 0 || !p.draining_owners.empty()) && has_role_in(p, node);
        });
    if (blocks) blocking.push_back(node);
  }
  return blocking;
}

}  // namespace vordb::cluster

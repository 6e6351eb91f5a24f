#include "core/vnode/peers/roles.h"

namespace vordb::vnode {

Roles compute_roles(const Configuration& configuration, PlacementId placement, NodeNumber self) {
  Roles roles;
  roles.epoch = configuration.epoch;
  if (placement.partition >= configuration.partitions.size()) return roles;
  const Partition& partition = configuration.partition(placement);
  roles.partition_version = partition.partition_version;
  roles.move_epoch = partition.move_epoch;
  const auto owners = configuration.owners(placement);
  const auto next = configuration.next_owners(placement);
  roles.owners.assign(owners.begin(), owners.end());
  roles.next_owners.assign(next.begin(), next.end());
  roles.home = configuration.home(placement);
  roles.has_database = configuration.has_database(placement.n);
  roles.is_idempotency_owner = configuration.idempotency_owner(placement) == self;
  roles.idempotency_owner_since = partition.idempotency_owner_since;
  roles.is_owner = contains(roles.owners, self);
  roles.is_pending_owner = contains(roles.next_owners, self);
  roles.is_draining = !roles.is_serving() && contains(partition.draining_owners, self);
  const auto add = [&](const std::vector<NodeNumber>& nodes, std::vector<NodeNumber>& to) {
    for (const NodeNumber node : nodes) {
      if (node != self && configuration.is_member(node) && !contains(to, node)) to.push_back(node);
    }
  };
  add(roles.owners, roles.receivers);
  add(roles.next_owners, roles.receivers);
  roles.peers = roles.receivers;
  add(partition.draining_owners, roles.peers);
  return roles;
}

}  // namespace vordb::vnode

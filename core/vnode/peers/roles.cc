#include "core/vnode/peers/roles.h"

namespace vordb::vnode {

Roles compute_roles(const Configuration& configuration, PlacementId placement, NodeNumber self) {
  Roles roles;
  roles.epoch = configuration.epoch;
  if (placement.partition >= configuration.partitions.size()) return roles;
  const Partition& partition = configuration.partition(placement);
  roles.partition_version = partition.partition_version;
  const SiteId site = roles.site = configuration.site_of(self);
  roles.move_epoch = configuration.partition(placement, site).move_epoch;
  const auto owners = configuration.owners(placement, site);
  const auto next = configuration.next_owners(placement, site);
  roles.owners.assign(owners.begin(), owners.end());
  roles.next_owners.assign(next.begin(), next.end());
  roles.home = configuration.home(placement, site);
  roles.has_database = configuration.has_database(placement.n);
  roles.has_fenced_database = configuration.has_fenced_database(placement.n);
  roles.is_idempotency_owner = configuration.idempotency_owner(placement, site) == self;
  roles.idempotency_owner_since = configuration.partition(placement, site).idempotency_owner_since;
  roles.is_owner = contains(roles.owners, self);
  roles.is_pending_owner = contains(roles.next_owners, self);
  roles.is_draining = !roles.is_serving() && contains(partition.draining_owners, self);
  const auto add = [&](std::span<const NodeNumber> nodes, std::vector<NodeNumber>& to) {
    for (const NodeNumber node : nodes) {
      if (node != self && configuration.is_member(node) && !contains(to, node)) to.push_back(node);
    }
  };
  add(roles.owners, roles.receivers);
  add(roles.next_owners, roles.receivers);
  roles.site_receivers = roles.receivers.size();
  for (SiteId each = 0; each < SiteId(partition.sites.size()); ++each) {
    for (const NodeNumber node : configuration.owners(placement, each)) {
      if (configuration.is_member(node)) roles.all_owners.push_back(node);
    }
    add(configuration.owners(placement, each), roles.receivers);
    add(configuration.next_owners(placement, each), roles.receivers);
  }
  roles.peers = roles.receivers;
  add(partition.draining_owners, roles.peers);
  for (const NodeNumber peer : roles.peers) {
    if (configuration.site_of(peer) == site) roles.site_peers.push_back(peer);
  }
  return roles;
}

}  // namespace vordb::vnode

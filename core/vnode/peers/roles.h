// Describes which nodes store one partition, at one replication factor, under one configuration.
// While the partition is moving to other nodes, there are current owners and pending (future)
// owners. After the move, former owners drain, that is, hand off their remaining data (C17 to C22).
// Rules such as C17 are in docs/internals/membership.md, and those such as D17 in replication.md.
#pragma once

#include <cstdint>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"

namespace vordb::vnode {

struct Roles {
  uint64_t epoch = 0;              // sequence number of the configuration
  uint64_t partition_version = 0;  // Partition::partition_version
  uint64_t move_epoch = 0;         // epoch at which the current move began; 0: not moving
  SiteId site = 0;                 // this node's site
  // This site's owners before and after the move. Nodes that were removed from the cluster stay in
  // both sets, so that quorums do not shrink, but never count toward a quorum.
  std::vector<NodeNumber> owners;
  std::vector<NodeNumber> next_owners;
  std::vector<NodeNumber> all_owners;  // the owners in all sites, without removed members
  // The other nodes that must store all data, beginning with the `site_receivers` of this site. All
  // mutations are replicated to them.
  std::vector<NodeNumber> receivers;
  size_t site_receivers = 0;
  // The receivers plus the former owners that are still handing off: all other nodes that may have
  // data that this vnode lacks. Garbage collection waits for them.
  std::vector<NodeNumber> peers;
  std::vector<NodeNumber> site_peers;    // those of them that are in this site
  Home home;                             // the owner that orders Redis commands
  bool has_database = false;             // the placement has a Redis database that is in use
  bool has_fenced_database = false;      // one with W + R > N (H11)
  bool is_idempotency_owner = false;     // this node deduplicates requests by idempotency key (D17)
  uint64_t idempotency_owner_since = 0;  // epoch at which that role last moved to another node
  bool is_owner = false;                 // this node is in `owners`
  bool is_pending_owner = false;         // this node is in `next_owners`
  bool is_draining = false;              // this node is a former owner that is handing off its data

  bool is_serving() const { return is_owner || is_pending_owner; }
  bool has_remote_peers() const { return peers.size() != site_peers.size(); }
  bool operator==(const Roles&) const = default;
  VORDB_FIELDS(Roles, epoch, partition_version, move_epoch, site, owners, next_owners, all_owners,
               receivers, site_receivers, peers, site_peers, home, has_database,
               has_fenced_database, is_idempotency_owner, idempotency_owner_since, is_owner,
               is_pending_owner, is_draining)
};

// Computes the roles as seen by the node `self`.
Roles compute_roles(const Configuration& configuration, PlacementId placement, NodeNumber self);

}  // namespace vordb::vnode

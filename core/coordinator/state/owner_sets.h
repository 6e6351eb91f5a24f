// Decides whether a group of replicas forms a quorum (C11, C13, C14). OwnerSets lists the nodes
// that own (store a replica of) one placement (a partition at one replication factor) in one site
// (data center). While the partition moves to other nodes, there are two owner sets, the current
// and the next, and a request needs a quorum in both.
//
// A node that was removed from the cluster stays in the sets until a move replaces it, but its
// responses never count. A node that returns with another disk gets a new node number, so
// acknowledgements from its old disk do not count either.
#pragma once

#include <cstdint>

#include "absl/container/inlined_vector.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"

namespace vordb::coordinator {

// A subset of OwnerSets::nodes, with one bit per index.
using OwnerMask = uint32_t;

struct OwnerSets {
  uint64_t partition_version = 0;  // increases whenever the partition's owners change
  // The current owners in ring order, followed by the next owners that are not among them.
  absl::InlinedVector<NodeNumber, 6> nodes;
  OwnerMask owners = 0;       // the current owner set
  OwnerMask next_owners = 0;  // the next owner set; 0: the placement is not moving
  OwnerMask members = 0;      // the nodes that have not been removed from the cluster

  // The sets are empty if the configuration has no such partition.
  static OwnerSets of(const Configuration& configuration, PlacementId placement, SiteId site);

  // Returns the node's bit, or 0 if it is in neither set.
  OwnerMask bit(NodeNumber node) const;
  // Whether `mask` contains at least `needed` nodes of each owner set, not counting removed nodes.
  bool has_quorum(OwnerMask mask, Quorum needed) const;
  // Returns the largest count for which has_quorum() can be true.
  unsigned max_quorum() const;

  bool operator==(const OwnerSets&) const = default;
  VORDB_FIELDS(OwnerSets, partition_version, nodes, owners, next_owners, members)
};

}  // namespace vordb::coordinator

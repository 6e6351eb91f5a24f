// Quorum counting over the owner sets of one placement (a partition combined with a replication
// factor) under one configuration (C11, C13, C14). A quorum consists of distinct owners. While the
// placement moves, it must be reached in both the current and the next owner set.
//
// Removed members keep their positions, so that no quorum is lowered, but never count. A node that
// returns with another disk joins under a new node number, so acknowledgements from its old disk do
// not count.
// Rule numbers refer to docs/internals/membership.md.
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
  uint64_t partition_version = 0;
  // The current owners in ring order, followed by the pending owners that are not among them.
  absl::InlinedVector<NodeNumber, 6> nodes;
  OwnerMask owners = 0;
  OwnerMask next_owners = 0;  // the next owner set; 0: the placement is not moving
  OwnerMask members = 0;      // the nodes that have not been removed from the cluster

  static OwnerSets of(const Configuration& configuration, PlacementId placement);

  // Returns the node's bit, or 0 if it is in neither set.
  OwnerMask bit(NodeNumber node) const;
  // Whether `mask` contains `needed` members of each set.
  bool has_quorum(OwnerMask mask, unsigned needed) const;
  // Returns the number of members in the smaller set, which is the largest reachable quorum.
  unsigned max_quorum() const;

  bool operator==(const OwnerSets&) const = default;
  VORDB_FIELDS(OwnerSets, partition_version, nodes, owners, next_owners, members)
};

}  // namespace vordb::coordinator

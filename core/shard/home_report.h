// Tells the membership actor which home replicas of a shard should move, and whether a node that is
// shutting down may exit (H5).
#pragma once

#include "core/api/messages.h"
#include "core/shard/vnode_set.h"

namespace vordb {

// Sets the fields of `report` that concern homes and Redis databases.
void add_homes(const VnodeSet& vnodes, const vnode::Turn& turn, const PeerHealth& peers,
               ShardReport& report);

}  // namespace vordb

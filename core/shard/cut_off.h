// Decides whether clients would be better served by other nodes of this site (C42).
#pragma once

#include "core/api/node_options.h"
#include "core/api/peer_health.h"
#include "core/cluster/config/configuration.h"

namespace vordb {

// Whether the members of its site that `self` cannot reach could meet the default quorums in more
// partitions than those that it reaches. A single unreachable member never has that effect.
bool is_cut_off(const Configuration& configuration, NodeNumber self, const NodeOptions& options,
                const PeerHealth& peers);

}  // namespace vordb

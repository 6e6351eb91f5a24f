// The configuration changes that a member proposes automatically: confirming its join (C8),
// removing members that have finished leaving, and updating its own status, location and features.
#pragma once

#include <vector>

#include "core/api/node_options.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/consensus/config_operations.h"

namespace vordb::cluster {

// `self` must be a member of `current`. The node also completes the removal of leaving members in
// `unresponsive_nodes`, which cannot do so themselves.
std::vector<ConfigOperation> automatic_changes(const Configuration& current, NodeNumber self,
                                               const NodeOptions& options,
                                               const std::vector<NodeNumber>& unresponsive_nodes);

}  // namespace vordb::cluster

// Previews a membership change for the operator: the number of partitions that would move, each
// node's load before and after, and the losses.
#pragma once

#include <vector>

#include "core/cluster/config/configuration.h"
#include "io/net/node_admin.h"

namespace vordb::io {

// An invalid change is reported in PlanInfo::error.
PlanInfo plan_change(const Configuration& configuration, const PlanRequest& request,
                     const std::vector<NodeNumber>& unresponsive_members);

}  // namespace vordb::io

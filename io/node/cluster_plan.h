// Previews a membership change for the operator: the number of partitions that would move, and each
// node's load before and after.
#pragma once

#include "core/cluster/config/configuration.h"
#include "io/net/node_admin.h"

namespace vordb::io {

// An invalid change is reported in PlanInfo::error.
PlanInfo plan_change(const Configuration& configuration, const PlanRequest& request);

}  // namespace vordb::io

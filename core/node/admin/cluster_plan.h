// Previews a membership change for the operator: the number of partitions that would move, each
// node's load before and after, and the losses.
#pragma once

#include "core/cluster/config/configuration.h"
#include "core/node/admin/node_admin.h"
#include "core/shard/shard_stats.h"

namespace vordb {

// An invalid change is reported in PlanInfo::error. `stats` are those of shard 0.
PlanInfo plan_change(const Configuration& configuration, const PlanRequest& request,
                     const ShardStats& stats);

}  // namespace vordb

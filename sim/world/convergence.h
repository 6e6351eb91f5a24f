// Checks whether a cluster has settled and converged (I2) by inspecting the nodes' configurations
// and disks directly. Each why_not_ function returns the reason why its condition does not hold, or
// an empty string if it holds.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "sim/machine/node.h"
#include "sim/scenario/fault_budget.h"

namespace vordb::sim {

// Settled: all shards of all `nodes` use the same configuration, its members are exactly these
// nodes, all are up at their configured addresses, and no partition is being moved or handed off.
std::string why_not_settled(const std::vector<const SimNode*>& nodes);

// Connected: no node suspects a peer of having failed. Requires a settled cluster.
std::string why_not_connected(const std::vector<const SimNode*>& nodes);

// Converged: the owners of each placement (partition and replication factor) have durably merged
// the same mutations into identical entries, and no other node stores entries of the placement.
// The entries of `excused` keys may differ. Requires a settled cluster.
std::string why_not_converged(const std::vector<const SimNode*>& nodes,
                              const Configuration& configuration,
                              const std::set<StoredKey>& excused = {});

// Returns the highest hybrid logical clock (HLC) upper bound stored on the disk. After a restart,
// the clock resumes from that bound.
uint64_t max_hlc_upper_bound_ms(const SimDiskImage& disk);

}  // namespace vordb::sim

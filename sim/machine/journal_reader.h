// Reads the journals on a simulated disk for the checkers, independently of the node's recovery.
#pragma once

#include <map>
#include <optional>

#include "core/base/ids.h"
#include "core/crdt/vnode_clock.h"
#include "sim/machine/sim_disk_image.h"

namespace vordb::sim {

// Returns the dots that the journals add to the clock rows of each vnode, or nullopt if a journal
// record is corrupt.
std::optional<std::map<PlacementId, crdt::VnodeClock>> journaled_dots(const SimDiskImage& disk);

}  // namespace vordb::sim

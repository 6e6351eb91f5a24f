// Reads the replicas on a simulated disk for the checkers, independently of the node's recovery.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/ids.h"
#include "core/crdt/vnode_clock.h"
#include "sim/machine/sim_disk_image.h"

namespace vordb::sim {

// Returns the dots that the journals add to the clock rows of each vnode, or nullopt if a journal
// record is corrupt.
std::optional<std::map<PlacementId, crdt::VnodeClock>> journaled_dots(const SimDiskImage& disk);

// Returns the durable clock of each vnode that has not been dropped, and whose state is readable.
std::map<PlacementId, crdt::VnodeClock> stored_clocks(const SimDiskImage& disk);

// Returns the bucket and the key of each readable mutation in a vnode's dot log and in the
// journals.
std::map<crdt::Dot, std::pair<BucketId, std::string>> logged_keys(const SimDiskImage& disk,
                                                                  PlacementId id);

// Returns the records of a vnode's entries in key order. They are valid until the disk changes.
std::vector<const SimRecord*> stored_entries(const SimRecordStore& records, PlacementId id);

}  // namespace vordb::sim

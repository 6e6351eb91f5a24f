// Stores upper bounds on the hybrid logical clocks (HLC), above which the clocks resume after a
// restart (D2). Each shard has one record (core/vnode/state/hlc_upper_bound.h).
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "core/crdt/hlc.h"
#include "core/env/batch.h"
#include "core/env/disk.h"

namespace vordb::vnode {

void put_hlc_upper_bound(uint16_t shard, Hlc hlc_upper_bound, Batch* batch);

// Returns a request that reads all upper bounds. There are more records than shards if the node
// previously ran with more shards.
ReadRequest read_hlc_upper_bounds();

// Raises `*highest` to the highest upper bound in `records`. Returns DataLoss for a corrupt record.
absl::Status decode_hlc_upper_bounds(const std::vector<Record>& records, Hlc* highest);

}  // namespace vordb::vnode

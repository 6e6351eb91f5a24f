// Partitioning: maps keys to partitions, and partitions to their owners. The assignment is a pure
// function of the previous owners and the current members.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/ids.h"

namespace vordb::cluster {

// XXH3-64 of the bucket id (8 bytes, big endian) followed by the key.
uint64_t ring_hash(BucketId bucket, std::string_view key);

inline uint16_t partition_of(uint64_t hash, uint32_t ring_size) {
  return uint16_t(hash % ring_size);
}

struct RingMember {
  NodeNumber node = 0;
  std::string zone;
};

// The owners of each partition, in ring order.
using OwnerLists = std::vector<std::vector<NodeNumber>>;

// Assigns `replication` distinct owners to every partition, or all members if there are fewer.
// `members` must be ascending by node.
// - The first k owners are in distinct zones, for every k up to the number of zones.
// - Each member's load is between 85% (rounded down) and 115% (rounded up) of its fair share, which
//   is the mean unless zones prevent that. The same holds for each position in the owner lists.
// - Previous owners are kept unless these rules require a change, so data movement is close to the
//   minimum.
OwnerLists assign_owners(OwnerLists previous, const std::vector<RingMember>& members,
                         size_t replication);

}  // namespace vordb::cluster

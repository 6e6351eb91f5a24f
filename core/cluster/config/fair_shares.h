// Computes each member's fair share of replicas: the mean, unless unequal zone sizes prevent it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace vordb::cluster {

// Shares are fixed-point numbers in which this value represents one replica.
inline constexpr uint64_t kShareUnit = 1 << 20;

// Returns each member's share, in kShareUnit, of all replicas. There are `partitions` partitions
// with `width` replicas each, and the replicas of a partition span as many zones as possible.
// `zones` holds each member's zone index, which is below `zone_count`.
std::vector<uint64_t> fair_shares(const std::vector<size_t>& zones, size_t zone_count, size_t width,
                                  size_t partitions);

// Whether floor(0.85 * share / unit) <= load <= ceil(1.15 * share / unit).
bool within_share(uint64_t load, uint64_t share, uint64_t unit);

}  // namespace vordb::cluster

// Quorums for partition moves, over all buckets of a placement (C18, C20). A majority is always
// required, even for buckets whose read and write quorums do not overlap. A bucket with overlapping
// quorums may need more.
#include <algorithm>

#include "core/cluster/operations.h"
#include "core/cluster/quorum.h"

namespace vordb::cluster {

namespace {

struct Quorums {
  size_t lowest = 0;  // lowest W or R of any bucket
  size_t lowest_read = 0;
  size_t highest_write = 0;
};

Quorums quorums_of(const Configuration& configuration, PlacementId placement) {
  const size_t majority = smallest_majority(placement.n);
  Quorums quorums{majority, majority, majority};
  for (const auto& [id, bucket] : configuration.buckets) {
    const size_t w = bucket.config.write_quorum;
    const size_t r = bucket.config.read_quorum;
    if (bucket.config.replication_n != placement.n || !quorums_meet(w, r, placement.n)) continue;
    quorums.lowest = std::min({quorums.lowest, w, r});
    quorums.lowest_read = std::min(quorums.lowest_read, r);
    quorums.highest_write = std::max(quorums.highest_write, w);
  }
  return quorums;
}

}  // namespace

size_t owners_needed(const Configuration& configuration, PlacementId placement) {
  const size_t owners = configuration.owners(placement).size();
  const size_t needed = enough_to_meet(quorums_of(configuration, placement).lowest, owners);
  return std::clamp<size_t>(needed, 1, std::max<size_t>(owners, 1));
}

size_t owners_to_hold(const Configuration& configuration, PlacementId placement) {
  const auto owners = configuration.owners(placement);
  const auto living = std::count_if(owners.begin(), owners.end(),
                                    [&](NodeNumber node) { return configuration.is_member(node); });
  return std::min(owners_needed(configuration, placement), size_t(living));
}

size_t owners_to_count(const Configuration& configuration, PlacementId placement) {
  const size_t owners = configuration.next_owners(placement).size();
  const Quorums quorums = quorums_of(configuration, placement);
  const size_t needed =
      std::max(quorums.highest_write, enough_to_meet(quorums.lowest_read, owners));
  return std::clamp<size_t>(needed, 1, std::max<size_t>(owners, 1));
}

bool enough_count(const Configuration& configuration, uint16_t partition, const Counts& counts) {
  for (uint8_t n = 1; n <= kReplicationMax; ++n) {
    if (configuration.replication_since[n - 1] == 0) continue;
    const PlacementId placement{n, partition};
    size_t living = 0, counted = 0;
    NodeNumber last = 0;
    for (const NodeNumber node : configuration.next_owners(placement)) {
      if (!configuration.is_member(node)) continue;
      ++living;
      last = node;
      counted += counts(node, placement);
    }
    // A sole remaining owner has no other replica to catch up from.
    const auto owners = configuration.owners(placement);
    const bool alone = living == 1 && configuration.partition(placement).draining.empty() &&
                       std::all_of(owners.begin(), owners.end(), [&](NodeNumber node) {
                         return node == last || !configuration.is_member(node);
                       });
    if (!alone && counted < owners_to_count(configuration, placement)) return false;
  }
  return true;
}

}  // namespace vordb::cluster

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
    if (bucket.config.replication_n != placement.n || !quorums_overlap(w, r, placement.n)) continue;
    quorums.lowest = std::min({quorums.lowest, w, r});
    quorums.lowest_read = std::min(quorums.lowest_read, r);
    quorums.highest_write = std::max(quorums.highest_write, w);
  }
  return quorums;
}

}  // namespace

size_t full_handoff_quorum(const Configuration& configuration, PlacementId placement) {
  const size_t owners = configuration.owners(placement).size();
  const size_t needed = min_to_overlap(quorums_of(configuration, placement).lowest, owners);
  return std::clamp<size_t>(needed, 1, std::max<size_t>(owners, 1));
}

size_t handoff_quorum(const Configuration& configuration, PlacementId placement) {
  const auto owners = configuration.owners(placement);
  const auto remaining = std::count_if(
      owners.begin(), owners.end(), [&](NodeNumber node) { return configuration.is_member(node); });
  return std::min(full_handoff_quorum(configuration, placement), size_t(remaining));
}

size_t cutover_quorum(const Configuration& configuration, PlacementId placement) {
  const size_t owners = configuration.next_owners(placement).size();
  const Quorums quorums = quorums_of(configuration, placement);
  const size_t needed =
      std::max(quorums.highest_write, min_to_overlap(quorums.lowest_read, owners));
  return std::clamp<size_t>(needed, 1, std::max<size_t>(owners, 1));
}

bool has_cutover_quorum(const Configuration& configuration, uint16_t partition,
                        const IsCaughtUp& is_caught_up) {
  for (uint8_t n = 1; n <= kReplicationMax; ++n) {
    if (configuration.replication_since[n - 1] == 0) continue;
    const PlacementId placement{n, partition};
    size_t remaining = 0, caught_up = 0;
    NodeNumber last = 0;
    for (const NodeNumber node : configuration.next_owners(placement)) {
      if (!configuration.is_member(node)) continue;
      ++remaining;
      last = node;
      caught_up += is_caught_up(node, placement);
    }
    // A sole remaining owner has no other replica to catch up from.
    const auto owners = configuration.owners(placement);
    const bool is_sole_owner = remaining == 1 &&
                               configuration.partition(placement).draining.empty() &&
                               std::all_of(owners.begin(), owners.end(), [&](NodeNumber node) {
                                 return node == last || !configuration.is_member(node);
                               });
    if (!is_sole_owner && caught_up < cutover_quorum(configuration, placement)) return false;
  }
  return true;
}

}  // namespace vordb::cluster

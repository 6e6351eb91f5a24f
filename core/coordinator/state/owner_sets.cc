#include "core/coordinator/state/owner_sets.h"

#include <algorithm>
#include <bit>

namespace vordb::coordinator {

static_assert(2 * kMaxReplication <= 32, "OwnerMask is too narrow for both owner sets");

OwnerSets OwnerSets::of(const Configuration& configuration, PlacementId placement, SiteId site) {
  OwnerSets sets;
  if (placement.partition >= configuration.partitions.size()) return sets;
  sets.partition_version = configuration.partition(placement).partition_version;
  const auto add = [&](NodeNumber node) {
    if (const OwnerMask known = sets.bit(node); known != 0) return known;
    const OwnerMask fresh = OwnerMask{1} << sets.nodes.size();
    sets.nodes.push_back(node);
    if (configuration.is_member(node)) sets.members |= fresh;
    return fresh;
  };
  for (const NodeNumber node : configuration.owners(placement, site)) sets.owners |= add(node);
  for (const NodeNumber node : configuration.next_owners(placement, site))
    sets.next_owners |= add(node);
  return sets;
}

OwnerMask OwnerSets::bit(NodeNumber node) const {
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i] == node) return OwnerMask{1} << i;
  }
  return 0;
}

bool OwnerSets::has_quorum(OwnerMask mask, Quorum needed) const {
  const OwnerMask counted = mask & members;
  const auto is_reached = [&](OwnerMask set) {
    return size_t(std::popcount(counted & set)) >= needed.of(size_t(std::popcount(set)));
  };
  return is_reached(owners) && (next_owners == 0 || is_reached(next_owners));
}

unsigned OwnerSets::max_quorum() const {
  const unsigned current = unsigned(std::popcount(owners & members));
  return next_owners == 0 ? current
                          : std::min(current, unsigned(std::popcount(next_owners & members)));
}

}  // namespace vordb::coordinator

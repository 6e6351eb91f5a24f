#include "core/shard/cut_off.h"

#include "core/coordinator/state/owner_sets.h"

namespace vordb {

bool is_cut_off(const Configuration& configuration, NodeNumber self, const NodeOptions& options,
                const PeerHealth& peers) {
  const SiteId site = configuration.site_of(self);
  std::vector<NodeNumber> unreachable = configuration.site_members(site);
  std::erase_if(unreachable,
                [&](NodeNumber node) { return node == self || peers.is_available(node); });
  if (unreachable.size() < 2) return false;
  const uint8_t n = configuration.bucket(kDefaultLww)->config.replication_n;
  const Quorum needed = joint(options.default_quorums.write, options.default_quorums.read);
  int lead = 0;  // of the unreachable members, in partitions
  for (uint32_t partition = 0; partition < configuration.ring_size; ++partition) {
    const auto sets = coordinator::OwnerSets::of(configuration, {n, uint16_t(partition)}, site);
    coordinator::OwnerMask theirs = 0;
    for (const NodeNumber node : unreachable) theirs |= sets.bit(node);
    lead += int{sets.has_quorum(theirs, needed)} - int{sets.has_quorum(~theirs, needed)};
  }
  return lead > 0;
}

}  // namespace vordb

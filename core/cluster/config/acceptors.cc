#include "core/cluster/config/acceptors.h"

#include <algorithm>

#include "core/cluster/config/quorum.h"

namespace vordb::cluster {

std::vector<NodeNumber> acceptors(const Configuration& configuration) {
  std::vector<NodeNumber> nodes;
  const Member* latest = nullptr;
  for (const Member& m : configuration.members) {
    if (m.status == MemberStatus::kJoining || m.status == MemberStatus::kRemoved) continue;
    nodes.push_back(m.node);
    if (!latest || m.admission_epoch >= latest->admission_epoch) latest = &m;
  }
  if (nodes.size() % 2 == 0 && latest) std::erase(nodes, latest->node);
  return nodes;
}

bool has_acceptor_majority(const Configuration& configuration,
                           const std::vector<NodeNumber>& nodes) {
  const std::vector<NodeNumber> voters = acceptors(configuration);
  const auto present = std::count_if(voters.begin(), voters.end(), [&](NodeNumber voter) {
    return std::ranges::contains(nodes, voter);
  });
  return is_majority(size_t(present), voters.size());
}

bool has_available_majority(const Configuration& configuration, const PeerHealth& health) {
  std::vector<NodeNumber> available = acceptors(configuration);
  std::erase_if(available, [&](NodeNumber node) { return !health.is_available(node); });
  return has_acceptor_majority(configuration, available);
}

}  // namespace vordb::cluster

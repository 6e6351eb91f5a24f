#include "core/vnode/replication/gossip_progress.h"

namespace vordb::vnode {

std::optional<crdt::Dot> GossipProgress::take_skip_position(NodeNumber to) {
  const auto found = skip_positions_.find(to);
  if (found == skip_positions_.end()) return std::nullopt;
  const crdt::Dot last = found->second;
  skip_positions_.erase(found);
  return last;
}

void GossipProgress::retain_peers(const std::vector<NodeNumber>& nodes) {
  std::erase_if(skip_positions_,
                [&](const auto& skipped) { return !contains(nodes, skipped.first); });
}

}  // namespace vordb::vnode

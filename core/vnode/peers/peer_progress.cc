#include "core/vnode/peers/peer_progress.h"

namespace vordb::vnode {

std::optional<crdt::Dot> PeerProgress::take_skipped(NodeNumber to) {
  const auto found = skipped_.find(to);
  if (found == skipped_.end()) return std::nullopt;
  const crdt::Dot last = found->second;
  skipped_.erase(found);
  return last;
}

void PeerProgress::keep_only(const std::vector<NodeNumber>& nodes) {
  std::erase_if(skipped_, [&](const auto& skipped) { return !contains(nodes, skipped.first); });
}

}  // namespace vordb::vnode

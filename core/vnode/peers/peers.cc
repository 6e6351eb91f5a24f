#include "core/vnode/peers/peers.h"

#include <algorithm>

namespace vordb::vnode {

const PeerView* Peers::find(NodeNumber node) const {
  const auto at = views_.find(node);
  return at == views_.end() ? nullptr : &at->second;
}

bool Peers::hear(const PeerView& view) {
  PeerView& known = views_[view.replica.node];
  if (known.replica == view.replica && view.hlc < known.hlc) return false;
  known = view;
  return true;
}

void Peers::hear_times(NodeNumber node, Hlc hlc, Hlc stable, uint64_t epoch) {
  PeerView& known = views_.at(node);
  known.hlc = std::max(known.hlc, hlc);
  known.stable = std::max(known.stable, stable);
  known.epoch = std::max(known.epoch, epoch);
}

void Peers::keep_only(const std::vector<NodeNumber>& nodes) {
  std::erase_if(views_, [&](const auto& view) { return !contains(nodes, view.first); });
}

const PeerView* Peers::counting(NodeNumber node, const PeerContext& at) const {
  const PeerView* view = find(node);
  const bool counts = view && view->fenced && view->pv == at.roles.pv &&
                      !retired(view->replica, at.fence, at.configuration);
  return counts ? view : nullptr;
}

bool Peers::all_have(const crdt::Dot& dot, const PeerContext& at) const {
  return std::all_of(at.roles.receivers.begin(), at.roles.receivers.end(), [&](NodeNumber node) {
    const PeerView* view = counting(node, at);
    return view && view->has_seen(dot);
  });
}

crdt::VersionVector Peers::acknowledged(const crdt::VersionVector& base,
                                        std::span<const NodeNumber> nodes,
                                        const PeerContext& at) const {
  crdt::VersionVector common;
  for (auto [replica, counter] : base.components()) {
    for (const NodeNumber node : nodes) {
      const PeerView* view = counting(node, at);
      if (!view) return {};
      counter = std::min(counter, view->seen_base(replica));
    }
    common.raise(replica, counter);
  }
  return common;
}

std::optional<std::vector<const PeerView*>> Peers::agreeing(const PeerContext& at) const {
  std::vector<const PeerView*> views;
  for (const NodeNumber node : at.roles.others) {
    const PeerView* view = counting(node, at);
    // A peer that has not seen the latest removal may still wait for the removed owner.
    if (!view || view->epoch < at.configuration.removed_epoch ||
        !at.fence.alike(view->fence, at.configuration)) {
      return std::nullopt;
    }
    views.push_back(view);
  }
  return views;
}

}  // namespace vordb::vnode

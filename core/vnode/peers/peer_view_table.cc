#include "core/vnode/peers/peer_view_table.h"

#include <algorithm>

namespace vordb::vnode {

const PeerView* PeerViewTable::find(NodeNumber node) const {
  const auto it = views_.find(node);
  return it == views_.end() ? nullptr : &it->second;
}

bool PeerViewTable::update(const PeerView& view) {
  PeerView& known = views_[view.replica.node];
  if (known.replica == view.replica && view.hlc < known.hlc) return false;
  known = view;
  return true;
}

void PeerViewTable::update_times(NodeNumber node, Hlc hlc, Hlc stable, uint64_t epoch) {
  PeerView& known = views_.at(node);
  known.hlc = std::max(known.hlc, hlc);
  known.stable_time = std::max(known.stable_time, stable);
  known.epoch = std::max(known.epoch, epoch);
}

void PeerViewTable::retain_peers(const std::vector<NodeNumber>& nodes) {
  std::erase_if(views_, [&](const auto& view) { return !contains(nodes, view.first); });
}

const PeerView* PeerViewTable::find_current(NodeNumber node, const PeerContext& context) const {
  const PeerView* view = find(node);
  const bool is_current = view && view->is_activated &&
                          view->partition_version == context.roles.partition_version &&
                          !is_retired(view->replica, context.fence, context.configuration);
  return is_current ? view : nullptr;
}

bool PeerViewTable::all_have_dot(const crdt::Dot& dot, const PeerContext& context) const {
  return std::all_of(context.roles.receivers.begin(), context.roles.receivers.end(),
                     [&](NodeNumber node) {
                       const PeerView* view = find_current(node, context);
                       return view && view->covers(dot);
                     });
}

crdt::VersionVector PeerViewTable::acknowledged_base(const crdt::VersionVector& base,
                                                     std::span<const NodeNumber> nodes,
                                                     const PeerContext& context) const {
  crdt::VersionVector common;
  for (auto [replica, counter] : base.components()) {
    for (const NodeNumber node : nodes) {
      const PeerView* view = find_current(node, context);
      if (!view) return {};
      counter = std::min(counter, view->covered_base(replica));
    }
    common.raise(replica, counter);
  }
  return common;
}

std::optional<std::vector<const PeerView*>> PeerViewTable::agreeing_views(
    const PeerContext& context) const {
  std::vector<const PeerView*> views;
  for (const NodeNumber node : context.roles.peers) {
    const PeerView* view = find_current(node, context);
    // A peer that has not seen the latest removal may still wait for the removed owner.
    if (!view || view->epoch < context.configuration.removed_epoch ||
        !context.fence.agrees_with(view->fence, context.configuration)) {
      return std::nullopt;
    }
    views.push_back(view);
  }
  return views;
}

}  // namespace vordb::vnode

// Tracks the gossip (anti-entropy) rounds that this vnode is preparing for its peers, and where the
// next round to each peer starts.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/dot.h"
#include "core/vnode/peers/peer_view.h"

namespace vordb::vnode {

class GossipProgress {
 public:
  // Each peer has at most one round in progress that it has requested, to fetch a large backlog,
  // and one unsolicited round.
  void begin_round(NodeNumber to, bool is_requested) { rounds_.insert({to, is_requested}); }
  void end_round(NodeNumber to, bool is_requested) { rounds_.erase({to, is_requested}); }
  bool in_round(NodeNumber to, bool is_requested) const {
    return rounds_.contains({to, is_requested});
  }
  bool in_any_round() const { return !rounds_.empty(); }
  // Makes the next round to the peer start after the mutation `last`. Used when the local
  // replication log has none of the peer's missing mutations up to `last`. A round looks up a
  // limited number of mutations, so it would otherwise never reach those that are in the log.
  void skip_through(NodeNumber to, const crdt::Dot& last) { skip_positions_[to] = last; }
  // Returns and clears the position set by skip_through().
  std::optional<crdt::Dot> take_skip_position(NodeNumber to) {
    const auto position = skip_positions_.extract(to);
    return position ? std::optional(position.mapped()) : std::nullopt;
  }

  // Forgets the positions of all peers that are not in `nodes`.
  void retain_peers(const std::vector<NodeNumber>& nodes) {
    std::erase_if(skip_positions_, [&](const auto& row) { return !contains(nodes, row.first); });
  }

 private:
  std::set<std::pair<NodeNumber, bool>> rounds_;  // (peer, is_requested)
  std::map<NodeNumber, crdt::Dot> skip_positions_;
  VORDB_FIELDS(GossipProgress, rounds_, skip_positions_)
};

}  // namespace vordb::vnode

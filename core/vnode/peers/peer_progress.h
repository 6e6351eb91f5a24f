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
#include "core/vnode/peers/convergence_probe.h"
#include "core/vnode/peers/peer_view.h"

namespace vordb::vnode {

class PeerProgress {
 public:
  // Each peer has at most one requested and one unsolicited round in progress.
  void begin_round(NodeNumber to, bool requested) { rounds_.insert({to, requested}); }
  void end_round(NodeNumber to, bool requested) { rounds_.erase({to, requested}); }
  bool in_round(NodeNumber to, bool requested) const { return rounds_.contains({to, requested}); }
  bool in_any_round() const { return !rounds_.empty(); }
  // Starts the next round to the peer after `last`, because the local replication log has none of
  // the mutations that the peer lacks up to there.
  void skip(NodeNumber to, const crdt::Dot& last) { skipped_[to] = last; }
  // Returns and clears the position set by skip_through().
  std::optional<crdt::Dot> take_skipped(NodeNumber to);

  void keep_only(const std::vector<NodeNumber>& nodes);

  ConvergenceProbe& probe() { return probe_; }

 private:
  std::set<std::pair<NodeNumber, bool>> rounds_;
  std::map<NodeNumber, crdt::Dot> skipped_;
  ConvergenceProbe probe_;
  VORDB_FIELDS(PeerProgress, rounds_, skipped_, probe_)
};

}  // namespace vordb::vnode

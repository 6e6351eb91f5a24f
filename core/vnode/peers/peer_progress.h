// The rounds of gossip that this vnode is collecting for its peers.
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
  // A peer has at most one round at a time that it has `requested`, and one that it has not.
  void begin_round(NodeNumber to, bool requested) { rounds_.insert({to, requested}); }
  void end_round(NodeNumber to, bool requested) { rounds_.erase({to, requested}); }
  bool in_round(NodeNumber to, bool requested) const { return rounds_.contains({to, requested}); }
  bool in_any_round() const { return !rounds_.empty(); }
  // None of the dots up to this one is in the log here: the next round to the peer begins after it.
  void skip(NodeNumber to, const crdt::Dot& last) { skipped_[to] = last; }
  // That dot, for one round.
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

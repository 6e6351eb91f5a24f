// Gossip, the anti-entropy protocol: sends a peer what its announced clock lacks, with the causal
// delta of each dot (D3). The peer's next announcement is the acknowledgement.
#pragma once

#include <vector>

#include "core/vnode/part.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class Gossip : Part {
 public:
  explicit Gossip(const Part& part) : Part(part) {}

  // Begins a round if the peer lacks only a few dots. A larger backlog is left to the peer, which
  // requests it at its own pace (catch_up.h). The peer is known to be receiving the deltas of the
  // replicas in `streaming`, so their newest dots are not sent again.
  void repair(NodeNumber to, const std::vector<crdt::ReplicaId>& streaming);
  // Begins the round that the peer has requested.
  void serve(NodeNumber to);
  void end(const GossipRound& round, const CausalDelta& causal_delta, bool complete);

 private:
  void begin(NodeNumber to, bool requested, const std::vector<crdt::ReplicaId>& streaming);
};

}  // namespace vordb::vnode

// Gossip is the anti-entropy protocol. Owners regularly announce their clock, the set of dots that
// they have merged. In one round of gossip, this vnode looks up the dots that a peer lacks in its
// log of recent mutations, and sends them as a causal delta: with their entries and the other
// mutations of those entries (D3). The peer's next announcement serves as the acknowledgement. A
// peer that lacks dots which are no longer logged is told to request a snapshot (a full copy).
#pragma once

#include <vector>

#include "core/vnode/common/component.h"
#include "core/vnode/replication/replication_state.h"

namespace vordb::vnode {

class Gossip : Component {
 public:
  Gossip(const Component& component, ReplicationState& state)
      : Component(component), state_(state) {}

  // Begins a round if the peer lacks only a few mutations. A peer with a larger backlog requests it
  // (catch_up.h). `active_replicas` are the replicas from which the peer is currently receiving
  // mutations. Their newest mutations are probably in flight, and are not resent.
  void maybe_begin_round(NodeNumber to, const std::vector<crdt::ReplicaId>& active_replicas);
  // Begins a round that the peer requested.
  void begin_requested_round(NodeNumber to);
  // Begins a round with only these durable dots, for which a request is waiting.
  void send_dots(NodeNumber to, const crdt::VnodeClock& dots) {
    begin(to, /*is_requested=*/true, /*active_replicas=*/{}, &dots);
  }
  // Sends the collected causal delta. `ok` is false after a read error.
  void finish(const GossipRound& round, const CausalDelta& causal_delta, bool ok);

 private:
  void begin(NodeNumber to, bool is_requested, const std::vector<crdt::ReplicaId>& active_replicas,
             const crdt::VnodeClock* dots = nullptr);

  ReplicationState& state_;
};

}  // namespace vordb::vnode

// Fetches a large backlog of missed mutations, for example after downtime. Peers resend only a few
// missed mutations on their own (gossip.h). A vnode that has missed more requests them from one
// peer, one batch per message (D18). The receiver drives this catch-up, because only it can limit
// the combined load from all peers and prevent them from sending the same mutations.
//
// A vnode detects a backlog by comparing its clock, the set of dots that it has merged, with the
// clock in a peer's announcement (periodic status message). Only a complete peer, one with a full
// copy of the partition, can be the source. A catch-up is queued until the shard has a free slot,
// requests a batch, merges it, and is queued again.
#pragma once

#include <optional>

#include "core/vnode/common/component.h"
#include "core/vnode/replication/replication_state.h"

namespace vordb::vnode {

class CatchUp : Component {
 public:
  // `awaits_snapshot` means that the vnode is fetching a full copy, or is about to.
  // `is_waiting_home` means that it is a home that has yet to pass its barrier (H2).
  CatchUp(const Component& component, ReplicationState& state, bool awaits_snapshot,
          bool is_waiting_home)
      : Component(component),
        state_(state),
        awaits_snapshot_(awaits_snapshot),
        is_waiting_home_(is_waiting_home) {}

  // Queues a catch-up if the peer's latest announcement shows that this vnode has a backlog.
  // `is_first` is true for the first announcement received since this vnode started.
  void maybe_queue(NodeNumber peer, bool is_first);
  // Abandons a request to a peer that has restarted, and will therefore not respond.
  void cancel_request_to(NodeNumber peer);
  // Records the arrival of a batch of mutations from a peer. Call before merging the batch.
  void record_batch(NodeNumber peer, const pb::Updates& updates);
  // Requests the next batch if the vnode is ready for it, or ends a catch-up that is complete or
  // has timed out.
  void advance();

 private:
  // Returns the peer's reported state if the peer can supply missing mutations, otherwise null.
  const PeerView* source_view(NodeNumber peer) const;
  // Returns the source to try after a timeout: the next one in this site, or else in another.
  std::optional<NodeNumber> find_next_source(NodeNumber silent) const;
  // Whether a peer in this site can supply a large backlog, which spares the link between sites.
  bool has_site_source() const;
  bool try_acquire_slot(NodeNumber source, uint64_t deadline_us);
  uint64_t next_deadline_us(NodeNumber source) const;
  void stop();

  ReplicationState& state_;
  bool awaits_snapshot_;
  bool is_waiting_home_;
};

}  // namespace vordb::vnode

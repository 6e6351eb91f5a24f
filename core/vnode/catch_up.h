// Catch-up: unsolicited gossip (anti-entropy) repairs only a few missed mutations. A vnode that has
// missed more requests the backlog from one peer, one message (batch) at a time (D18). The receiver
// drives the transfer, because only it can limit the combined load from all peers and prevent them
// from sending the same mutations.
// Rule numbers refer to docs/internals/replication.md.
#pragma once

#include "core/vnode/component.h"

namespace vordb::vnode {

class CatchUp : Component {
 public:
  explicit CatchUp(const Component& component) : Component(component) {}

  // Queues a catch-up if the peer's latest announcement (periodic clock report) shows a backlog.
  // `is_first` is true for the first announcement received since this vnode started.
  void maybe_queue(NodeNumber peer, bool is_first);
  // Records gossip from a peer, before it is merged.
  void record_batch(NodeNumber peer, const pb::Updates& updates);
  // Ends a catch-up that is complete or has timed out. Returns the peer from which the caller must
  // request the next batch now, or 0.
  NodeNumber advance();

 private:
  const PeerView* source_view(NodeNumber peer) const;
  uint64_t next_deadline_us() const;
  void stop();
};

}  // namespace vordb::vnode

// Tells a request's coordinator that data from another owner has become durable here, so that this
// owner counts toward the request's quorum. An acknowledgement is valid only under the request's
// partition version, which identifies the set of owners.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/replication/replication_state.h"

namespace vordb::vnode {

class AckSender : Component {
 public:
  AckSender(const Component& component, ReplicationState& state)
      : Component(component), state_(state) {}

  // Acknowledges data from another owner once all pending write batches are durable. If
  // `is_rejected` is set, sends a rejection immediately instead.
  void acknowledge_merge(const AckWaiter& waiter, bool is_rejected);
  // Acknowledges data that is already durable, or rejects it if the partition's owners have changed
  // since it was sent (C12). If the sender has a newer partition version, the acknowledgement is
  // *early*, and is delayed until this node has that version too. If the queue of delayed
  // acknowledgements is full, a rejection is sent instead.
  void acknowledge_durable(const AckWaiter& waiter);
  // Retries the delayed acknowledgements. Call when the configuration has changed.
  void send_delayed_acks();
  // Sends immediately, without waiting for the disk. Unless `is_rejected` is set, the caller must
  // know that the data is durable and that the partition version matches.
  void send_ack(const AckWaiter& waiter, bool is_rejected);
  // Rejects data that lacks a write which no mutation has removed (D24).
  void send_conflict(const AckWaiter& waiter) {
    reply_to(waiter, KeyAck{.op = waiter.op,
                            .source = waiter.source,
                            .is_rejected = true,
                            .is_conflict = true,
                            .is_unverified = vnode.unverified_source(turn.options) != 0});
  }

 private:
  ReplicationState& state_;
};

}  // namespace vordb::vnode

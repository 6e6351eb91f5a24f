// Tells a request's coordinator that data from another owner has become durable here, so that this
// owner counts toward the request's quorum.
// Labels such as C12 refer to rules in docs/internals/membership.md.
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
  // since it was sent (C12). If the sender has a newer configuration, the acknowledgement is
  // delayed until this node has it too.
  void acknowledge_durable(const AckWaiter& waiter);
  // Sends the acknowledgements that were delayed until the configuration changed.
  void send_delayed_acks();
  void send_ack(const AckWaiter& waiter, bool is_rejected);

 private:
  ReplicationState& state_;
};

}  // namespace vordb::vnode

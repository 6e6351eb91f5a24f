// Sends deltas (changed entries) to the other owners: immediately after each mutation becomes
// durable, and on a coordinator's request. Lost deltas are repaired by anti-entropy (gossip.h).
//
// A new mutation normally travels alone. Repairs, and mutations that follow a purge (the removal of
// expired data), are sent as a causal delta or closure: together with the earlier mutations of the
// same entries that the receiver lacks, which are read from disk.
#pragma once

#include <optional>
#include <vector>

#include "core/vnode/common/component.h"
#include "core/vnode/replication/replication_state.h"

namespace vordb::vnode {

class DeltaSender : Component {
 public:
  DeltaSender(const Component& component, ReplicationState& state)
      : Component(component), state_(state) {}

  // Sends the deltas of a write batch that has become durable.
  void send_group(const CommitGroup& group);
  // Ends the measurement of replication lag if all owners have confirmed the sampled mutation.
  void record_convergence();

  // Begins a push, which copies entries to other owners so that a quorum has them. A coordinator
  // requests a push for a read repair, or to resend a mutation after the owners have changed.
  void begin_push(KeyPush push);

  // Runs the tasks that collect data for pushes, gossip and deltas with dependencies. They stay
  // queued until the log can be read from disk (D20).
  void run_queued_tasks();
  // Continues the task that has waited for the disk operation `op`.
  void resume(OpId op, ReadResult& result);

 private:
  void send_to_receivers(pb::PeerMessage& message);
  void collect_and_send(CollectTask& task, ReadResult* read_result);
  // Sends `causal_delta`, which holds new mutations together with those that they depend on.
  void finish_delta_with_dependencies(const DeltaWithDependencies& delta,
                                      const CausalDelta& causal_delta);
  // `ok` is false after a read error.
  void finish_push(const KeyPush& push, const CausalDelta& causal_delta, bool ok);
  // Handles a push that was abandoned because of its size.
  void reduce_push(const KeyPush& push);
  // Returns the coordinator that waits for the other owners to acknowledge `delta`, if any.
  std::optional<Origin> ack_recipient_of(const Delta& delta) const;
  // Begins collecting the mutations that `deltas` depend on, to send them in the same message.
  void begin_delta_with_dependencies(std::span<const Delta* const> deltas);

  ReplicationState& state_;
};

}  // namespace vordb::vnode

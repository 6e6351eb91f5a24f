// Sends deltas (changed entries) to the other owners: immediately after each mutation becomes
// durable, and on a coordinator's request. Lost deltas are repaired by anti-entropy (gossip.h).
#pragma once

#include <optional>
#include <vector>

#include "core/vnode/common/component.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class DeltaSender : Component {
 public:
  explicit DeltaSender(const Component& component) : Component(component) {}

  // Sends the deltas of a write batch that has become durable.
  void send_group(const CommitGroup& group);
  // Sends `causal_delta`, which holds new mutations together with those that they depend on, once
  // it has been read from disk.
  void finish_delta_with_dependencies(const DeltaWithDependencies& delta,
                                      const CausalDelta& causal_delta);

  // Begins a push, which copies entries to other owners so that a quorum has them. A coordinator
  // requests a push for a read repair, or to resend a mutation after the owners have changed.
  void begin_push(KeyPush push);
  // Sends the push once its causal delta has been collected. `ok` is false after a read error.
  void finish_push(const KeyPush& push, const CausalDelta& causal_delta, bool ok);

 private:
  // Returns the coordinator that waits for the other owners to acknowledge `delta`, if any.
  std::optional<Origin> ack_recipient_of(const Delta& delta) const;
  // Begins collecting the mutations that `deltas` depend on, to send them in the same message.
  void begin_delta_with_dependencies(std::span<const Delta* const> deltas);
};

}  // namespace vordb::vnode

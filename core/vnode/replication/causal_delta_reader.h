// Performs the disk reads that collect a causal delta: a set of mutations and entries that must be
// replicated together (causal_delta.h), also called a closure. It is collected for a round of
// gossip (anti-entropy), for a push (a repair that a coordinator requests), or for a new write that
// depends on earlier ones.
#pragma once

#include <optional>
#include <span>

#include "absl/status/status.h"
#include "core/vnode/common/component.h"
#include "core/vnode/replication/replication_state.h"

namespace vordb::vnode {

class CausalDeltaReader : Component {
 public:
  CausalDeltaReader(const Component& component, ReplicationState& state)
      : Component(component), state_(state) {}

  // Returns the limits of a causal delta for the nodes `to`. Its task opens the disk snapshot.
  CausalDelta::Bounds begin(std::span<const NodeNumber> to) const;
  // Continues reading, starting with `read_result` if it is non-null. Returns nullopt if the task
  // was suspended to wait for the disk. Otherwise closes the disk snapshot and returns OK, an error
  // of CausalDelta::consume(), or ResourceExhausted if the data is so large that it is left to
  // anti-entropy.
  std::optional<absl::Status> read(CollectTask& task, ReadResult* read_result);
  // Copies a collected causal delta and the timestamp of the durable state into a message.
  void add_updates(const CausalDelta& causal_delta, pb::Updates* updates) const;

 private:
  bool exceeds_limits(const CollectTask& task) const;

  ReplicationState& state_;
};

}  // namespace vordb::vnode

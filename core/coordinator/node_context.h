// The coordinator's part of D19 (docs/internals/replication.md): a mutation of a register, set or
// counter supersedes what earlier requests through this process have read or written, even if
// W + R <= N and it has no causal context.
//
// The node context (core/shard/node_context.h) records the writes that this node has shown to
// clients on behalf of other nodes' replicas. A reply that shows such writes is held until the
// key's shard has recorded them. That shard attaches the node context to later mutations that
// depend on the key's state. A register's mutation only needs a later timestamp than those writes.
// For a set or counter, an owner that may lack them rejects the mutation. The coordinator then
// reads the key from all owners (the *read first*), has the result sent to the executing owner, and
// repeats the mutation.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class NodeContextTracker : Component {
 public:
  explicit NodeContextTracker(const Component& parent) : Component(parent) {}

  // These two record in QuorumState::observation that the reply shows writes that the local replica
  // may lack: those of `entry`, or the request's own mutation, which another node has executed.
  // `source` is the replica that has served the entry, or null if it is merged from the responses.
  void observe_entry(RequestState& pending, std::string_view subkey, const crdt::Entry& entry,
                     const crdt::ReplicaId* source);
  void observe_mutation(RequestState& pending);
  // Sends the mutation without the read, because the key is too large. If the mutation needs the
  // node context's writes, only an owner that already has them can then execute it.
  void abandon_read_first(OpId op);
  // Call once a read first has a response from each owner set. Returns true if the mutation has
  // continued or failed. Returns false if it must wait, either for the other healthy owners (only
  // until the first retry), or for writes that a removal must observe.
  bool try_complete_read_first(OpId op);
};

// Whether requests on the bucket update and use the node context (D19).
bool uses_node_context(const Bucket& bucket, const Turn& turn);

// If an owner has rejected the mutation because it may be behind the node context, prepares a read
// for the next attempt and returns true. Returns false otherwise, or if one was already planned.
bool try_plan_read_first(QuorumState& quorum, const KeyMutationReply& rejection);

}  // namespace vordb::coordinator

// Merges entries received from other owners into the local state, key by key (D4 to D6).
//
// The vnode clock is the set of merged dots, and its base is the gap-free prefix. An entry's
// context is the set of dots that it has seen, which tells a removed write from one that has not
// arrived yet. The part of a context that the base covers is implicit and is not stored (it is
// stripped). The dot log records the entries of each dot, so that gossip (anti-entropy) can resend
// them to owners that lack the dot.
#pragma once

#include "absl/status/status.h"
#include "core/vnode/common/component.h"
#include "core/vnode/gc/garbage_collector.h"
#include "core/vnode/replication/replication_state.h"
#include "core/vnode/replication/snapshot_merges.h"

namespace vordb::pb {
class KeyUpdate;
class Updates;
}  // namespace vordb::pb

namespace vordb::vnode {

class Merger : Component {
 public:
  Merger(const Component& component, ReplicationState& state, SnapshotMerges& snapshot,
         const GarbageCollector& collector)
      : Component(component), state_(state), snapshot_(snapshot), collector_(collector) {}

  // The message that carries updates. No client waits for gossip, so its reads have low priority.
  enum class Source : uint8_t { kDelta, kPush, kGossip };

  // Starts a merge task for each key. `partition_version` identifies the set of owners that the
  // sender knew.
  void receive(const pb::Updates& updates, const crdt::ReplicaId& from, uint64_t partition_version,
               Source source);
  // Starts the merge task of one key. `prototype` has the fields shared by all keys of the message.
  // Returns InvalidArgument if the update is malformed, Unavailable if its bucket is not known
  // yet, or ResourceExhausted if there is no disk space for its data.
  absl::Status receive_key(const pb::KeyUpdate& update, const MergeTask& prototype);
  // Runs a merge task until it ends or has to wait for the disk.
  TaskStatus merge(KeyTask& task, TaskInput input);

 private:
  // Applies the next two functions, and requests a scrub if either finds a conflict.
  bool discard_conflicts(KeyTask& task, const types::DataType& type);
  // Removes the entries from the update that would undo a local write without a mutation that
  // explains it (D24). Returns whether there were any.
  bool discard_unexplained_entries(KeyTask& task, const types::DataType& type);
  // Cancels the deletions of the update if they are based on a string or an expiration time that
  // the sender has lost or reverted (D24). Returns whether that is the case.
  bool discard_unfounded_deletions(KeyTask& task, const types::DataType& type);
  void add_dots(const KeyTask& task, bool is_bucket_dropped);
  // Logs a new local dot for the entries of a stored edit that arrived without their own dots, so
  // that they reach the other owners even if the source is lost (D16).
  void forward_under_own_dot(const KeyTask& task, const Bucket& bucket, const types::Edit& edit);
  bool is_forwarded(const crdt::Entry& before, const crdt::Entry& after) const;
  types::DataType::Replacements merge_entries(const KeyTask& task,
                                              const crdt::VersionVector& base_before);

  ReplicationState& state_;
  SnapshotMerges& snapshot_;
  GarbageCollector collector_;
};

}  // namespace vordb::vnode

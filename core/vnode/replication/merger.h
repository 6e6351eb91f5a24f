// Merges entries received from other owners into the local state, key by key. A mutation is
// recorded as merged only if the message contains all entries that it touched (D4 to D6).
// Labels such as D4 refer to rules in docs/internals/replication.md.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::pb {
class KeyUpdate;
class Updates;
}  // namespace vordb::pb

namespace vordb::vnode {

class UpdateMerger : Component {
 public:
  explicit UpdateMerger(const Component& component) : Component(component) {}

  // Starts a merge task for each key. `partition_version` is the sender's partition version.
  // `is_background` gives the disk reads low priority.
  void receive(const pb::Updates& updates, const crdt::ReplicaId& from, uint64_t partition_version,
               bool is_background = false);
  // Starts the merge task of one key. `prototype` has the fields shared by all keys of the message.
  // Returns false if the update is malformed or its bucket is not known yet.
  bool receive_key(const pb::KeyUpdate& update, const MergeTask& prototype);
  // Merges the received entries once the local ones are loaded.
  void apply(KeyTask& task);

 private:
  void merge_entries(KeyTask& task, const crdt::VersionVector& base_before);
};

}  // namespace vordb::vnode

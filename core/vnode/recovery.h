// Recovers a vnode's state from disk at startup: its vnode clock (the set of merged mutations), its
// status, and its in-memory indexes.
// Rules such as D6 are in docs/internals/replication.md.
#pragma once

#include "absl/status/status.h"
#include "core/vnode/common/component.h"

namespace vordb::vnode {

struct StoredVnode;

class Recovery : Component {
 public:
  explicit Recovery(const Component& component) : Component(component) {}

  // Restores the state from `stored_vnode` and rebuilds the in-memory indexes with blocking reads.
  // Corruption in the indexes marks only this vnode as corrupt and returns OK. Other read errors
  // (Unavailable) are returned, and the node cannot start.
  absl::Status recover(const StoredVnode& stored_vnode);

 private:
  // Rebuilds the index of *unstripped* entries, which still store causality metadata (a context)
  // that garbage collection removes once the vnode clock implies it (D6).
  absl::Status recover_unstripped_index();
  // Counts the purges (removals of expired data) in the replication log. If there are none, writes
  // need not search the log for them (D12).
  absl::Status recover_log();
  ReadResult read_table(Table table) const;
};

}  // namespace vordb::vnode

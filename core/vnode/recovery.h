// Recovers a vnode's state from disk at startup.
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
  absl::Status recover_unstripped_index();
  absl::Status recover_log();
  ReadResult read_table(Table table) const;
};

}  // namespace vordb::vnode

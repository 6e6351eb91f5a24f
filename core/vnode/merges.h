// Merges entries from other owners, one by one. A dot is settled only if all entries that it
// touched came with it (D4, D5 and D6).
#pragma once

#include "core/vnode/part.h"
#include "core/vnode/state/tasks.h"

namespace vordb::pb {
class KeyUpdate;
class Updates;
}  // namespace vordb::pb

namespace vordb::vnode {

class Merges : Part {
 public:
  explicit Merges(const Part& part) : Part(part) {}

  // `pv`: the placement's version at the sender.
  void take_in(const pb::Updates& updates, const crdt::ReplicaId& from, uint64_t pv,
               bool background = false);
  // Starts the task of one key; `common` has what all keys of the message share. False: the update
  // cannot be merged.
  bool take_in_key(const pb::KeyUpdate& update, const MergeTask& common);
  // Merges the entries, once those held here are loaded.
  void apply(KeyTask& task);
};

}  // namespace vordb::vnode

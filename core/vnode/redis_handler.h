// Executes the writes to Redis keys, and removes their garbage (R4 to R6). Merges, strips and the
// collection of reset shares are the same as for the other types, once plan() has selected their
// entries.
// Rule numbers refer to docs/internals/redis.md.
#pragma once

#include "core/redis/data/key_editor.h"
#include "core/vnode/component.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class RedisHandler : Component {
 public:
  explicit RedisHandler(const Component& component) : Component(component) {}

  // Selects the entries that a task of any kind needs.
  void plan(KeyTask& task);
  // Runs the commands of a mutation. Returns false if a deletion needs another step.
  bool mutate(KeyTask& task);

  // Whether the task collects the garbage of a whole Redis key.
  static bool is_key_sweep(const KeyTask& task);
  // Purges one page of entries, or drops what is left of the header. Always returns true.
  bool sweep(KeyTask& task);

 private:
  void plan_mutation(KeyTask& task);
  void plan_sweep(KeyTask& task);
  bool reject(KeyTask& task, ClientError error);
  void charge_expansion(uint64_t bytes);
  void commit(KeyTask& task, redis::KeyEditor& editor, Hlc hlc);
  void purge(KeyTask& task, redis::KeyEditor& editor);
  bool may_drop(const KeyTask& task) const;
  void drop_garbage(const KeyTask& task, redis::KeyEditor& editor);
};

}  // namespace vordb::vnode

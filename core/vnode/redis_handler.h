// Executes writes to Redis keys and garbage-collects their obsolete entries (R4 to R6). Other tasks
// on a Redis key, such as merges, use only plan() and then run the same code as for other types.
// Labels such as R4 refer to rules in docs/internals/redis.md.
#pragma once

#include "core/types/redis/data/key_editor.h"
#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class RedisHandler : Component {
 public:
  explicit RedisHandler(const Component& component) : Component(component) {}

  // Selects the entries that the task must load. Handles every kind of KeyTask.
  void plan(KeyTask& task);
  // Runs the commands of a mutation. Returns false if the task must continue after the next commit,
  // because a deletion needs another step or too much data is uncommitted (ExpansionBudget).
  bool mutate(KeyTask& task);

  // Whether the task garbage-collects a whole Redis key rather than a single entry.
  static bool is_key_sweep(const KeyTask& task);
  // Garbage-collects a key. Removes one page of obsolete entries with a replicated mutation. If
  // there are none, deletes the key's obsolete tombstone, expired string or expiration time on this
  // owner only (R6). Always returns true, which tells TaskRunner that the task has ended.
  bool sweep(KeyTask& task);

 private:
  void plan_mutation(KeyTask& task);
  void plan_sweep(KeyTask& task);
  bool reject(KeyTask& task, ClientError error);
  void charge_expansion_budget(uint64_t bytes);
  void commit(KeyTask& task, redis::KeyEditor& editor, Hlc hlc);
  void purge(KeyTask& task, redis::KeyEditor& editor);
  // Whether drop_garbage() is safe: no write that the garbage supersedes can still arrive.
  bool may_drop(const KeyTask& task) const;
  void drop_garbage(const KeyTask& task, redis::KeyEditor& editor);
};

}  // namespace vordb::vnode

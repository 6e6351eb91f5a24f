// Adds changes to a vnode's current write batch, and keeps the indexes consistent with them. Each
// mutation is identified by a *dot*. The dot is added to the vnode clock, the set of all merged
// dots, and to the replication log, which records the entries that the mutation changed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/types/redis/data/key_editor.h"
#include "core/vnode/common/component.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class ChangeWriter : Component {
 public:
  explicit ChangeWriter(const Component& component) : Component(component) {}

  // Replaces `old_entry`, which is null if absent, and returns the new entry.
  SharedEntry write_entry(const KeyTask& task, std::string_view subkey,
                          const crdt::Entry* old_entry, crdt::Entry new_entry);
  // Like write_entry(), but takes the old entry from `task` and updates it there. Also supports
  // Redis keys.
  void replace_entry(KeyTask& task, std::string_view subkey, crdt::Entry new_entry);
  // Writes the changes to a Redis key, and updates the key's summary (element and field counts) and
  // its row in the garbage collection queue. Returns the subkeys that a mutation must replicate.
  std::vector<std::string> write_redis_changes(const KeyTask& task, redis::KeyEditor& editor);
  // Assigns this vnode's next dot to a mutation with timestamp `hlc`.
  crdt::Dot assign_dot(KeyTask& task, Hlc hlc);
  crdt::Dot next_dot() const { return {vnode.self, vnode.clock.highest_of(vnode.self) + 1}; }
  // Logs a local mutation and queues the changed entries for replication. For `is_purge`, see
  // LoggedDot::is_purge.
  void log_dot(const KeyTask& task, const crdt::Dot& dot, std::vector<std::string> affected_subkeys,
               bool is_purge);
  // Adds another owner's dot to the vnode clock. The caller must also call write_log().
  void add_remote_dot(const crdt::Dot& dot);
  // Adds a dot that has no effect, because its bucket was dropped, to the vnode clock and the log.
  void add_noop_dot(const crdt::Dot& dot);
  // Writes the log record of a local or remote dot.
  void write_log(const KeyTask& task, const LoggedDot& logged_dot);
  // Whether an uncommitted write batch has a log record for the task's key with `flag` set.
  bool has_uncommitted_log(const KeyTask& task, bool LoggedKey::*flag) const;

 private:
  void write_entry_and_indexes(const KeyTask& task, std::string_view subkey,
                               const crdt::Entry* old_entry, const SharedEntry& new_entry);
  // Reschedules an entry in the garbage collection queue. A time of nullopt means "not queued".
  void move_gc_queue_row(const std::string& name, std::optional<Hlc> before,
                         std::optional<Hlc> after);
  void register_bucket(BucketId bucket);
  // Updates the index of the entries that still store a causal context.
  void index_unstripped(const std::string& name, const crdt::Entry* old_entry,
                        const crdt::Entry& new_entry);
};

}  // namespace vordb::vnode

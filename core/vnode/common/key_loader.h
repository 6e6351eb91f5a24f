// Loads the state that a KeyTask (a mutation, merge or garbage collection of one key) needs from
// the cache, the uncommitted writes and the disk. A failed read is recorded in
// KeyLoadState::status, and corruption also marks the vnode as corrupt.
//
// A task that must wait for the disk is *parked*, and its key stays *latched*: other tasks on the
// key wait. Besides entries, a task may load the stored result of a request token (idempotency
// key), and *probe* the replication log, that is, search its indexes for any record.
#pragma once

#include <cstdint>
#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

enum class LoadProgress : uint8_t { kReady, kWaiting };

class KeyLoader : Component {
 public:
  explicit KeyLoader(const Component& component) : Component(component) {}

  // Replaces `task.load` with the reads of `plan`. The caller may then add a request token and log
  // probes.
  void plan(KeyTask& task, types::LoadPlan&& plan) const;
  // Performs or continues the planned reads. Returns kWaiting if it has parked the task.
  LoadProgress load(KeyTask& task, TaskInput input);
  // Implements types::MemberLoader for a loaded key. Sets `*pending_read` if it has issued a
  // read that has not completed. The caller must then park the task on it.
  bool try_load_member(KeyTask& task, const std::string& member, std::optional<OpId>* pending_read);
  // Returns the loaded entries in the form that a data type takes. The result refers into `task`.
  static types::LoadedKey loaded_key(KeyTask& task);
  // Keeps the next task on the key from reusing entries whose changes were not committed.
  static void discard(KeyTask& task);

 private:
  void reuse_previous_load(KeyTask& task, KeyLoadState&& previous);
  LoadProgress load_entries(KeyTask& task, ReadResult* read_result);
  LoadProgress load_stored_result(KeyTask& task, ReadResult* read_result);
  LoadProgress check_log_indexes(KeyTask& task, ReadResult* read_result);
};

}  // namespace vordb::vnode

// Per-key latches that serialize a vnode's tasks. While a task waits for the disk, later tasks on
// the same key are queued, so that none acts on data that another is changing. Independently of the
// latches, new tasks on all keys can be paused. This keeps the entries unchanged while they are
// compared with a snapshot (a full copy) from another owner.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "absl/container/btree_map.h"
#include "core/base/fields.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class KeyLatchTable {
 public:
  // If the task's key is latched, moves the task into the key's queue and returns true.
  bool queue_if_latched(KeyTask& task);
  bool is_latched(const std::string& key) const { return queues_by_key_.contains(key); }
  // Latches a key, identified by key_begin(), the encoding of its bucket and name.
  void acquire(const std::string& key) { queues_by_key_.try_emplace(key); }
  // Call when a task on the key ends. Returns the next queued task, which inherits the latch, or
  // releases the latch and returns nullopt.
  std::optional<KeyTask> next(const std::string& key);

  // Pauses new tasks on all keys until resume_key_tasks(). This does not affect the latches.
  void pause_key_tasks() { is_paused_ = true; }
  // If tasks are paused, moves the task into the queue of paused tasks and returns true.
  bool queue_if_paused(KeyTask& task);
  // Ends the pause and returns the paused tasks in order.
  std::deque<KeyTask> resume_key_tasks();

  bool empty() const { return queues_by_key_.empty(); }
  // The number of tasks that wait for a latch or for the end of a pause.
  size_t queued_tasks() const { return latched_tasks_ + paused_tasks_.size(); }
  // The sum of MergeTask::bytes over the tasks that wait for a latch.
  uint64_t merge_bytes() const { return merge_bytes_; }

 private:
  absl::btree_map<std::string, std::deque<KeyTask>> queues_by_key_;
  bool is_paused_ = false;
  std::deque<KeyTask> paused_tasks_;
  size_t latched_tasks_ = 0;
  uint64_t merge_bytes_ = 0;
  VORDB_FIELDS(KeyLatchTable, queues_by_key_, is_paused_, paused_tasks_, latched_tasks_,
               merge_bytes_)
};

}  // namespace vordb::vnode

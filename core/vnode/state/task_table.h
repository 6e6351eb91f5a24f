// The unfinished key tasks of a vnode (mutations, merges and garbage collection of one key), and
// the disk reads that tasks of any kind wait for. A started key task is queued and runs once the
// vnode has handled the current event. Tasks on the same key are serialized: a task that has to
// wait latches its key, and later tasks queue behind it (key_latch_table.h).
#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "core/base/box.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/vnode/state/key_latch_table.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

// A FIFO of started tasks. A vector suffices because the queue is drained after every event.
template <typename TaskType>
struct TaskQueue {
  void push(TaskType&& task) { tasks.emplace_back(std::move(task)); }
  Box<TaskType> pop() {
    if (head < tasks.size()) return std::move(tasks[head++]);
    tasks.clear();
    head = 0;
    return {};
  }
  bool empty() const { return head == tasks.size(); }
  size_t size() const { return tasks.size() - head; }

  std::vector<Box<TaskType>> tasks;
  size_t head = 0;
  VORDB_FIELDS(TaskQueue, tasks, head)
};

class TaskTable {
 public:
  TaskTable() = default;  // for decoding a checkpoint
  // Earlier vnodes of the partition used only operation IDs below `first_op`.
  explicit TaskTable(OpId first_op) : first_op_(first_op), next_op_(first_op) {}

  // Allocates the ID of a disk read or commit.
  OpId new_op() { return next_op_++; }
  OpId next_op() const { return next_op_; }
  // Whether the operation was issued by this vnode rather than an earlier one of the partition.
  bool owns(OpId op) const { return op >= first_op_; }

  // Records that a task waits for the most recently allocated operation ID, and returns that ID.
  OpId begin_wait(TaskKind kind);
  // Returns the kind of task that waits for `read`, which has completed.
  TaskKind end_wait(OpId read);

  void start(KeyTask&& task);
  // Returns the next runnable task, or null. Tasks whose key is latched move to that key's queue.
  Box<KeyTask> next_key_task();
  bool has_runnable_tasks() const { return !key_tasks_.empty(); }
  // For a task that is run without start(). Moves it into a queue and returns true if it must wait.
  bool queue_if_blocked(KeyTask& task) {
    return latches_.queue_if_paused(task) || latches_.queue_if_latched(task);
  }

  // Keeps a task that waits for `read`, and latches its key.
  void park(OpId read, KeyTask&& task);
  KeyTask unpark(OpId read) { return parked_tasks_.unpark(read); }

  // Whether the task would have to wait for another task on its key.
  bool is_latched(const KeyTask& task) const;
  // Keeps the key of a multi-step task latched beyond the current step.
  void latch(const KeyTask& task);
  // Ends a task and returns the next one queued for its key, if any.
  std::optional<KeyTask> end(const KeyTask& task);

  // Pauses all key tasks that are started from now on, until resume_key_tasks().
  void pause_key_tasks() { latches_.pause_key_tasks(); }
  void resume_key_tasks();

  // Whether no key task is in progress or ready to run. Paused tasks do not count.
  bool are_key_tasks_idle() const { return latches_.empty() && key_tasks_.empty(); }
  bool is_idle() const { return are_key_tasks_idle() && waits_.empty(); }
  // The memory of the merges that wait for other tasks.
  uint64_t waiting_merge_bytes() const { return latches_.merge_bytes(); }
  size_t size() const { return waits_.size() + key_tasks_.size() + latches_.queued_tasks(); }

  // Hashes operation IDs relative to next_op(), so that equivalent states have equal hashes.
  void add_to(Fingerprint& fingerprint) const;

  void check_invariants() const;

 private:
  OpId first_op_ = 0;
  OpId next_op_ = 0;
  TaskQueue<KeyTask> key_tasks_;
  absl::btree_map<OpId, TaskKind> waits_;
  ParkedTasks<KeyTask> parked_tasks_;
  KeyLatchTable latches_;
  VORDB_FIELDS(TaskTable, first_op_, next_op_, key_tasks_, waits_, parked_tasks_, latches_)
};

}  // namespace vordb::vnode

// The unfinished tasks of a vnode. A started task is queued and runs once the vnode has handled the
// current event. While it waits for the disk, it is parked (suspended) under the operation ID of
// its read. Tasks on the same key are serialized (key_latch_table.h).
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

  void start(KeyTask&& task);
  void start(CollectTask&& task) { collect_tasks_.push(std::move(task)); }
  // Returns the next runnable task, or null. Tasks whose key is latched move to that key's queue.
  Box<KeyTask> next_key_task();
  Box<CollectTask> next_collect_task() { return collect_tasks_.pop(); }
  bool has_runnable_tasks() const { return !key_tasks_.empty() || !collect_tasks_.empty(); }

  // Parks the task under the most recently allocated operation ID. A key task latches its key.
  void park(Task task);
  // Removes and returns the task parked under `read`.
  Task unpark(OpId read);
  // Returns a parked task that reads all entries of the key of `read`, or null.
  ReadTask* find_whole_key_read(const KeyRead& read);

  // The total CausalDelta::entry_count() of parked CollectTasks, excluding anti-entropy tasks.
  // CausalDeltaReader uses it to limit the total work.
  size_t parked_delta_entries() const { return parked_delta_entries_; }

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
  bool is_idle() const {
    return are_key_tasks_idle() && collect_tasks_.empty() && parked_tasks_.empty();
  }
  size_t size() const { return parked_tasks_.size() + key_tasks_.size() + collect_tasks_.size(); }

  // Hashes operation IDs relative to next_op(), so that equivalent states have equal hashes.
  void add_to(Fingerprint& fingerprint) const;

  void check_invariants() const;

 private:
  // A FIFO of started tasks. A vector suffices because the queue is drained after every event.
  template <typename TaskType>
  struct Queue {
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
    VORDB_FIELDS(Queue, tasks, head)
  };

  OpId first_op_;
  OpId next_op_;
  Queue<KeyTask> key_tasks_;
  Queue<CollectTask> collect_tasks_;
  absl::btree_map<OpId, Task> parked_tasks_;
  absl::btree_map<uint64_t, OpId> whole_key_reads_;  // an index of parked_tasks_ by key hash
  size_t parked_delta_entries_ = 0;
  KeyLatchTable latches_;
  VORDB_FIELDS(TaskTable, first_op_, next_op_, key_tasks_, collect_tasks_, parked_tasks_,
               whole_key_reads_, parked_delta_entries_, latches_)
};

}  // namespace vordb::vnode

// Runs a vnode's tasks. A task plans its reads, loads them, and is then applied. It is parked
// (suspended) whenever a read has to wait for the disk. A task that changes a key writes to the
// open commit group (write batch).
#pragma once

#include "core/vnode/component.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class TaskRunner : Component {
 public:
  explicit TaskRunner(const Component& component) : Component(component) {}

  // Runs all queued tasks, including those that they start in turn.
  void run_queued_tasks();
  // Resumes a parked task with the result of its read.
  void resume(Task task, ReadResult result);
  // Resumes a multi-step task once the write batch of its previous step is durable.
  void continue_steps(KeyTask task) { run(task, nullptr); }

 private:
  // `read_result` is the read result that the task was parked for, or null.
  void run(KeyTask& task, ReadResult* read_result);
  void run(CollectTask& task, ReadResult* read_result);
  // Returns true if the task has ended, or false if it is suspended and still holds its key's
  // latch.
  bool run_steps(KeyTask& task, ReadResult* read_result);
  void plan(KeyTask& task);
  // Applies one step. Returns false if more must be loaded first.
  bool apply(KeyTask& task);
};

}  // namespace vordb::vnode

// Runs a vnode's tasks (state/tasks.h). A task lists the reads that it needs, performs them, and
// then adds its changes to the current write batch. It is suspended whenever a read has to wait for
// the disk.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class TaskRunner : Component {
 public:
  explicit TaskRunner(const Component& component) : Component(component) {}

  // Runs all queued tasks, including those that they start in turn.
  void run_queued_tasks();
  // Resumes a suspended task with the result of its read.
  void resume(Task task, ReadResult result);
  // Resumes a multi-step task once the write batch of its previous step is durable.
  void continue_steps(KeyTask task) { run(task, nullptr); }

 private:
  // `read_result` is the disk read that the task waited for, or null.
  void run(KeyTask& task, ReadResult* read_result);
  void run(CollectTask& task, ReadResult* read_result);
  // Returns true if the task has ended, or false if it is suspended and its key stays latched.
  bool run_steps(KeyTask& task, ReadResult* read_result);
  void plan(KeyTask& task);
  // Applies one step. Returns false if more must be loaded first.
  bool apply(KeyTask& task);
};

}  // namespace vordb::vnode

#include "core/vnode/state/task_table.h"

#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

OpId TaskTable::begin_wait(TaskKind kind) {
  waits_.emplace(next_op_ - 1, kind);
  return next_op_ - 1;
}

TaskKind TaskTable::end_wait(OpId read) {
  const auto wait = waits_.extract(read);
  VORDB_ASSERT(!wait.empty(), "a completed read must have a waiting task");
  return wait.mapped();
}

void TaskTable::start(KeyTask&& task) {
  if (!latches_.queue_if_paused(task)) key_tasks_.push(std::move(task));
}

Box<KeyTask> TaskTable::next_key_task() {
  Box<KeyTask> task = key_tasks_.pop();
  while (task && latches_.queue_if_latched(*task)) task = key_tasks_.pop();
  return task;
}

void TaskTable::park(OpId read, KeyTask&& task) {
  latch(task);
  parked_tasks_.park(read, std::move(task));
}

bool TaskTable::is_latched(const KeyTask& task) const {
  return latches_.is_latched(key_begin(task.bucket, task.key));
}

void TaskTable::latch(const KeyTask& task) { latches_.acquire(key_begin(task.bucket, task.key)); }

std::optional<KeyTask> TaskTable::end(const KeyTask& task) {
  if (latches_.empty()) return std::nullopt;
  return latches_.next(key_begin(task.bucket, task.key));
}

void TaskTable::resume_key_tasks() {
  for (KeyTask& task : latches_.resume_key_tasks()) start(std::move(task));
}

void TaskTable::add_to(Fingerprint& fingerprint) const {
  add_fields(key_tasks_, fingerprint);
  add_fields(parked_tasks_, fingerprint);
  add_fields(latches_, fingerprint);
  fingerprint.add(waits_.size());
  for (const auto& [read, kind] : waits_) {
    fingerprint.add(next_op_ - read);
    add_fields(kind, fingerprint);
  }
}

void TaskTable::check_invariants() const {
  VORDB_ASSERT(!has_runnable_tasks(), "all started tasks must have run by the end of a step");
  VORDB_ASSERT(waits_.empty() || waits_.rbegin()->first < next_op_,
               "a parked task must wait for a read that was issued");
}

}  // namespace vordb::vnode

#include "core/vnode/state/task_table.h"

#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

void TaskTable::start(KeyTask&& task) {
  if (!latches_.queue_if_held(task)) key_tasks_.push(std::move(task));
}

Box<KeyTask> TaskTable::next_key_task() {
  Box<KeyTask> task = key_tasks_.pop();
  while (task && latches_.queue_if_latched(*task)) task = key_tasks_.pop();
  return task;
}

void TaskTable::park(Task task) {
  if (const KeyTask* key_task = std::get_if<KeyTask>(&task)) latch(*key_task);
  parked_.emplace(next_op_ - 1, std::move(task));
}

Task TaskTable::unpark(OpId read) {
  const auto it = parked_.find(read);
  VORDB_ASSERT(it != parked_.end(), "a completed read must have a parked task");
  Task task = std::move(it->second);
  parked_.erase(it);
  return task;
}

void TaskTable::latch(const KeyTask& task) { latches_.acquire(key_begin(task.bucket, task.key)); }

std::optional<KeyTask> TaskTable::end(const KeyTask& task) {
  if (latches_.empty()) return std::nullopt;
  return latches_.next(key_begin(task.bucket, task.key));
}

void TaskTable::release() {
  for (KeyTask& task : latches_.release()) start(std::move(task));
}

void TaskTable::add_to(Fingerprint& fingerprint) const {
  add_fields(key_tasks_, fingerprint);
  add_fields(collections_, fingerprint);
  add_fields(latches_, fingerprint);
  fingerprint.add(parked_.size());
  for (const auto& [read, task] : parked_) {
    fingerprint.add(next_op_ - read);
    add_fields(task, fingerprint);
  }
}

void TaskTable::check() const {
  VORDB_ASSERT(!any_started(), "all started tasks must have run by the end of a step");
  VORDB_ASSERT(parked_.empty() || parked_.rbegin()->first < next_op_,
               "a parked task must wait for a read that was issued");
}

}  // namespace vordb::vnode

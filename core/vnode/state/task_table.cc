#include "core/vnode/state/task_table.h"

#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

namespace {

size_t closure_entry_count(const Task& task) {
  const auto* collect = std::get_if<CollectTask>(&task);
  return collect && !std::holds_alternative<GossipRound>(collect->purpose)
             ? collect->causal_delta.entry_count()
             : 0;
}

}  // namespace

void TaskTable::start(KeyTask&& task) {
  if (!latches_.queue_if_paused(task)) key_tasks_.push(std::move(task));
}

Box<KeyTask> TaskTable::next_key_task() {
  Box<KeyTask> task = key_tasks_.pop();
  while (task && latches_.queue_if_latched(*task)) task = key_tasks_.pop();
  return task;
}

void TaskTable::park(Task task) {
  if (const KeyTask* key_task = std::get_if<KeyTask>(&task)) latch(*key_task);
  if (const auto* reader = std::get_if<ReadTask>(&task); reader && reader->read.is_whole_key())
    whole_key_reads_[reader->read.key_hash] = next_op_ - 1;
  parked_delta_entries_ += closure_entry_count(task);
  parked_tasks_.emplace(next_op_ - 1, std::move(task));
}

Task TaskTable::unpark(OpId read) {
  const auto it = parked_tasks_.find(read);
  VORDB_ASSERT(it != parked_tasks_.end(), "a completed read must have a parked task");
  Task task = std::move(it->second);
  parked_tasks_.erase(it);
  parked_delta_entries_ -= closure_entry_count(task);
  if (const auto* reader = std::get_if<ReadTask>(&task))
    whole_key_reads_.erase(reader->read.key_hash);
  return task;
}

ReadTask* TaskTable::find_whole_key_read(const KeyRead& read) {
  const auto it = whole_key_reads_.find(read.key_hash);
  if (it == whole_key_reads_.end()) return nullptr;
  ReadTask& task = std::get<ReadTask>(parked_tasks_.at(it->second));
  return task.read.bucket == read.bucket && task.read.key == read.key ? &task : nullptr;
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
  add_fields(collect_tasks_, fingerprint);
  add_fields(latches_, fingerprint);
  fingerprint.add(parked_tasks_.size());
  for (const auto& [read, task] : parked_tasks_) {
    fingerprint.add(next_op_ - read);
    add_fields(task, fingerprint);
  }
}

void TaskTable::check_invariants() const {
  VORDB_ASSERT(!has_runnable_tasks(), "all started tasks must have run by the end of a step");
  VORDB_ASSERT(parked_tasks_.empty() || parked_tasks_.rbegin()->first < next_op_,
               "a parked task must wait for a read that was issued");
}

}  // namespace vordb::vnode

#include "core/vnode/state/key_latch_table.h"

#include <utility>

#include "core/base/fingerprint.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

namespace {

uint64_t merge_bytes_of(const KeyTask& task) {
  const auto* merge = std::get_if<MergeTask>(&task.action);
  return merge ? merge->bytes : 0;
}

}  // namespace

bool KeyLatchTable::queue_if_latched(KeyTask& task) {
  if (queues_by_key_.empty()) return false;
  const auto latch = queues_by_key_.find(key_begin(task.bucket, task.key));
  if (latch == queues_by_key_.end()) return false;
  ++latched_tasks_;
  merge_bytes_ += merge_bytes_of(task);
  latch->second.push_back(std::move(task));
  return true;
}

std::optional<KeyTask> KeyLatchTable::next(const std::string& key) {
  const auto latch = queues_by_key_.find(key);
  if (latch == queues_by_key_.end()) return std::nullopt;
  if (latch->second.empty()) {
    queues_by_key_.erase(latch);
    return std::nullopt;
  }
  KeyTask task = std::move(latch->second.front());
  latch->second.pop_front();
  --latched_tasks_;
  merge_bytes_ -= merge_bytes_of(task);
  return task;
}

bool KeyLatchTable::queue_if_paused(KeyTask& task) {
  if (is_paused_) paused_tasks_.push_back(std::move(task));
  return is_paused_;
}

std::deque<KeyTask> KeyLatchTable::resume_key_tasks() {
  is_paused_ = false;
  return std::exchange(paused_tasks_, {});
}

}  // namespace vordb::vnode

#include "core/vnode/state/key_latch_table.h"

#include <utility>

#include "core/base/fingerprint.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

bool KeyLatchTable::queue_if_latched(KeyTask& task) {
  if (queues_by_key_.empty()) return false;
  const auto latch = queues_by_key_.find(key_begin(task.bucket, task.key));
  if (latch == queues_by_key_.end()) return false;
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
  return task;
}

bool KeyLatchTable::queue_if_held(KeyTask& task) {
  if (is_holding_) held_tasks_.push_back(std::move(task));
  return is_holding_;
}

std::deque<KeyTask> KeyLatchTable::release() {
  is_holding_ = false;
  return std::exchange(held_tasks_, {});
}

}  // namespace vordb::vnode

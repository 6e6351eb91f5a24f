#include "core/vnode/state/key_latches.h"

#include <utility>

#include "core/base/fingerprint.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

bool KeyLatches::queue_if_latched(KeyTask& task) {
  if (busy_.empty()) return false;
  const auto latch = busy_.find(key_begin(task.bucket, task.key));
  if (latch == busy_.end()) return false;
  latch->second.push_back(std::move(task));
  return true;
}

std::optional<KeyTask> KeyLatches::next(const std::string& key) {
  const auto latch = busy_.find(key);
  if (latch == busy_.end()) return std::nullopt;
  if (latch->second.empty()) {
    busy_.erase(latch);
    return std::nullopt;
  }
  KeyTask task = std::move(latch->second.front());
  latch->second.pop_front();
  return task;
}

bool KeyLatches::queue_if_held(KeyTask& task) {
  if (holding_) held_.push_back(std::move(task));
  return holding_;
}

std::deque<KeyTask> KeyLatches::release() {
  holding_ = false;
  return std::exchange(held_, {});
}

}  // namespace vordb::vnode

// Loads the state that a KeyTask needs from the cache, the uncommitted writes and the disk. A
// failed read is recorded in KeyLoadState::status, and corruption also marks the vnode as corrupt.
#pragma once

#include <cstdint>
#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

enum class LoadProgress : uint8_t { kReady, kWaiting };

class KeyLoader : Component {
 public:
  explicit KeyLoader(const Component& component) : Component(component) {}

  // Performs the reads planned in `task.load`, starting with `read_result` if the task was waiting
  // for one. Returns kWaiting if the task was suspended to wait for the disk.
  LoadProgress load(KeyTask& task, ReadResult* read_result);
  // Avoids disk reads by reusing the entries that the previous task on the key loaded and updated.
  void reuse_previous_load(KeyTask& task, KeyLoadState&& previous);

 private:
  LoadProgress load_stored_result(KeyTask& task, ReadResult* read_result);
  LoadProgress load_range(KeyTask& task, ReadResult* read_result);
  bool load_cached(KeyTask& task);
  void consume_range(KeyTask& task, const ReadResult& result);
  LoadProgress load_points(KeyTask& task, ReadResult* read_result);
  LoadProgress check_log_indexes(KeyTask& task, ReadResult* read_result);
};

}  // namespace vordb::vnode

// Loads the state that a key task needs from the cache, the uncommitted writes and the disk. A
// failed read is recorded in Load::status, and corruption also marks the vnode as corrupt.
#pragma once

#include <cstdint>
#include "core/vnode/part.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

enum class Progress : uint8_t { kReady, kWaiting };

class Loads : Part {
 public:
  explicit Loads(const Part& part) : Part(part) {}

  // Performs the reads planned in `task.load`, starting with the result `completed` if the task was
  // parked for one. Returns kWaiting if the task was parked to wait for the disk.
  Progress load(KeyTask& task, ReadResult* arrived);
  // Reuses the state that the previous task on the key loaded and kept up to date, instead of
  // reading it again.
  void inherit(KeyTask& task, Load&& previous);

 private:
  Progress load_token(KeyTask& task, ReadResult* arrived);
  Progress load_range(KeyTask& task, ReadResult* arrived);
  bool load_cached(KeyTask& task);
  void take_range(KeyTask& task, const ReadResult& result);
  Progress load_points(KeyTask& task, ReadResult* arrived);
  Progress load_probes(KeyTask& task, ReadResult* arrived);
};

}  // namespace vordb::vnode

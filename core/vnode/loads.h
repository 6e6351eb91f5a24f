// Loads what a key task must know of its key: from the cache, from uncommitted writes, or from the
// disk.
#pragma once

#include <cstdint>
#include "core/vnode/part.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

enum class Progress : uint8_t { kReady, kWaiting };

class Loads : Part {
 public:
  explicit Loads(const Part& part) : Part(part) {}

  // Reads all that `task.load` names. `arrived`: the result that the task was parked for, if any.
  // kWaiting: the disk does not answer at once, and the task was parked.
  Progress load(KeyTask& task, ReadResult* arrived);
  // Replaces planned reads by what the previous task of the key has loaded and kept up to date.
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

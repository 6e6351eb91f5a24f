// Helpers that label key tasks (operations on one key) with a name, so that tests can distinguish
// them. The tasks never run: the name is stored as the subkey of a StripTask, the simplest kind.
#pragma once

#include <string>

#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

inline KeyTask named_task(const std::string& key, const std::string& name) {
  KeyTask task;
  task.bucket = 20;  // arbitrary
  task.key = key;
  task.action = StripTask{name};
  return task;
}

inline std::string name_of(const KeyTask& task) { return std::get<StripTask>(task.action).subkey; }

// Returns "none" if there is no task.
template <typename Optional>
std::string name_of(const Optional& task) {
  return task ? name_of(*task) : "none";
}

}  // namespace vordb::vnode

// Handles a client's mutation of one key: checks it, plans its reads, and refuses it or repeats an
// earlier answer. How it changes the key is in effects.h.
#pragma once

#include <optional>

#include "core/vnode/part.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class Mutations : Part {
 public:
  explicit Mutations(const Part& part) : Part(part) {}

  // Refuses the mutation, or starts its task.
  void begin(KeyMutation&& mutation);
  // Plans what the mutation must read.
  void plan(KeyTask& task);
  // Applies the mutation, once all of that is loaded. False: it needs another page.
  bool apply(KeyTask& task);

 private:
  std::optional<ClientError> refusal(const KeyMutation& mutation) const;
  bool is_overdue(const MutateTask& mutate) const;
  bool answered_before(KeyTask& task);
  bool purge_step(KeyTask& task, Hlc hlc);
};

}  // namespace vordb::vnode

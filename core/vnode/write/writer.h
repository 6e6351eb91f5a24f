// Handles a client's mutation of one key: checks admission, plans the reads, and deduplicates
// retries by idempotency key. MutationApplier then changes the key.
#pragma once

#include <optional>

#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class MutationHandler : Component {
 public:
  explicit MutationHandler(const Component& component) : Component(component) {}

  // Starts the mutation's task, or rejects the mutation.
  void begin(KeyMutation&& mutation);
  // Lists the reads that the mutation needs in `task.load`.
  void plan(KeyTask& task);
  // Applies one step of the loaded mutation. Returns false if more must be loaded first.
  bool apply(KeyTask& task);

 private:
  std::optional<ClientError> admission_error(const KeyMutation& mutation) const;
  bool has_timed_out(const MutateTask& mutate) const;
  bool may_lack_writes(const MutateTask& mutate, const Bucket& bucket,
                       const crdt::Entry* expired_meta) const;
  bool handle_retry(KeyTask& task);
  bool clear_expired_key_step(KeyTask& task, Hlc hlc);
};

}  // namespace vordb::vnode

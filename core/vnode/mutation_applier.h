// Applies a client mutation to a loaded key: assigns a dot (mutation ID), builds and merges the
// CRDT delta, and schedules the reply.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class MutationApplier : Component {
 public:
  explicit MutationApplier(const Component& component) : Component(component) {}

  // Applies one step of the mutation. Returns false if another page must be loaded first.
  bool apply(KeyTask& task, const Bucket& bucket, Hlc hlc);
  // Removes the loaded set elements, or resets the loaded counter entries, as one mutation. Returns
  // the mutation's dot, or nullopt if there was nothing to do.
  // - If `causal_token` is set, only data that the client has seen is removed.
  // - If `is_final_step` is set, the reply is scheduled too.
  // - The entries in `link_subkeys` are replicated with the mutation even if they are unchanged.
  //   The steps of a large deletion share such entries, so that each depends on the previous one.
  std::optional<crdt::Dot> clear_entries(KeyTask& task, Hlc hlc, const CausalToken* causal_token,
                                         bool is_final_step,
                                         std::vector<std::string> link_subkeys = {});
  // Removes the expiration time of an otherwise empty key, under a new dot.
  void remove_expiry(KeyTask& task, Hlc hlc);

 private:
  bool apply_register(KeyTask& task, const Bucket& bucket, Hlc hlc);
  bool apply_set(KeyTask& task, const Bucket& bucket, Hlc hlc);
  bool apply_counter(KeyTask& task, const Bucket& bucket, Hlc hlc);
  bool apply_delete(KeyTask& task, Hlc hlc);
  void extend_expiry(KeyTask& task, const Bucket& bucket, Hlc hlc, const crdt::Dot& dot,
                     std::vector<std::string>& affected_subkeys);
  // Makes the mutation replicate an entry that it does not change.
  void attach_unchanged_entry(const KeyTask& task, std::string subkey,
                              std::vector<std::string>& affected_subkeys);
  void merge_delta(KeyTask& task, std::string subkey, const crdt::Entry& delta,
                   std::vector<std::string>& affected_subkeys);
};

}  // namespace vordb::vnode

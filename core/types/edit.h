// An Edit is the effect of one step of a task on one key. A data type (data_type.h) builds it while
// it changes the in-memory copy of the key, and the vnode commits it. A subkey identifies an
// entry within its key, and an Hlc is a hybrid logical clock timestamp.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "core/api/client_api.h"
#include "core/api/script_progress.h"
#include "core/base/box.h"
#include "core/crdt/key_state.h"
#include "core/crdt/vnode_clock.h"
#include "core/types/layout.h"

namespace vordb::types {

// The limit on the total size of the subkeys that a client's mutation may change under one dot. A
// larger one is rejected. Deletions and purges instead take one step, with its own dot, per page.
inline constexpr size_t kMaxDotBytes = 4 << 20;

// The change of one entry. `before` and `after` are null or empty if the entry is absent.
struct EntryChange {
  std::string subkey;
  SharedEntry before;
  SharedEntry after;
  bool is_local = false;      // each owner derives the entry itself, so it is not replicated
  bool is_whole_key = false;  // the key has no other entry, so this one may be cached as the key

  // Whether the entry is unchanged, and is listed only to be replicated with the changed ones.
  bool is_attached() const { return before == after; }
};

struct Edit {
  static Edit rejection(ClientError error);

  // These three functions append to `changes`. `state` must have loaded the entry, except for a
  // blind write: one that supersedes the stored entry whatever it holds.
  //
  // Overwrites the entry in `state`. An empty `entry` removes it.
  void replace(KeyState& state, std::string subkey, crdt::Entry entry);
  // Merges a CRDT delta into the entry in `state`, by the rule of the entry's kind. `clock` is the
  // set of mutations that the vnode has merged.
  void merge(KeyState& state, std::string subkey, crdt::Entry delta, const crdt::VnodeClock& clock);
  // Replicates the entry with this mutation without changing it.
  void attach(const KeyState& state, std::string subkey);

  absl::InlinedVector<EntryChange, 2> changes;  // at most one per entry; empty for a no-op
  // The time at which the key as a whole is due for garbage collection (DataType::key_due_time()),
  // before and after the changes.
  std::optional<Hlc> old_due_time;
  std::optional<Hlc> new_due_time;
  // The edit removes expired data of a set or counter, so later writes are sent with it (D12). The
  // vnode also sets this for all but the last step of a client's mutation, to the same end.
  bool is_purge = false;
  // Set if the key was too large for one step. A purge resumes at this subkey, a deletion after it.
  std::optional<std::string> resume_after;
  uint64_t added_elements = 0;  // the number of blocked clients that the edit may serve
  uint8_t added_queue = 0;      // the kind of these elements, as defined by the data type

  // ---- for a client's mutation
  std::optional<ClientError> error;  // if set, the mutation is rejected, and nothing is stored
  std::string result;                // the data for the response, set by the first step
  Hlc highest_hlc;                   // the highest timestamp used, if the step needed several
  // The bytes to charge to the shard's ExpansionBudget, for a mutation that may store or return far
  // more data than its request holds, such as APPEND. A script's work is converted to bytes.
  uint64_t expanded_bytes = 0;
  // Set if a script needs more entries. Nothing is stored, and the step must be planned again.
  Box<ScriptProgress> next_run;
  // The ordered rows that the step lacked. Nothing is stored, and the loaded entries are unchanged.
  // The step runs again once these are loaded too.
  std::vector<Fetch> missing_ranges;
  // Set if the key's expired members must be purged first. Nothing is stored.
  bool needs_purge = false;
};

// Returns the entry at `subkey`, or an empty entry if it is absent.
const crdt::Entry& entry_or_empty(const KeyState& state, std::string_view subkey);

}  // namespace vordb::types

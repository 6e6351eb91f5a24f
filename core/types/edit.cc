#include "core/types/edit.h"

#include <memory>
#include <utility>

#include "core/base/assert.h"
#include "core/crdt/merge.h"

namespace vordb::types {

Edit Edit::rejection(ClientError error) {
  Edit edit;
  edit.error = std::move(error);
  return edit;
}

void Edit::replace(KeyState& state, std::string subkey, crdt::Entry entry) {
  EntryChange& change = changes.emplace_back();
  change.subkey = std::move(subkey);
  change.before = state.share(change.subkey);
  change.after = std::make_shared<const crdt::Entry>(std::move(entry));
  state.set(change.subkey, change.after);
}

// A stored entry omits the dots in the base (the gap-free prefix) of the vnode clock from the set
// of dots that it has seen, its context (D6). This merge need not restore them and uses an empty
// base, because the delta lists the dots that it removes.
void Edit::merge(KeyState& state, std::string subkey, crdt::Entry delta,
                 const crdt::VnodeClock& clock) {
  static const crdt::VersionVector kEmptyBase;
  crdt::EntryKind kind;
  VORDB_ASSERT(crdt::parse_kind(subkey, &kind), "locally built subkeys must be valid");
  if (const crdt::Entry* before = state.find(subkey))
    delta = crdt::merge(kind, {*before, kEmptyBase}, {delta, kEmptyBase});
  if (!delta.context.empty()) delta.context.remove_covered(clock.base());
  replace(state, std::move(subkey), std::move(delta));
}

void Edit::attach(const KeyState& state, std::string subkey) {
  const SharedEntry entry = state.share(subkey);
  changes.push_back({std::move(subkey), entry, entry});
}

const crdt::Entry& entry_or_empty(const KeyState& state, std::string_view subkey) {
  static const crdt::Entry kEmpty;
  const crdt::Entry* found = state.find(subkey);
  return found ? *found : kEmpty;
}

}  // namespace vordb::types

// The CRDT merge of two replicas of an entry, which is the only way replicated state changes. A dot
// (mutation ID) stays live (in effect) if it is live on both sides, or if it is live on one side
// and the other has not seen it. The merge is commutative, associative and idempotent.
// docs/internals/replication.md has an example, and defines the numbered rules that comments cite
// (such as D6).
#pragma once

#include "core/crdt/entry.h"
#include "core/crdt/version_vector.h"

namespace vordb::crdt {

// An entry and the base (gap-free prefix) of its vnode clock. The base restores the part of the
// causal context that is omitted in storage. Dots above the base are never used for this (D6).
struct EntryWithBase {
  const Entry& entry;
  const VersionVector& base;

  bool has_seen(const Dot& dot) const { return entry.context.covers(dot) || base.covers(dot); }
};

// Returns the join of both sides. Its context includes both entries' contexts and `remote.base`.
// The caller removes the dots that are within its own base.
Entry merge(EntryKind kind, const EntryWithBase& local, const EntryWithBase& remote);

// Whether `merged` has removed or altered a write of `side` without adding one that is new to it.
bool is_undone(EntryKind kind, const EntryWithBase& side, const Entry& merged);

}  // namespace vordb::crdt

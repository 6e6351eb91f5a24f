// Merges the responses of several owners to a read of one key, and determines which of them already
// hold the result.
//
// A response consists of an owner's durable entries and the base of its vnode clock: per replica,
// the counter up to which the owner has merged all dots (mutation IDs). A dot is live while its
// value is still in effect. If a response lacks an entry, none of the dots within the base is live
// in that entry (D6).
//
// An owner holds a merged entry if it has the same live dots and baseline (the counter totals that
// deletions have cancelled), and has seen every dot that is live in another response but not in the
// result. Merging its entry with any other response then yields the result again. So if a read
// completes only once W owners hold the result, or have durably merged it from an owner that does,
// no later read returns an older state. Write-back (C15) establishes this condition.
//
// One case goes undetected: an element was added and removed, and one owner has seen both while
// another has seen neither. Both then report the element as absent. `exact_absence` detects this
// for explicitly requested entries by comparing the vnode clocks, at the cost of more write-backs.
// Rule numbers refer to docs/internals/replication.md and membership.md.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/coordinator/owner_sets.h"
#include "core/crdt/key_state.h"
#include "core/crdt/version_vector.h"

namespace vordb::coordinator {

struct OwnerResponse {
  OwnerMask owner = 0;                    // one bit
  std::shared_ptr<const KeyState> state;  // null: no entries
  crdt::VersionVector base;
  bool more = false;  // the set continues after this page
  VORDB_FIELDS(OwnerResponse, owner, state, base, more)
};

struct MergedResponses {
  std::shared_ptr<const KeyState> state;
  // For pages: entries beyond the shortest page were not compared and are omitted.
  bool more = false;
  std::string last_subkey;  // if `more`: the last subkey that was compared
  // An entry that was requested or appears in a response, and the owners that hold its merged
  // state.
  struct EntryHolders {
    std::string subkey;
    OwnerMask holders = 0;
  };
  std::vector<EntryHolders> entries;
};

// `requested_subkeys` lists the explicitly requested entries, sorted. The result is sorted too.
MergedResponses merge_responses(std::span<const OwnerResponse> responses,
                                std::span<const std::string> requested_subkeys, bool exact_absence);

}  // namespace vordb::coordinator

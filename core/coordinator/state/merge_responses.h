// Merges the replicas' responses to a quorum read, and determines which replicas are stale. The
// coordinator updates those in the background (read repair) or before it replies (write-back).
//
// A key is stored as entries, such as one per set element, and each entry is merged separately. A
// replica is up to date for an entry if both of these are true:
// - Its copy has the same live writes as the merged entry and, for a counter, the same resets.
// - It has seen every write that the merge discarded as removed or overwritten. Otherwise a later
//   read could resurrect that write. Registers and counters keep only the latest, and skip this.
//
// A strict read (W + R > N) replies only when each entry is up to date on W replicas. Any later
// read quorum includes one of them, and therefore cannot return an older value (C15).
// Rules such as C15 are in docs/internals/membership.md, and those such as D6 in replication.md.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/coordinator/state/owner_sets.h"
#include "core/crdt/key_state.h"
#include "core/crdt/version_vector.h"

namespace vordb::coordinator {

// One replica's response to the read.
struct OwnerResponse {
  OwnerMask owner = 0;                    // the bit of the replica that responded
  std::shared_ptr<const KeyState> state;  // its entries; null counts as none
  // For each writer, the sequence number up to which the replica has applied all writes. A write in
  // this range that is missing from its entry was removed or overwritten (D6).
  crdt::VersionVector base;
  bool more = false;  // whether `state` is one page of a set, and further pages follow
  crdt::ReplicaId replica = {};
  VORDB_FIELDS(OwnerResponse, owner, state, base, more, replica)
};

struct MergedResponses {
  std::shared_ptr<const KeyState> state;  // the merged entries
  // Whether further pages follow. The replicas' pages may end at different entries. The merged page
  // then stops at the earliest of these ends, which is `last_subkey`.
  bool more = false;
  std::string last_subkey;
  struct EntryHolders {
    std::string subkey;     // identifies the entry within the key
    OwnerMask holders = 0;  // the replicas that are up to date for the entry
    // The replicas with a write that the merge has removed or altered without a newer one. Either
    // that is a real removal, or a disk has lost data (D24).
    OwnerMask contestants = 0;
  };
  // One item for each entry that was requested or returned within the page, sorted by subkey.
  std::vector<EntryHolders> entries;
};

// Merges `responses`. `requested_subkeys` lists the entries that the read named, in sorted order.
//
// If no response has a requested entry, each replica may have seen its removal, or missed its
// creation. By default, both count as up to date. With `compare_clocks_if_absent`, a replica is up
// to date for an absent requested entry only if it has seen every write that the others have. A
// strict set_contains accepts the extra write-backs, so that a removed element cannot reappear.
MergedResponses merge_responses(std::span<const OwnerResponse> responses,
                                std::span<const std::string> requested_subkeys,
                                bool compare_clocks_if_absent);

}  // namespace vordb::coordinator

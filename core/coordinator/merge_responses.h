// Combines the responses of several replicas (owners) to a read of one key. It computes the value
// to return to the client, and reports which replicas already have that value. The coordinator uses
// the report to update the others: in the background (read repair), or before it replies
// (write-back).
//
// A key is stored as entries, such as one per set element, and each entry is merged separately. A
// replica is up to date for an entry if both of these are true:
// - Its copy of the entry has the same writes in effect as the merged entry. For a counter, the
//   same increments must also have been cancelled by deletions.
// - It knows of every write that another replica still returned but the merge dropped as removed or
//   overwritten. Otherwise a later read that includes this replica could bring that write back.
//
// A read with W + R > N replies only when W replicas are up to date for every entry. Any later read
// quorum includes one of them, and therefore cannot return an older value (C15).
// Rules such as C15 are in docs/internals/membership.md, and those such as D6 in replication.md.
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

// One replica's response to the read.
struct OwnerResponse {
  OwnerMask owner = 0;                    // the bit of the replica that responded
  std::shared_ptr<const KeyState> state;  // its durable entries; null if it has none
  // The writes that the replica has applied: for each writer, the sequence number up to which it
  // has all of them. If an entry lacks such a write, the write was removed or overwritten (D6).
  crdt::VersionVector base;
  bool more = false;  // whether `state` is one page of a set, and further pages follow
  VORDB_FIELDS(OwnerResponse, owner, state, base, more)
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
  };
  // One item for each entry that was requested or that a replica returned, sorted by subkey.
  std::vector<EntryHolders> entries;
};

// Merges `responses`. `requested_subkeys` lists the entries that the read named, in sorted order.
//
// Suppose that a set element was added and then removed, and that one replica has seen both writes
// while another has seen neither. Neither returns the element, so both normally count as up to
// date. With `compare_clocks_if_absent`, a replica is up to date for an absent requested entry only
// if it has seen every write that the other replicas have seen. This causes more write-backs.
MergedResponses merge_responses(std::span<const OwnerResponse> responses,
                                std::span<const std::string> requested_subkeys,
                                bool compare_clocks_if_absent);

}  // namespace vordb::coordinator

// Compares the owners' copies of one range of entries while writes continue (D21), and decides
// which differences can be repaired (D22). Performs no I/O.
//
// The owners read the range at different moments, so an entry that differs is only a *suspect*. The
// range is read again, in further *rounds*, until each suspect has become equal, has been rewritten
// on all owners, or is confirmed. A round is *settled* if it begins after all owners have merged
// every mutation that the earlier rounds reflect.
// Rules such as D21 are in docs/internals/replication.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/crdt/entry.h"
#include "core/crdt/hlc.h"
#include "core/crdt/key_state.h"

namespace vordb::vnode {

// Hashes an entry without its causal context and its cutoff (R6), which each owner removes at a
// different time. `name` is its entry_name().
uint64_t content_hash(std::string_view name, const crdt::Entry& entry);

struct NamedEntry {
  std::string name;  // an entry_name()
  SharedEntry entry;
  VORDB_FIELDS(NamedEntry, name, entry)
};

// One owner's copy of a range. The maps are indexed by entry_name_hash().
struct RangeCopy {
  std::map<uint64_t, uint64_t> contents;  // the content_hash() of each entry
  std::map<uint64_t, NamedEntry> wanted;  // the entries that the round has requested in full
  Hlc hlc;  // at least the timestamp of any mutation that the copy reflects
  // The node from whose disk the entries originate: the owner, or the source of its snapshot.
  NodeNumber origin = 0;
  uint64_t hash() const;
  VORDB_FIELDS(RangeCopy, contents, wanted, hlc, origin)
};

// An entry whose difference no mutation in flight can explain.
struct Difference {
  std::string name;
  std::vector<SharedEntry> copies;  // by owner; null: absent
  std::vector<NodeNumber> origins;  // by owner; see RangeCopy

  bool are_equal(size_t owner, size_t other) const;
  // Returns an owner whose copy has more than half of the votes. Equal copies with the same
  // origin have one vote (D25).
  std::optional<size_t> find_majority() const;
  // Whether replacing the copy of `owner` with that of `source` destroys no write.
  bool can_replace(size_t owner, size_t source, crdt::EntryKind kind) const;
};

class RangeComparison {
 public:
  // Begins a round, and returns the entries that the owners must send in full, in ascending order.
  // `stable_time` is the global stable time (D10).
  std::vector<uint64_t> begin_round(Hlc stable_time);
  // Ends the round with one copy per owner, always in the same order. Returns the suspects that it
  // has confirmed. `watched` is SharedState::watched_entries, in which those remain.
  std::vector<Difference> end_round(std::span<const RangeCopy> copies, std::set<uint64_t>& watched);

  bool has_suspects() const { return !suspects_.empty(); }
  // The stable time from which the next round is settled.
  Hlc settled_at() const { return settled_at_; }

 private:
  struct Suspect {
    std::vector<uint64_t> contents;    // by owner; 0: absent
    std::vector<uint8_t> has_changed;  // by owner, since the first round
    uint8_t settled_rounds = 0;        // since the last change
    VORDB_FIELDS(Suspect, contents, has_changed, settled_rounds)
  };

  void add_suspects(std::span<const RangeCopy> copies, std::set<uint64_t>& watched);

  std::map<uint64_t, Suspect> suspects_;
  std::vector<uint64_t> wanted_;
  Hlc settled_at_;
  bool is_settled_ = false;  // the current round

  VORDB_FIELDS(RangeComparison, suspects_, wanted_, settled_at_, is_settled_)
};

}  // namespace vordb::vnode

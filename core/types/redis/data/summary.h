// The summary of a Redis key (R7) counts its members (set elements or hash fields), so that TYPE,
// SCARD and HLEN need no scan. It has one row for each type and instance, where an instance is one
// lifetime of the key, from its creation until it is overwritten, deleted or expires. The rows also
// show the garbage collector which old instances still have data.
//
// A subtotal is an entry with one replica's increments of a string or hash field. The header is the
// set of entries that belong to no member: the summary, the string, its subtotals, and the expiry
// entry that EXPIRE writes.
//
// Each replica derives the summary from its own data and writes both atomically. The summary is
// never replicated. Labels such as R7 refer to rules in docs/internals/redis.md.
#pragma once

#include <cstdint>
#include <span>

#include "absl/container/inlined_vector.h"
#include "core/crdt/key_state.h"
#include "core/types/redis/data/key_layout.h"

namespace vordb::redis {

struct Summary {
  struct Row {
    Type type = Type::kNone;
    Hlc instance;          // the creation timestamp of the instance
    uint64_t members = 0;  // each member counts once, under its latest instance
    uint64_t dots = 0;     // the writes that are still in effect, including increments; never 0
    bool operator==(const Row&) const = default;
  };
  absl::InlinedVector<Row, 2> rows;  // sorted by type and instance
  // The number of stored hash field subtotals, including those that a removal has reset to zero.
  // While there are none, a field is loaded with a point read instead of a range scan.
  uint64_t field_subtotals = 0;

  // Decodes the summary that is stored in `state`, if any.
  static Summary stored_in(const KeyState& state);
  // Computes the summary of `state`, which must hold all members.
  static Summary recount(const KeyState& state);
  // Sets or removes the summary entry of `state`, which must hold the whole header. The entry is
  // stored, even without rows, unless the key has at most a string entry. Its absence thus shows
  // that there is nothing else to load.
  void store_in(KeyState& state) const;

  // Adds or subtracts one member, given all its entries.
  void add(std::span<const KeyEntry> member) { count(member, /*delta=*/1); }
  void subtract(std::span<const KeyEntry> member) { count(member, /*delta=*/-1); }

  // The number of members of all types and instances.
  uint64_t total_members() const;
  // Compares the rows without their counts. Owners whose summaries agree in this also agree on the
  // type of the key, so a quorum read of specific members need not load the others.
  bool has_same_instances(const Summary& other) const;
  bool operator==(const Summary&) const = default;

 private:
  Row& row(Type type, Hlc instance);
  void count(std::span<const KeyEntry> member, int delta);
};

// Returns a hash of the data that a write's result depends on. Comparing it with the hash of a
// quorum read's result shows whether a replica is out of date. The hash always covers the types and
// instances in `summary`. With `digest_covers_all_members`, it also covers their Row::dots counts.
// Otherwise it covers the IDs of the writes that are in effect for `members` in `state`.
uint64_t member_digest(const Summary& summary, const KeyState& state,
                       std::span<const std::string> members, bool digest_covers_all_members);

// Convert between the encoded summary and its entry.
SharedEntry summary_entry(std::string encoded);
std::string_view encoded_summary(const crdt::Entry& entry);

}  // namespace vordb::redis

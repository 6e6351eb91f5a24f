// The summary of a Redis key (R7) counts its members, such as hash fields, so that TYPE,
// SCARD and HLEN need no scan. It has one row for each type and instance, where an instance is one
// lifetime of the key, from its creation until it is overwritten, deleted or expires. The rows also
// show the garbage collector which old instances still have data.
//
// A subtotal is an entry with one replica's increments of a string or hash field. The header is the
// set of entries that belong to no member: the summary, the string, its subtotals, and the expiry
// entry that EXPIRE writes.
//
// Each replica derives the summary from its own data and writes both atomically. The summary is
// never replicated.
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
  // stored, even without rows, unless the key has at most a string entry and removed members. Its
  // absence thus shows that the string is the only data to load.
  // `gaps` encodes the ranges without live rows, which scans skip (gaps.h). It replaces the stored
  // ones.
  void store_in(KeyState& state, std::string gaps = {}) const;

  // Adds or subtracts one member, given all its entries.
  void add(std::span<const KeyEntry> member) { count(member, /*delta=*/1); }
  void subtract(std::span<const KeyEntry> member) { count(member, /*delta=*/-1); }

  bool operator==(const Summary&) const = default;

 private:
  Row& row(Type type, Hlc instance);
  void count(std::span<const KeyEntry> member, int delta);
};

// Convert between the encoded summary and its entry, whose second dot holds the gaps (gaps.h).
SharedEntry summary_entry(std::string encoded, std::string gaps = {});
std::string_view encoded_summary(const crdt::Entry& entry);
std::string_view encoded_gaps(const KeyState& state);

}  // namespace vordb::redis

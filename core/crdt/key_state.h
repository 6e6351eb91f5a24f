// The durable entries of one key, or a subset of them, as shared between reads and the key cache. A
// KeyState is immutable once it is shared.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "core/base/fields.h"
#include "core/crdt/entry.h"

namespace vordb {

using SharedEntry = std::shared_ptr<const crdt::Entry>;

struct KeyEntry {
  std::string subkey;
  SharedEntry entry;  // never null, never empty
  VORDB_FIELDS(KeyEntry, subkey, entry)
};

// The subkeys in [begin, end).
struct SubkeyRange {
  std::string begin;
  std::string end;

  bool empty() const { return begin >= end; }
  bool contains(std::string_view subkey) const { return begin <= subkey && subkey < end; }
  VORDB_FIELDS(SubkeyRange, begin, end)
};

// Returns those of the sorted `entries` whose subkeys are in [begin, end).
std::span<const KeyEntry> entries_between(std::span<const KeyEntry> entries, std::string_view begin,
                                          std::string_view end);

struct KeyState {
  absl::InlinedVector<KeyEntry, 1> entries;  // sorted by subkey

  bool has_all_members = false;  // set only in the cache; otherwise it has only the key's header
  // In the state of a request: the ranges of ordered rows from which no live row is missing.
  std::vector<SubkeyRange> complete_ranges = {};

  const crdt::Entry* find(std::string_view subkey) const;
  SharedEntry share(std::string_view subkey) const;  // like find(), with shared ownership
  // Sets the entry of `subkey`; an empty or null entry removes it.
  void set(std::string_view subkey, SharedEntry entry);
  void drop_members();
  // Returns the approximate memory usage.
  size_t bytes() const;
  VORDB_FIELDS(KeyState, entries, has_all_members, complete_ranges)
};

// Whether an entry with an expiration time is unexpired at `earlier_ms` and expired at `later_ms`.
// The second overload checks a whole key.
bool expires_between(std::string_view subkey, const crdt::Entry& entry, uint64_t earlier_ms,
                     uint64_t later_ms);
bool expires_between(const KeyState& state, uint64_t earlier_ms, uint64_t later_ms);

}  // namespace vordb

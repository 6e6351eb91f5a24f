// The summary of a Redis key (R7) counts its members (set elements or hash fields) by type and
// instance. It serves TYPE, SCARD and HLEN without a scan, and shows the garbage collector which
// instances still have entries. Each owner derives the summary from its own entries and writes it
// atomically with them, as an entry that is never replicated. A plain string has no summary.
// key_layout.h defines "header", "share" and "instance".
// Rule numbers refer to docs/internals/redis.md.
#pragma once

#include <cstdint>
#include <span>

#include "absl/container/inlined_vector.h"
#include "core/crdt/key_state.h"
#include "core/redis/data/key_layout.h"

namespace vordb::redis {

struct Summary {
  struct Row {
    Type type = Type::kNone;
    Hlc instance;
    uint64_t members = 0;  // each member counts once, under its latest instance
    uint64_t dots = 0;     // writes still in effect (live dots), including shares; never 0
    bool operator==(const Row&) const = default;
  };
  absl::InlinedVector<Row, 2> rows;  // sorted by type and instance
  uint64_t field_shares = 0;         // stored shares of hash fields, even reset or removed ones

  // Decodes the summary that is stored in `state`, if any.
  static Summary stored_in(const KeyState& state);
  // Computes the summary of `state`, which must hold all members.
  static Summary recount(const KeyState& state);
  // Sets or removes the summary entry of `state`, which must hold the whole header.
  void store_in(KeyState& state) const;

  // Adds or subtracts one member, given all its entries.
  void add(std::span<const KeyEntry> member) { count(member, 1); }
  void subtract(std::span<const KeyEntry> member) { count(member, UINT64_MAX); }

  // The number of members of all types and instances.
  uint64_t total_members() const;
  bool has_same_instances(const Summary& other) const;
  bool operator==(const Summary&) const = default;

 private:
  Row& row(Type type, Hlc instance);
  void count(std::span<const KeyEntry> member, uint64_t step);
};

// Returns the entries of `state` whose subkeys start with `prefix`.
std::span<const KeyEntry> entries_with_prefix(const KeyState& state, std::string_view prefix);

// Returns a hash of the members that a mutation's result depends on, for comparing an owner with a
// read quorum. It always covers the types and instances in `summary`. If
// `digest_covers_all_members`, it also covers their Row::dots counts. Otherwise it covers the live
// dots of `members` in `state`.
uint64_t member_digest(const Summary& summary, const KeyState& state,
                       std::span<const std::string> members, bool digest_covers_all_members);

// Whether the subkey identifies a share of a string or hash field.
bool is_share(std::string_view subkey);

// Convert between the encoded summary and its entry.
SharedEntry summary_entry(std::string encoded);
std::string_view encoded_summary(const crdt::Entry& entry);

}  // namespace vordb::redis

// The storage layout of Redis keys (docs/internals/redis.md). A key is stored as several entries,
// each identified by a subkey. The Redis code uses these terms:
//
//   member    an element of a set, list or sorted set, or a field of a hash
//   subtotal  an entry with one replica's increments of a string or hash field (INCR, HINCRBY)
//   string    the entry that SET writes
//   expiry    the entry that EXPIRE and PERSIST write
//   header    the entries that belong to no member: the summary (summary.h), the string, the
//             expiry entry and the string's subtotals
//   instance  one lifetime of a key, from its creation until it is overwritten, deleted or expires;
//             identified by the creation timestamp
//   row       a list element, or an entry of a sorted set's score index, which each owner derives
//             from the members. The rows of an instance are sorted by their *sort key*.
//
// Stored keys and member subkeys contain a hash, so that a position in storage order fits into
// the integer cursor of SCAN and SSCAN.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "core/crdt/dot.h"
#include "core/crdt/key_state.h"
#include "core/types/layout.h"

namespace vordb::redis {

inline constexpr size_t kMaxKeyBytes = 65'000;
inline constexpr size_t kMaxMemberBytes = 1'000'000;  // a set's member, or a hash field's name
inline constexpr size_t kMaxValueBytes = 8'000'000;   // also a member of a list or sorted set
// A hash of up to this many fields is listed in insertion order (R10 in docs/internals/redis.md).
inline constexpr size_t kMaxOrderedFields = 128;

// The largest page size, in members, of SMEMBERS, SSCAN and similar commands.
inline constexpr uint32_t kMaxPageMembers = 10'000;
// To pick N random members, a command loads N + kSampleSlack consecutive ones to choose from.
inline constexpr uint32_t kSampleSlack = 64;

// If instances of different types have the same timestamp, the higher enumerator wins.
enum class Type : uint8_t { kNone, kHash, kSet, kList, kSortedSet, kString };
// Returns the name that the TYPE command reports.
const char* to_string(Type type);

// ---- keys

// A stored key is a zero byte, the upper 3 bytes of the key's XXH3-64 hash, and the key.
inline constexpr size_t kKeyPrefixBytes = 4;
std::string stored_key(std::string_view key);
std::string_view client_key(std::string_view stored);

// Returns the Redis Cluster slot, from 0 to 16383: the CRC-16 of the key or of its `{hash tag}`.
uint16_t slot_of(std::string_view key);
// Each partition has a range of slots, so keys with the same hash tag share a partition.
inline uint16_t partition_of(std::string_view stored, uint32_t ring_size) {
  return uint16_t(uint32_t{slot_of(client_key(stored))} * ring_size / 16384);
}

// ---- subkeys

// A subkey starts with a tag byte: 2 to 5 for the header, 6 to 9 for members, and 10 for the score
// index. The tag of a named member is followed by its name's hash and length (4 bytes each) and the
// name. That of a row is followed by the instance (8 bytes) and the sort key.
inline constexpr std::string_view kMembersBegin = "\x06";
inline constexpr std::string_view kMembersEnd = "\x0a";
inline bool is_header(std::string_view subkey) { return subkey < kMembersBegin; }

// Returns the type of the data in an entry; kNone for derived entries and the expiry entry.
Type type_of(std::string_view subkey);
// The half-open range of the member subkeys of a type. members_begin() is also their prefix.
std::string_view members_begin(Type type);
std::string_view members_end(Type type);

// The storage engine handles long keys badly. A longer name of a sorted set's member is therefore
// *abbreviated* in subkeys and sort keys: a 128-bit hash of the name replaces its *tail*, the bytes
// beyond this limit.
inline constexpr size_t kMaxSortedNameBytes = 8192;
// Appends the name of a sorted set's member in that form.
void append_name(std::string& out, std::string_view name);
inline std::string_view tail_of(std::string_view name) {
  return name.substr(std::min(name.size(), kMaxSortedNameBytes));
}
inline bool is_abbreviated(std::string_view name) { return name.size() > kMaxSortedNameBytes; }
// Returns the whole name of a sorted set's member from its abbreviation and its value.
std::string expand_name(std::string_view abbreviated, std::string_view value);

// Returns the subkey of a member of a set or sorted set, or of a hash field's value.
std::string member_subkey(Type type, std::string_view name);
// Returns the member_subkey() of the member that an entry, such as a subtotal, belongs to.
using types::member_of;
// Returns the name, possibly abbreviated, of the member that an entry belongs to.
std::string_view name_of(std::string_view subkey);
// Returns the exclusive upper bound of the subkeys of one member, including its subtotals.
std::string member_end(std::string_view member);

// The subkey prefix of a string's subtotals. For a hash field, the prefix is its member_subkey().
inline constexpr std::string_view kStringSubtotalPrefix = "\x05";
// Returns a subtotal's subkey. A replica can have several per value, numbered by `index`, because a
// subtotal belongs to one instance, and concurrently created instances can all be in effect.
std::string subtotal_subkey(std::string_view prefix, const crdt::ReplicaId& replica, uint8_t index);
// Whether the subkey identifies a subtotal of a string or hash field.
bool is_subtotal(std::string_view subkey);
// Returns the entries of `state` whose subkeys start with `prefix`, such as those of one member.
std::span<const KeyEntry> entries_with_prefix(const KeyState& state, std::string_view prefix);

// Returns the prefix of the rows of a list's or sorted set's instance.
std::string row_prefix(Type type, Hlc instance);
inline std::string_view sort_key_of(std::string_view row) {
  return row.substr(crdt::kOrderedPrefixBytes);
}
// An upper bound of all sort keys.
inline constexpr std::string_view kSortKeysEnd = "\xff\xff";
// The value of a sorted set's member is its score, in this many bytes that sort in numeric order,
// and the tail of its name. Its sort key is the score, followed by its name.
inline constexpr size_t kScoreBytes = 8;
// Returns the subkey of the row that indexes one write of a sorted set's member. The row's entry is
// a copy of the member's.
std::string index_subkey(std::string_view member, const crdt::Payload& write);
// Return the subkey and the possibly abbreviated name of the member that such a row belongs to.
std::string indexed_member(std::string_view row);
inline std::string_view indexed_name(std::string_view row) {
  return row.substr(std::min(row.size(), crdt::kOrderedPrefixBytes + kScoreBytes));
}

// A position is the 32-bit hash of a member's name, and serves as the cursor of SSCAN and HSCAN.
// Members with the same position are always on the same page. Returns the inclusive lower bound of
// the subkeys at `position`.
std::string position_begin(Type type, uint32_t position);
// The inverse of position_begin(). Returns 0 for the end of the members.
uint32_t position_of(std::string_view bound);

}  // namespace vordb::redis

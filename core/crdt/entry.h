// An entry is the unit of storage, replication, merge and repair. It is a register's value, one set
// element, one replica's counter subtotal, or the "meta" entry with the expiration time of a set
// or counter.
//
// Each mutation is identified by a *dot*. An entry holds the dots that are *live* (still in effect)
// with their payloads, and a *causal context* that records the other dots that it has seen. Storage
// omits the part of the context that follows from the vnode clock, the set of all merged dots.
// Rules such as D13 are in docs/internals/replication.md, and those such as R1 in redis.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "core/base/fields.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"
#include "core/crdt/number.h"
#include "core/crdt/version_vector.h"

namespace vordb::crdt {

// The last four occur only in buckets of type `redis` (docs/internals/redis.md).
enum class EntryKind : uint8_t {
  kRegister,
  kElement,
  kCounter,
  kMeta,
  kRedisString,
  kRedisExpiry,   // the expiration time set by EXPIRE or PERSIST
  kRedisCounter,  // one replica's subtotal of INCR or HINCRBY amounts; merges like kCounter
  kRedisMember,   // a member of a set, hash, list or sorted set; merges like kElement
};

// The data that a mutation wrote. Each field's comment lists the entry kinds that use it; kElement
// uses none. Number is uint64_t, except in proofs, where it is symbolic (number.h).
struct Payload {
  Hlc hlc;                   // registers; Redis strings, expiry entries and members with values
  Number expires_at_ms = 0;  // registers, meta entries, Redis strings and expiry entries; 0: never
  // Counters: identifies this series of totals (D13). Redis expiry entries: 1 if the time is the
  // database's default, and otherwise 0.
  Number counter_epoch = 0;
  // Redis members and subtotals: the key's creation time, which distinguishes this lifetime
  // ("instance") of the key from those that were overwritten, deleted or have expired (R1). Redis
  // expiry entries: a cutoff; all instances created before it are obsolete (R2).
  Hlc instance;
  CounterTotal p = 0;         // counters: cumulative increments in this counter epoch
  CounterTotal n = 0;         // counters: cumulative decrements in this counter epoch
  bool is_tombstone = false;  // registers, Redis strings and expiry entries
  // Redis tombstones, which keep the `hlc` of the write that they delete: the time of the deletion.
  // Instances that are created later do not inherit the expiration time (R2).
  Hlc deleted_at;
  // Hash fields and their subtotals: the time at which the field was added to the hash (R10).
  Hlc added_at;
  std::string value;  // registers; Redis strings, hash fields, list elements and scores
  auto operator<=>(const Payload&) const = default;
  VORDB_FIELDS(Payload, hlc, expires_at_ms, counter_epoch, instance, p, n, is_tombstone, deleted_at,
               added_at, value)
};

struct LiveDot {
  Dot dot;
  Payload payload;
  auto operator<=>(const LiveDot&) const = default;
  VORDB_FIELDS(LiveDot, dot, payload)
};

// The totals that resets of a counter entry have observed, which reads subtract (counter.h).
// Baselines of the same counter epoch merge by maximum. Otherwise the later epoch wins.
struct Baseline {
  Number counter_epoch = 0;
  CounterTotal p = 0;
  CounterTotal n = 0;
  Hlc reset_hlc;  // time of the latest merged reset
  auto operator<=>(const Baseline&) const = default;
  VORDB_FIELDS(Baseline, counter_epoch, p, n, reset_hlc)
};

struct Entry {
  absl::InlinedVector<LiveDot, 1> live;  // sorted by dot
  VersionVector context;
  Baseline baseline;  // counters only

  // Whether the entry is equivalent to an absent one and need not be stored.
  bool is_empty() const { return live.empty() && context.empty() && baseline == Baseline{}; }
  // Whether the entries are equal apart from their contexts.
  bool has_same_data(const Entry& other) const {
    return live == other.live && baseline == other.baseline;
  }
  const LiveDot* find(const Dot& dot) const;
  // Returns the context for a mutation that has observed this entry. It includes every live dot.
  VersionVector full_context() const;
  // Returns the highest timestamp in the entry. A receiver must advance its HLC to it (D4).
  Hlc highest_hlc() const;
  // Returns the newest Payload::instance of the live dots, or 0 if there is none.
  Hlc latest_instance() const;

  bool operator==(const Entry&) const = default;
  VORDB_FIELDS(Entry, live, context, baseline)
};

// ---- subkeys, which identify an entry within its key ----

// The first byte of a subkey is its tag. A register's subkey is empty. Meta sorts first, so that a
// scan reads the expiry before the data.
inline constexpr char kMetaTag = 0;
inline constexpr char kElementTag = 1;
inline constexpr char kCounterTag = 2;
inline constexpr std::string_view kRegisterSubkey = {};
inline constexpr std::string_view kMetaSubkey = {&kMetaTag, 1};
std::string meta_subkey();
std::string element_subkey(std::string_view element);
std::string counter_subkey(const ReplicaId& replica);

// The subkeys of Redis keys (core/types/redis/data/key_layout.h).
inline constexpr std::string_view kSummarySubkey = "\x02";
inline constexpr std::string_view kStringSubkey = "\x03";
inline constexpr std::string_view kExpirySubkey = "\x04";
inline constexpr char kStringSubtotalTag = 5;
inline constexpr char kSetMemberTag = 6;
inline constexpr char kHashFieldTag = 7;
inline constexpr char kScoredMemberTag = 8;
inline constexpr char kListElementTag = 9;
inline constexpr char kScoreIndexTag = 10;
inline constexpr size_t kPositionBytes = 1 + 4;  // a member's tag and the hash of its name
inline constexpr size_t kMemberPrefixBytes = kPositionBytes + 4;  // and the name's length
inline constexpr size_t kOrderedPrefixBytes = 1 + 8;  // an ordered row's tag and its instance

// Whether the subkey is that of a member that is sorted by the hash of its name.
constexpr bool is_hashed_member(std::string_view subkey) {
  return !subkey.empty() && subkey[0] >= kSetMemberTag && subkey[0] <= kScoredMemberTag;
}
// Whether the subkey is that of a list element or of a row of the score index. These are sorted in
// the order that clients see.
constexpr bool is_ordered_row(std::string_view subkey) {
  return !subkey.empty() && subkey[0] >= kListElementTag;
}
// Whether the entry belongs to a member, as opposed to the key's header (core/types/layout.h).
constexpr bool is_member(std::string_view subkey) {
  return !subkey.empty() && (subkey[0] >= kSetMemberTag || subkey[0] == kElementTag);
}
// Whether each owner derives the entry from the others. It is never replicated.
constexpr bool is_derived(std::string_view subkey) {
  return subkey == kSummarySubkey || subkey.starts_with(kScoreIndexTag);
}
// Whether the entry's Payload::instance is a cutoff, which each owner clears on its own (R6).
constexpr bool has_cutoff(std::string_view subkey) { return subkey == kExpirySubkey; }
// Whether the entry may hold the expiration time of other entries. No mutation removes such an
// entry while it is in effect, without leaving a successor.
constexpr bool guards_key(std::string_view subkey) {
  return subkey == kMetaSubkey || subkey == kStringSubkey || subkey == kExpirySubkey;
}

constexpr bool is_redis(EntryKind kind) { return kind >= EntryKind::kRedisString; }
// Whether concurrent live dots are all kept. Otherwise only the highest one is.
constexpr bool keeps_all_dots(EntryKind kind) {
  return kind == EntryKind::kElement || kind == EntryKind::kMeta || kind == EntryKind::kRedisMember;
}
// Whether the entry is a register or a Redis string. Its live dot then supersedes all other writes
// to the entry that the replica has seen.
constexpr bool is_single_value(std::string_view subkey) {
  return subkey == kRegisterSubkey || subkey == kStringSubkey;
}

// Returns false if the subkey is malformed, or is that of a derived entry.
bool parse_kind(std::string_view subkey, EntryKind* kind);
// Like parse_kind(), but also accepts a row of the score index, which is a copy of its member.
bool parse_stored_kind(std::string_view subkey, EntryKind* kind);
// Extract the element or replica ID from a well-formed subkey of that kind.
std::string_view element_of(std::string_view subkey);
ReplicaId replica_of(std::string_view subkey);

}  // namespace vordb::crdt

// The stored form of Redis keys, members and fields (docs/internals/redis.md). Both begin with a
// hash, so that a position in storage order fits into the integer cursor of SCAN and SSCAN.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/crdt/dot.h"

namespace vordb::redis {

inline constexpr size_t kMaxKeyBytes = 65'000;
inline constexpr size_t kMaxMemberBytes = 1'000'000;  // set members and hash field names
inline constexpr size_t kMaxValueBytes = 8'000'000;

// In ascending order of precedence among instances with equal timestamps (R3).
enum class Type : uint8_t { kNone, kHash, kSet, kString };
// Returns the reply of TYPE.
const char* to_string(Type type);

// ---- keys

// A stored key is a zero byte, the upper 3 bytes of the key's XXH3-64 hash, and the key.
inline constexpr size_t kKeyPrefixBytes = 4;
std::string stored_key(std::string_view key);
std::string_view client_key(std::string_view stored);

// Returns the Redis Cluster slot, from 0 to 16383: the CRC-16 of the key or of its `{hash tag}`.
uint16_t slot_of(std::string_view key);
inline uint16_t partition_of(std::string_view stored, uint32_t ring_size) {
  return uint16_t(uint32_t{slot_of(client_key(stored))} * ring_size / 16384);
}

// ---- subkeys. A key's header consists of its summary, its string, its deadline and the shares of
// its string. All other entries belong to a member, which is a set member or a hash field.

inline constexpr std::string_view kMembersBegin = "\x06";
inline constexpr std::string_view kMembersEnd = "\x08";
inline bool is_header(std::string_view subkey) { return subkey < kMembersBegin; }

// Returns the type of the data in an entry; kNone for the summary and the deadline.
Type type_of(std::string_view subkey);
// The prefix of all member subkeys of a set or hash, and the first subkey after them.
std::string_view members_begin(Type type);
std::string_view members_end(Type type);

// Returns the subkey of a set member, or of a hash field's value.
std::string member_subkey(Type type, std::string_view name);
// The following take any valid subkey of a member, including that of a field's share.
std::string_view member_of(std::string_view subkey);  // its member_subkey()
std::string_view name_of(std::string_view subkey);
// Returns an upper bound of all subkeys that start with `member`, which is below the next member.
std::string member_end(std::string_view member);

// The prefix of the subkeys of a string's shares. A field's shares start with its member_subkey().
inline constexpr std::string_view kStringShares = "\x05";
std::string share_subkey(std::string_view prefix, const crdt::ReplicaId& replica, uint8_t index);

// A position is a 32-bit hash of a member's name. A page of members never ends within a position.
std::string position_begin(Type type, uint32_t position);
// Returns the lower bound of the position after that of a member's subkey.
std::string position_end(std::string_view subkey);
// The inverse of position_begin(). Returns 0 for the end of the members.
uint32_t position_of(std::string_view bound);

}  // namespace vordb::redis

#include "core/types/redis/data/key_layout.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <array>

#include "core/base/big_endian.h"
#include "core/crdt/entry.h"
#include "core/crdt/replica_key.h"
#include "core/storage/record_keys.h"

namespace vordb::redis {

namespace {

using crdt::kPositionBytes;

// CRC-16/XMODEM, as in the Redis Cluster specification.
constexpr std::array<uint16_t, 256> kCrcTable = [] {
  std::array<uint16_t, 256> table{};
  for (unsigned byte = 0; byte < table.size(); ++byte) {
    unsigned crc = byte << 8;
    for (int bit = 0; bit < 8; ++bit) crc = crc << 1 ^ ((crc & 0x8000) != 0 ? 0x1021 : 0);
    table[byte] = uint16_t(crc);
  }
  return table;
}();

// The tags of members, and the one that follows them.
constexpr std::string_view kTags = "\x06\x07\x08\x09\x0a";
constexpr std::array kTypesByTag = {Type::kSet, Type::kHash, Type::kSortedSet, Type::kList};

size_t tag_index(Type type) {
  return size_t(std::find(kTypesByTag.begin(), kTypesByTag.end() - 1, type) - kTypesByTag.begin());
}

uint64_t name_hash(std::string_view name) { return XXH3_64bits(name.data(), name.size()); }

// `name` is already abbreviated.
std::string make_member_subkey(Type type, std::string_view name) {
  std::string subkey = position_begin(type, uint32_t(name_hash(name) >> 32));
  subkey.reserve(crdt::kMemberPrefixBytes + name.size());
  append_big_endian(subkey, uint32_t(name.size()));
  subkey.append(name);
  return subkey;
}

}  // namespace

const char* to_string(Type type) {
  constexpr const char* kNames[] = {"none", "hash", "set", "list", "zset", "string"};
  return kNames[size_t(type)];
}

std::string stored_key(std::string_view key) {
  std::string stored;
  stored.reserve(kKeyPrefixBytes + key.size());
  append_big_endian(stored, uint32_t(name_hash(key) >> 40));  // 24 bits, so the first byte is 0
  stored.append(key);
  return stored;
}

std::string_view client_key(std::string_view stored) {
  return stored.substr(std::min(kKeyPrefixBytes, stored.size()));
}

uint16_t slot_of(std::string_view key) {
  if (const size_t open = key.find('{'); open != std::string_view::npos) {
    const size_t close = key.find('}', open);
    if (close != std::string_view::npos && close > open + 1)
      key = key.substr(open + 1, close - open - 1);
  }
  uint16_t crc = 0;
  for (const char c : key) crc = uint16_t(crc << 8 ^ kCrcTable[crc >> 8 ^ uint8_t(c)]);
  return crc % 16384;
}

Type type_of(std::string_view subkey) {
  if (subkey == crdt::kStringSubkey || subkey.starts_with(kStringSubtotalPrefix))
    return Type::kString;
  if (is_header(subkey) || subkey >= kMembersEnd) return Type::kNone;
  return kTypesByTag[size_t(subkey[0] - crdt::kSetMemberTag)];
}

std::string_view members_begin(Type type) { return kTags.substr(tag_index(type), 1); }
std::string_view members_end(Type type) { return kTags.substr(tag_index(type) + 1, 1); }

void append_name(std::string& out, std::string_view name) {
  out.append(name.substr(0, kMaxSortedNameBytes));
  if (tail_of(name).empty()) return;
  const XXH128_hash_t hash = XXH3_128bits(name.data(), name.size());
  append_big_endian(out, uint64_t{hash.high64});
  append_big_endian(out, uint64_t{hash.low64});
}

std::string expand_name(std::string_view abbreviated, std::string_view value) {
  return std::string(abbreviated.substr(0, kMaxSortedNameBytes))
      .append(value.substr(std::min(value.size(), kScoreBytes)));
}

std::string member_subkey(Type type, std::string_view name) {
  if (type != Type::kSortedSet || tail_of(name).empty()) return make_member_subkey(type, name);
  std::string abbreviated;
  append_name(abbreviated, name);
  return make_member_subkey(type, abbreviated);
}

std::string_view name_of(std::string_view subkey) {
  return subkey.substr(crdt::kMemberPrefixBytes,
                       read_big_endian<uint32_t>(subkey.substr(kPositionBytes)));
}

std::string member_end(std::string_view member) { return vnode::prefix_end(std::string(member)); }

std::string subtotal_subkey(std::string_view prefix, const crdt::ReplicaId& replica,
                            uint8_t index) {
  std::string subkey(prefix);
  crdt::append_replica(subkey, replica);
  subkey.push_back(char(index));
  return subkey;
}

bool is_subtotal(std::string_view subkey) {
  return is_header(subkey) ? subkey.starts_with(kStringSubtotalPrefix)
                           : member_of(subkey).size() != subkey.size();
}

std::span<const KeyEntry> entries_with_prefix(const KeyState& state, std::string_view prefix) {
  const auto& entries = state.entries;
  const auto first = std::partition_point(entries.begin(), entries.end(),
                                          [&](const KeyEntry& e) { return e.subkey < prefix; });
  const auto last = std::partition_point(
      first, entries.end(), [&](const KeyEntry& e) { return e.subkey.starts_with(prefix); });
  return {first, last};
}

std::string row_prefix(Type type, Hlc instance) {
  std::string prefix(1, type == Type::kList ? crdt::kListElementTag : crdt::kScoreIndexTag);
  append_big_endian(prefix, instance.word);
  return prefix;
}

std::string index_subkey(std::string_view member, const crdt::Payload& write) {
  std::string subkey = row_prefix(Type::kSortedSet, write.instance);
  subkey.append(write.value, 0, kScoreBytes);
  subkey.resize(crdt::kOrderedPrefixBytes + kScoreBytes);  // in case a peer's entry is malformed
  return subkey.append(name_of(member));
}

std::string indexed_member(std::string_view row) {
  return make_member_subkey(Type::kSortedSet, indexed_name(row));
}

std::string position_begin(Type type, uint32_t position) {
  std::string bound(members_begin(type));
  append_big_endian(bound, position);
  return bound;
}

// The padding restores the trailing zero bytes that page_end_after() omits.
uint32_t position_of(std::string_view bound) {
  std::string padded(bound);
  padded.resize(kPositionBytes);
  return read_big_endian<uint32_t>(std::string_view(padded).substr(1));
}

}  // namespace vordb::redis

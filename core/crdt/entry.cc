#include "core/crdt/entry.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/crdt/replica_key.h"

namespace vordb::crdt {

namespace {

constexpr size_t kSubtotalSuffixBytes = kReplicaKeyBytes + 1;

bool parse_member_kind(std::string_view subkey, EntryKind* kind) {
  if (subkey.size() < kMemberPrefixBytes) return false;
  const size_t member_bytes =
      kMemberPrefixBytes + read_big_endian<uint32_t>(subkey.substr(kMemberPrefixBytes - 4));
  *kind = subkey.size() == member_bytes ? EntryKind::kRedisMember : EntryKind::kRedisCounter;
  return subkey.size() == member_bytes ||
         (subkey[0] == kHashFieldTag && subkey.size() == member_bytes + kSubtotalSuffixBytes);
}

}  // namespace

const LiveDot* Entry::find(const Dot& dot) const {
  const auto at = std::lower_bound(live.begin(), live.end(), dot,
                                   [](const LiveDot& l, const Dot& d) { return l.dot < d; });
  return at != live.end() && at->dot == dot ? &*at : nullptr;
}

VersionVector Entry::full_context() const {
  VersionVector seen;
  for (const LiveDot& l : live) seen.raise(l.dot);
  return seen;
}

Hlc Entry::highest_hlc() const {
  Hlc highest = baseline.reset_hlc;
  for (const LiveDot& l : live)
    highest = std::max(
        {highest, l.payload.hlc, l.payload.instance, l.payload.deleted_at, l.payload.added_at});
  return highest;
}

Hlc Entry::latest_instance() const {
  Hlc latest;
  for (const LiveDot& l : live) latest = std::max(latest, l.payload.instance);
  return latest;
}

std::string meta_subkey() { return std::string(1, kMetaTag); }

std::string element_subkey(std::string_view element) {
  std::string subkey;
  subkey.reserve(1 + element.size());
  subkey.push_back(kElementTag);
  subkey.append(element);
  return subkey;
}

std::string counter_subkey(const ReplicaId& replica) {
  std::string subkey(1, kCounterTag);
  append_replica(subkey, replica);
  return subkey;
}

bool parse_kind(std::string_view subkey, EntryKind* kind) {
  if (subkey.empty()) {
    *kind = EntryKind::kRegister;
    return true;
  }
  switch (subkey[0]) {
    case kMetaTag:
      *kind = EntryKind::kMeta;
      return subkey.size() == 1;
    case kElementTag:
      *kind = EntryKind::kElement;
      return true;
    case kCounterTag:
      *kind = EntryKind::kCounter;
      return subkey.size() == 1 + kReplicaKeyBytes;
    case kStringSubkey[0]:
      *kind = EntryKind::kRedisString;
      return subkey.size() == 1;
    case kExpirySubkey[0]:
      *kind = EntryKind::kRedisExpiry;
      return subkey.size() == 1;
    case kStringSubtotalTag:
      *kind = EntryKind::kRedisCounter;
      return subkey.size() == 1 + kSubtotalSuffixBytes;
    case kSetMemberTag:
    case kHashFieldTag:
    case kScoredMemberTag:
      return parse_member_kind(subkey, kind);
    case kListElementTag:
      *kind = EntryKind::kRedisMember;
      return subkey.size() > kOrderedPrefixBytes;
    default:
      return false;
  }
}

bool parse_stored_kind(std::string_view subkey, EntryKind* kind) {
  if (!subkey.starts_with(kScoreIndexTag)) return parse_kind(subkey, kind);
  *kind = EntryKind::kRedisMember;
  return subkey.size() > kOrderedPrefixBytes;
}

std::string_view element_of(std::string_view subkey) {
  VORDB_ASSERT(!subkey.empty() && subkey[0] == kElementTag, "not an element subkey");
  return subkey.substr(1);
}

ReplicaId replica_of(std::string_view subkey) {
  VORDB_ASSERT(subkey.size() == 1 + kReplicaKeyBytes, "not a counter subkey");
  return read_replica(subkey.substr(1));
}

}  // namespace vordb::crdt

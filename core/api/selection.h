// Describes the members (set elements or hash fields) of a Redis key that a request needs to load.
// The key's other entries, its header (core/types/redis/data/key_layout.h), are loaded too.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/api/messages.h"
#include "core/base/fields.h"

namespace vordb {

struct Selection {
  std::vector<std::string> members;  // member subkeys, sorted and unique
  MemberScan scan = MemberScan::kNone;
  std::string begin;  // the subkey at which the scan starts
  // The number of members that the scan should return. A deletion has 0 if it may take several
  // steps.
  uint32_t limit = 0;
  bool is_blind_write = false;  // true if the old string is not needed, as for a plain SET
  // For a purge: the data that has expired before this time is removed even if that is not stable.
  Hlc purge_time = {};

  static Selection of(const KeyRead& read) {
    return {read.subkeys, read.scan, read.after.value_or(""), read.limit};
  }
  void apply_to(KeyRead& read) const {
    read.subkeys = members;
    read.scan = scan;
    read.after = scan == MemberScan::kNone ? std::nullopt : std::optional(begin);
    read.limit = limit;
  }
  bool is_header_only() const { return members.empty() && scan == MemberScan::kNone; }
  bool operator==(const Selection&) const = default;
  VORDB_FIELDS(Selection, members, scan, begin, limit, is_blind_write, purge_time)
};

// Whether the read is a recount: it loads all members of a key, so that the coordinator can count
// them after merging the replicas' responses. It fails with kTooLarge above kMaxRecountedBytes.
inline bool is_recount(const KeyRead& read) {
  return read.scan == MemberScan::kAllTypes && read.limit == UINT32_MAX;
}
inline constexpr uint64_t kMaxRecountedBytes = 1 << 20;

}  // namespace vordb

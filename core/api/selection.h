// Describes the members of a key, such as set elements or hash fields, that a request needs to load
// (core/types/layout.h). A subkey identifies an entry within its key.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"

namespace vordb {

// A scan over consecutive members. The subkey at which it starts determines their type.
enum class MemberScan : uint8_t {
  kNone,
  kPage,      // members of one type (SMEMBERS, HSCAN)
  kSample,    // members of one type, wrapping around at the end (SRANDMEMBER, SPOP)
  kAllTypes,  // all members
  kDeletion,  // the members for one step of a deletion, whether or not they are visible
  kPurge,     // like kDeletion, for garbage collection; skipped if there is nothing to collect
};

struct Selection {
  std::vector<std::string> members;  // subkeys, sorted and unique
  MemberScan scan = MemberScan::kNone;
  std::string begin;  // the subkey at which the scan starts
  // The number of members that the scan should return. 0 means all of them for a page, and as many
  // as one step may change for a deletion or purge.
  uint32_t limit = 0;
  bool is_blind_write = false;  // true if a plain value is not needed, as for SET without options
  // For a purge: the data that has expired before this time is removed even if that is not stable.
  Hlc purge_time = {};
  // The request may walk over ordered rows, whose ranges it requests as it runs.
  bool has_ranges = false;
  // The scan is omitted, and reported as incomplete, if the key stores many members, visible or
  // not.
  bool skips_large_key = false;

  bool is_header_only() const {
    return members.empty() && scan == MemberScan::kNone && !has_ranges;
  }
  // The number of members that the selection names or scans, if the scan has a limit.
  uint32_t member_count() const {
    return std::max({limit, uint32_t(members.size()), uint32_t{has_ranges}});
  }
  bool operator==(const Selection&) const = default;
  VORDB_FIELDS(Selection, members, scan, begin, limit, is_blind_write, purge_time, has_ranges,
               skips_large_key)
};

}  // namespace vordb

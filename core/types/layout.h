// The layout that the keys of all types share. A key consists of entries (core/crdt/entry.h), each
// identified by a subkey. Its *header* is small, and is loaded and cached as a whole. The header is
// followed by any number of *members*, such as set elements or hash fields, which are loaded
// individually or in pages. A member consists of one entry, or of several with a common prefix.
//
// The header may begin with a *summary*, which each owner derives from the other entries, for
// example to count the members. It is written with them, and is never replicated.
//
// *Ordered rows*, such as list elements, are sorted in the order that clients see. A request finds
// out which of them it needs only as it runs. It then *extends* its load, and runs again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/crdt/entry.h"

namespace vordb::types {

// The limit on a key that has members, such as a set. The record of each member repeats the key, so
// all work on members grows with its size.
inline constexpr size_t kMaxCollectionKeyBytes = 1024;

// The facts about a type that the vnode and the coordinator need.
struct Layout {
  // The subkey of the only header entry that a key without a stored summary can have, so that one
  // lookup loads its header. Nullopt if there may be several, as in a counter.
  std::optional<std::string_view> main_entry = {};
  std::string_view header_end;  // the exclusive upper bound of the header's subkeys
  // The exclusive upper bound of the members' subkeys. Empty if the type has no members.
  std::string_view members_end = {};
  // Whether keys may have a summary. They are then queued for garbage collection as a whole.
  bool has_summary = false;
  // Whether requests are programs (such as lists of Redis commands) that one owner executes, reads
  // included. Otherwise the coordinator of a read merges the entries of several owners.
  bool runs_programs = false;

  bool has_members() const { return !members_end.empty(); }
  // Whether a key is only one entry, as for a register.
  bool is_single_entry() const { return main_entry && !has_members(); }
};

// Returns the prefix that the entries of a Redis member share. Any other subkey is returned as is.
std::string_view member_of(std::string_view subkey);
// Returns the subkey at which the next page starts if a page has reached this entry. The subkey of
// a Redis member begins with a hash of its name. Members with the same hash are on the same page,
// so that the hash can serve as a cursor.
std::string page_end_after(std::string_view subkey);
// Whether a page of Redis members that starts at `begin` continues an earlier page.
bool is_later_page(std::string_view begin);

// A planned read of one entry, or of the subkeys in [begin, end).
struct Fetch {
  std::string begin;
  std::string end = {};  // empty for one entry
  uint64_t limit = 0;    // the number of members still wanted; 0: all
  // Redis: skips the entries of instances that were created before this time. An instance of a key
  // lasts until it is overwritten or deleted, or expires.
  Hlc since = {};
  // If not 0, the fetch is a sample: it picks existing members, as for SPOP, rather than reading a
  // page. It may stop this many short of `limit` to save memory. If it starts at a random subkey, a
  // second fetch wraps around, and gets the rest of `limit`.
  uint32_t sample_slack = 0;
  bool skips_removed = false;  // whether removed entries and reset counters are skipped
  bool is_skipping = false;    // the last read found no wanted member, so the next ignores `limit`
  // Fetches the first `limit` live ordered rows, and adds to KeyState::complete_ranges.
  bool is_ordered = false;
  bool is_reverse = false;  // with `is_ordered`: the rows are counted from `end`
  // The entry is probably adjacent to those of the other fetches, so one range read may serve all.
  bool is_in_run = false;

  bool is_sample() const { return sample_slack != 0; }
  VORDB_FIELDS(Fetch, begin, end, limit, since, sample_slack, skips_removed, is_skipping,
               is_ordered, is_reverse, is_in_run)
};

// The state of a request's loads of ordered rows.
struct RangeLoad {
  uint32_t extensions = 0;    // the number of earlier runs that lacked rows
  bool is_page_full = false;  // the request should end its page instead of loading more
};

// The reads that load the selected members of a key.
struct MemberPlan {
  std::vector<Fetch> fetches;  // performed from the back
  // Whether the key has no other members than those in the ranges of `fetches`, so that the loader
  // may cache a complete result as the whole key.
  bool covers_all_members = false;
  // All members were requested at once, but there are more than Selection::limit, or than one step
  // of a deletion removes. No range is fetched, and the load is reported as incomplete.
  bool exceeds_limit = false;
};

}  // namespace vordb::types

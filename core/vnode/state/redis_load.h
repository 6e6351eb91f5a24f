// The progress of loading the selected entries of a Redis key (core/vnode/common/redis_loader.h). A
// member is a set element or hash field, and the header consists of all other entries. A key that
// is replaced or created again is a new instance, identified by its creation timestamp.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/api/selection.h"
#include "core/base/fields.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"

namespace vordb::vnode {

struct RedisLoad {
  // A planned read of one entry, or of the subkeys in [begin, end).
  struct Fetch {
    std::string begin;
    std::string end = {};  // empty for one entry
    uint64_t limit = 0;    // the number of members still wanted; 0: all
    Hlc since = {};        // entries of instances created before this time are skipped
    // Whether the fetch picks existing members, as for SPOP, rather than reading a page of a scan.
    // It then does not set `page_end`.
    bool is_sample = false;
    bool skips_removed = false;  // whether removed entries and reset counters are skipped
    bool is_skipping = false;    // the last read found no member, so the next uses a full page
    VORDB_FIELDS(Fetch, begin, end, limit, since, is_sample, skips_removed, is_skipping)
  };
  // The part of the key that is being read. The summary is the header entry with the member counts.
  enum class Stage : uint8_t { kStart, kSummary, kHeader, kMembers, kDone };

  Selection selection;              // the members that the command needs
  uint64_t page_bytes = 2 << 20;    // a page ends after this many bytes of records
  uint64_t max_bytes = UINT64_MAX;  // beyond this, the load ends with `is_too_large`

  Stage stage = Stage::kStart;
  std::vector<Fetch> fetches;  // pending fetches, taken from the back
  SnapshotId snapshot = 0;     // the disk snapshot of a client's read
  // The uncommitted writes in the range that is being read. Empty entries are removals.
  std::vector<KeyEntry> uncommitted_entries;

  absl::Status status;
  uint64_t bytes = 0;  // total size of the member records loaded
  uint64_t skipped_entries = 0;
  bool is_too_large = false;
  bool has_header = false;         // the whole header is loaded
  bool is_header_current = false;  // the header equals the durable state, so it may be cached
  std::string page_end;            // subkey at which the next page starts; empty: no next page
  std::string last_subkey;         // the last subkey read, if the page was truncated

  bool is_done() const { return stage == Stage::kDone; }
  VORDB_FIELDS(RedisLoad, selection, page_bytes, max_bytes, stage, fetches, snapshot,
               uncommitted_entries, status, bytes, skipped_entries, is_too_large, has_header,
               is_header_current, page_end, last_subkey)
};

}  // namespace vordb::vnode

// The progress of loading the selected entries of a Redis key (core/vnode/redis_loader.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/redis/data/selection.h"

namespace vordb::vnode {

struct RedisLoad {
  // One entry, or the subkeys in [begin, end).
  struct Fetch {
    std::string begin;
    std::string end = {};  // empty for one entry
    uint64_t limit = 0;    // the number of members still wanted; 0: all
    Hlc since = {};        // entries of earlier instances are skipped
    // Whether entries without a value or a count are skipped too. Such a fetch is not a page.
    bool is_sample = false;
    bool is_skipping = false;  // the last read found nothing, so the next one is larger
    VORDB_FIELDS(Fetch, begin, end, limit, since, is_sample, is_skipping)
  };
  // The part of the key that `fetches` belong to.
  enum class Stage : uint8_t { kStart, kSummary, kHeader, kMembers, kDone };

  redis::Selection selection;
  uint64_t page_bytes = 2 << 20;    // a page ends after this many bytes of records
  uint64_t max_bytes = UINT64_MAX;  // beyond this, the load ends with `is_too_large`

  Stage stage = Stage::kStart;
  std::vector<Fetch> fetches;  // last one first
  SnapshotId snapshot = 0;     // of a client's read
  // The uncommitted writes in the range that is being read. Empty entries are removals.
  std::vector<KeyEntry> uncommitted_entries;

  absl::Status status;
  uint64_t bytes = 0;
  bool is_too_large = false;
  bool is_deferred = false;        // nothing was loaded, because the mutation has to wait
  bool has_header = false;         // the whole header is loaded
  bool is_header_current = false;  // and it equals the durable state, so that it may be cached
  std::string page_end;            // the members continue at this subkey; empty: they do not
  std::string last_subkey;         // of a truncated page

  bool is_done() const { return stage == Stage::kDone; }
  VORDB_FIELDS(RedisLoad, selection, page_bytes, max_bytes, stage, fetches, snapshot,
               uncommitted_entries, status, bytes, is_too_large, is_deferred, has_header,
               is_header_current, page_end, last_subkey)
};

}  // namespace vordb::vnode

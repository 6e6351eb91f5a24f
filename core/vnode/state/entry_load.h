// The progress of loading the entries of a key (core/vnode/common/entry_loader.h). A key consists
// of a header, which may begin with a summary, and of members (core/types/layout.h).
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "core/api/selection.h"
#include "core/base/fields.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/types/layout.h"

namespace vordb::vnode {

struct EntryLoad {
  // The part of the key that is being read.
  enum class Stage : uint8_t { kStart, kSummary, kHeader, kMembers, kDone };

  // ---- the plan
  Selection selection;
  bool needs_header = false;
  bool bypasses_cache = false;
  uint64_t seed = 0;                // types::LoadPlan::seed
  uint64_t page_bytes = 2 << 20;    // a page ends after this many bytes of records
  uint64_t max_bytes = UINT64_MAX;  // beyond this, the load ends with `is_too_large`
  // Which disk reads of members are added to `recorded_ranges`.
  enum class Recording : uint8_t { kNone, kScans, kAll } recording = Recording::kNone;

  // ---- the progress
  Stage stage = Stage::kStart;
  std::vector<types::Fetch> fetches;  // pending fetches, taken from the back
  SnapshotId snapshot = 0;            // the disk snapshot of a client's read
  // The uncommitted writes in the range that is being read. Empty entries are removals.
  std::vector<KeyEntry> uncommitted_entries;
  uint64_t skipped_entries = 0;
  uint32_t extensions = 0;  // types::RangeLoad::extensions
  bool has_read_disk = false;
  bool has_header = false;         // the whole header is loaded
  bool is_header_current = false;  // it equals the durable state, so it may be cached
  bool may_cache_members = false;  // the fetches return all durable members of the key

  // ---- the result
  absl::Status status;
  uint64_t bytes = 0;  // total size of the member records loaded
  bool is_too_large = false;
  std::string page_end;     // subkey at which the next page starts; empty: no next page
  std::string last_subkey;  // the last subkey read, if the page was truncated
  std::vector<SubkeyRange> recorded_ranges;

  bool is_done() const { return stage == Stage::kDone; }
  types::RangeLoad range_load() const { return {extensions, /*is_page_full=*/bytes >= page_bytes}; }
  // Continues a finished load with fetches of ordered rows.
  void extend(std::vector<types::Fetch>&& ranges) {
    fetches = std::move(ranges);
    ++extensions;
    may_cache_members = false;
    stage = Stage::kMembers;
  }
  VORDB_FIELDS(EntryLoad, selection, needs_header, bypasses_cache, seed, page_bytes, max_bytes,
               recording, stage, fetches, snapshot, uncommitted_entries, skipped_entries,
               extensions, has_read_disk, has_header, is_header_current, may_cache_members, status,
               bytes, is_too_large, page_end, last_subkey, recorded_ranges)
};

}  // namespace vordb::vnode

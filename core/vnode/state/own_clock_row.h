// Decides when to write the on-disk counter of a vnode's own dots (mutation IDs). While the vnode
// is the sole owner, it preallocates counters: the stored counter runs ahead of the real one, so
// most write batches need not update it. After a restart the vnode uses a new replica ID, so the
// skipped counters stay unused. A peer would request the skipped dots and trigger a needless
// snapshot, so the counter is made exact with the first batch after another owner is added.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/fields.h"

namespace vordb::vnode {

class OwnClockRow {
 public:
  // Returns the counter to write with a batch whose highest own dot is `newest`, or nullopt if no
  // write is needed. The result includes `preallocation` unused counters.
  std::optional<uint64_t> counter_to_write(uint64_t newest, uint64_t preallocation) {
    if (preallocation == 0 ? is_exact(newest) : newest <= stored_counter_) return std::nullopt;
    stored_counter_ = newest + preallocation;
    return stored_counter_;
  }
  bool is_exact(uint64_t newest) const { return stored_counter_ == newest; }

 private:
  uint64_t stored_counter_ = 0;
  VORDB_FIELDS(OwnClockRow, stored_counter_)
};

}  // namespace vordb::vnode

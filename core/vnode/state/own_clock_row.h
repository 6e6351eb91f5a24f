// Decides when to write the on-disk counter of a vnode's own dots (mutation IDs). While the vnode
// is the sole owner, the stored counter runs ahead of the real one, so most batches need not write
// it. After a restart the vnode uses a new replica ID, so the skipped counters stay unused. A peer
// would request those dots and trigger a needless snapshot, so the counter is made exact with the
// first batch after another owner is added.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/fields.h"

namespace vordb::vnode {

class OwnClockRow {
 public:
  // Returns the counter to write with a batch whose highest own dot is `newest`, or nullopt if no
  // write is needed. The result includes `preallocation` unused counters.
  std::optional<uint64_t> next(uint64_t newest, uint64_t lead) {
    if (lead == 0 ? is_exact(newest) : newest <= written_) return std::nullopt;
    written_ = newest + lead;
    return written_;
  }
  bool is_exact(uint64_t newest) const { return written_ == newest; }

 private:
  uint64_t written_ = 0;
  VORDB_FIELDS(OwnClockRow, written_)
};

}  // namespace vordb::vnode

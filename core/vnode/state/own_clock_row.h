// Decides when to persist the counter with which a vnode numbers its own mutations. The counter is
// stored in the vnode's own row of the on-disk vnode clock (the set of merged dots).
//
// A vnode without peers preallocates counter values, like a database sequence, so that most write
// batches need not update the row. Values that a restart skips are never used, because the vnode
// then takes a new replica ID. A peer, however, would request the skipped mutations and trigger a
// needless full copy. The exact value is therefore written as soon as another owner is added.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/fields.h"

namespace vordb::vnode {

class OwnClockRow {
 public:
  // Returns the value to write with a batch whose highest local counter is `newest`, or nullopt if
  // no write is needed. The result includes `preallocation` unused values.
  std::optional<uint64_t> counter_to_write(uint64_t newest, uint64_t preallocation) {
    const bool is_current = preallocation == 0 ? is_exact(newest) : newest <= stored_counter_;
    if (is_current) return std::nullopt;
    stored_counter_ = newest + preallocation;
    return stored_counter_;
  }
  bool is_exact(uint64_t newest) const { return stored_counter_ == newest; }

 private:
  uint64_t stored_counter_ = 0;
  VORDB_FIELDS(OwnClockRow, stored_counter_)
};

}  // namespace vordb::vnode

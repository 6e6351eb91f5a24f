// The journal of a shard (D20). It stores the dot log records of one turn (event loop iteration),
// from all vnodes of the shard, as a single record. A write then costs one record, its entry,
// instead of four: the entry, a log row, an index row and a row of the vnode clock.
//
// The journal is read only at startup, when replay_journals() converts it into those rows. It is
// divided into *segments*. A *checkpoint* ends the current segment and erases the one before it, so
// every vnode must first stop depending on that one (journaled_dots.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/dot.h"
#include "core/env/batch.h"
#include "core/env/disk.h"
#include "core/env/vnode_knobs.h"

namespace vordb::vnode {

class Journal {
 public:
  // Adds a dot and its encoded pb::DotRecord. The dot's entries must be committed in this turn.
  // `trimmed_through` is the counter up to which the log of the dot's replica has been trimmed.
  void add(PlacementId id, const crdt::Dot& dot, std::string_view record,
           uint64_t trimmed_through = 0);
  // Cancels the earlier entries of a vnode that is erased in this turn.
  void add_drop(PlacementId id);

  // The number of the current segment, starting at 1.
  uint64_t segment() const { return segment_; }
  // Call every kTickMs.
  void tick();
  // Whether the current segment has reached its maximum size or age.
  bool is_checkpoint_due(const VnodeKnobs& knobs, uint64_t sync_interval_ms) const;
  // Whether it reaches that age within one sync interval, in which each vnode is ticked once.
  bool is_checkpoint_near(const VnodeKnobs& knobs, uint64_t sync_interval_ms) const;
  // Begins a new segment, and has the next flush() erase the previous one.
  void checkpoint();

  bool has_writes() const { return !entries_.empty() || erase_begin_ != erase_end_; }
  // Adds the journal's writes to `batch`, which may be any batch of this turn (Disk::end_turn()).
  void flush(uint16_t shard, Batch& batch);

 private:
  bool empty() const { return erase_end_ == next_sequence_ && entries_.empty(); }

  std::string entries_;  // this turn's, as an encoded pb::JournalRecord
  // Sequence numbers of records, in ascending order. Those of the previous segment begin at
  // `erase_end_`.
  uint64_t erase_begin_ = 0;
  uint64_t erase_end_ = 0;
  uint64_t segment_begin_ = 0;
  uint64_t next_sequence_ = 0;
  uint64_t segment_ = 1;
  uint64_t segment_bytes_ = 0;
  uint64_t segment_age_ms_ = 0;
  VORDB_FIELDS(Journal, entries_, erase_begin_, erase_end_, segment_begin_, next_sequence_,
               segment_, segment_bytes_, segment_age_ms_)
};

// Converts the journals of all shards of the previous process into log rows and clock rows, and
// erases them. Call at startup, before any vnode is recovered. Each journal is converted in one
// atomic batch. Returns DataLoss if a record is corrupt or missing, or the error of the disk.
absl::Status replay_journals(Disk& disk, uint16_t column_families);

}  // namespace vordb::vnode

// The dots (mutation IDs) of a vnode that are stored only in the shard's journal (journal.h), with
// their log records. The vnode's log rows and clock rows on disk lack these dots (D20).
//
// While the other owners keep up, a record is trimmed from memory and never becomes a row.
// Otherwise, or when the log must be read, the vnode *spills*: it writes all records and its clock
// as rows, and then continues to write rows until the other owners have caught up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/btree_set.h"
#include "core/base/fields.h"
#include "core/crdt/dot.h"
#include "core/crdt/version_vector.h"

namespace vordb::vnode {

class JournaledDots {
 public:
  struct Record {
    crdt::Dot dot;
    uint64_t segment = 0;  // of the journal
    uint64_t key_hash = 0;
    bool affects_data = false;  // the mutation touches more than the key's expiration time
    std::string encoded;        // a pb::DotRecord
    VORDB_FIELDS(Record, dot, segment, key_hash, affects_data, encoded)
  };

  // Whether new records may go to the journal.
  bool is_enabled() const { return mode_ == Mode::kJournal; }
  void add(Record&& record);
  // The untrimmed records, oldest first. They stay here until their spill is durable.
  const std::vector<Record>& records() const { return records_; }
  // Discards the records of the dots that every owner has.
  void trim(const crdt::VersionVector& acknowledged);
  // Whether a record affects the data of a key with this hash.
  bool has_data_of(uint64_t key_hash);

  // The replica IDs whose clock rows lack dots.
  const std::vector<crdt::ReplicaId>& stale_clock_rows() const { return stale_clock_rows_; }
  void clear_stale_clock_rows() { stale_clock_rows_.clear(); }

  // Whether erasing the journal's segments before `segment` would lose a record, or a dot of the
  // clock.
  bool has_records_before(uint64_t segment) const {
    return is_enabled() && !records_.empty() && records_.front().segment < segment;
  }
  bool has_stale_clock_before(uint64_t segment) const {
    return !stale_clock_rows_.empty() && stale_since_segment_ < segment;
  }

  // Stops journaling until the log has been trimmed through `base`. Returns true if this begins a
  // spill, which the caller must write, and complete with end_spill() once it is durable.
  [[nodiscard]] bool suspend(crdt::VersionVector base);
  bool is_spilling() const { return mode_ == Mode::kSpilling; }
  void end_spill();
  void maybe_resume(const crdt::VersionVector& trimmed_through);
  // Whether the rows in a disk snapshot that is opened now hold the whole log and clock.
  bool are_rows_complete() const { return are_rows_complete_; }

 private:
  enum class Mode : uint8_t { kJournal, kSpilling, kRows };

  void clear_index();

  Mode mode_ = Mode::kJournal;
  bool are_rows_complete_ = true;
  crdt::VersionVector resume_after_;
  std::vector<Record> records_;
  // An index of the first `indexed_records_` records. Most workloads never search them, so it is
  // built on demand.
  absl::btree_set<uint64_t> key_hashes_;
  size_t indexed_records_ = 0;
  std::vector<crdt::ReplicaId> stale_clock_rows_;
  uint64_t stale_since_segment_ = 0;
  VORDB_FIELDS(JournaledDots, mode_, are_rows_complete_, resume_after_, records_, key_hashes_,
               indexed_records_, stale_clock_rows_, stale_since_segment_)
};

}  // namespace vordb::vnode

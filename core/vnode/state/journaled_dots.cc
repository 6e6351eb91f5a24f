#include "core/vnode/state/journaled_dots.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace vordb::vnode {

void JournaledDots::add(Record&& record) {
  VORDB_ASSERT(is_enabled(), "a vnode that has spilled must write rows (D20)");
  are_rows_complete_ = false;
  if (stale_clock_rows_.empty()) stale_since_segment_ = record.segment;
  if (!std::ranges::contains(stale_clock_rows_, record.dot.replica))
    stale_clock_rows_.push_back(record.dot.replica);
  records_.push_back(std::move(record));
}

void JournaledDots::trim(const crdt::VersionVector& acknowledged) {
  const auto is_acknowledged = [&](const Record& r) { return acknowledged.covers(r.dot); };
  if (std::erase_if(records_, is_acknowledged) == 0) return;
  clear_index();
  // Otherwise every vnode that once had a hot key would keep the memory for it.
  if (records_.empty()) records_.shrink_to_fit();
}

bool JournaledDots::has_data_of(uint64_t key_hash) {
  for (; indexed_records_ < records_.size(); ++indexed_records_) {
    const Record& record = records_[indexed_records_];
    if (record.affects_data) key_hashes_.insert(record.key_hash);
  }
  return key_hashes_.contains(key_hash);
}

bool JournaledDots::suspend(crdt::VersionVector base) {
  resume_after_ = std::move(base);
  if (!is_enabled()) return false;
  mode_ = are_rows_complete_ ? Mode::kRows : Mode::kSpilling;
  return is_spilling();
}

void JournaledDots::end_spill() {
  VORDB_ASSERT(is_spilling() && stale_clock_rows_.empty(), "a spill must store the clock (D20)");
  mode_ = Mode::kRows;
  are_rows_complete_ = true;
  records_.clear();
  records_.shrink_to_fit();
  clear_index();
}

void JournaledDots::maybe_resume(const crdt::VersionVector& trimmed_through) {
  if (mode_ != Mode::kRows || !trimmed_through.covers(resume_after_)) return;
  mode_ = Mode::kJournal;
  resume_after_ = {};
}

void JournaledDots::clear_index() {
  key_hashes_.clear();
  indexed_records_ = 0;
}

}  // namespace vordb::vnode

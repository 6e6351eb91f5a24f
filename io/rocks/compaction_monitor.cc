#include "io/rocks/compaction_monitor.h"

#include "io/net/steady_time.h"
#include "rocksdb/db.h"

namespace vordb::io {

uint64_t CompactionMonitor::stalled_us() const {
  const std::lock_guard lock(mutex_);
  return stalled_us_ + (stalled_families_.empty() ? 0 : steady_us() - last_change_us_);
}

void CompactionMonitor::update_debt(rocksdb::DB& db) {
  uint64_t bytes = 0;
  if (db.GetAggregatedIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &bytes))
    debt_bytes_ = bytes;
}

void CompactionMonitor::OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) {
  const std::lock_guard lock(mutex_);
  const uint64_t now_us = steady_us();
  if (!stalled_families_.empty()) stalled_us_ += now_us - last_change_us_;
  last_change_us_ = now_us;
  if (info.condition.cur == rocksdb::WriteStallCondition::kNormal) {
    stalled_families_.erase(info.cf_name);
  } else {
    stalled_families_.insert(info.cf_name);
  }
}

}  // namespace vordb::io

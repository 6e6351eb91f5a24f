// Records write stalls and compaction debt as RocksDB reports them, so that /metrics never waits
// for RocksDB's mutex. All methods are thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>

#include "rocksdb/listener.h"
#include "rocksdb/perf_level.h"

namespace vordb::io {

class CompactionMonitor : public rocksdb::EventListener {
 public:
  // The total time during which RocksDB has delayed or stopped writes, including a current stall.
  uint64_t stalled_us() const;
  // RocksDB's estimate of the bytes that it must rewrite to bring all levels to their target size.
  uint64_t debt_bytes() const { return debt_bytes_; }
  void update_debt(rocksdb::DB& db);

  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) override;
  // These run on the job's thread. RocksDB's perf counters would count every key comparison.
  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  }
  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo&) override {
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  }
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo&) override {
    update_debt(*db);
  }
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo&) override {
    update_debt(*db);
  }

 private:
  mutable std::mutex mutex_;
  std::set<std::string> stalled_families_;
  uint64_t last_change_us_ = 0;
  uint64_t stalled_us_ = 0;  // up to last_change_us_
  std::atomic<uint64_t> debt_bytes_{0};
};

}  // namespace vordb::io

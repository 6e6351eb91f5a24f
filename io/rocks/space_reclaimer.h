// Compacts column families that contain a lot of garbage, that is, deleted data that still uses
// disk space. RocksDB compacts only in response to writes, so by itself it keeps deleted data
// indefinitely. See docs/internals/storage.md.
//
// One thread examines each family that has changed, and runs one compaction at a time. A compaction
// starts only if the garbage is large in proportion to the data that must be rewritten. Therefore
// steady deletions, such as those from the replication log, cause a bounded amount of extra work
// per deleted record.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "core/env/batch.h"
#include "core/node/admin/compaction_status.h"

namespace rocksdb {
class DB;
}

namespace vordb::io {

class RocksFamilySet;
class SpaceGuard;

class SpaceReclaimer {
 public:
  struct Options {
    uint64_t interval_ms = 0;  // 0: no thread is started; the owner calls run_round()
    // With less free disk space than this, a smaller proportion of garbage triggers a compaction.
    std::function<uint64_t()> reserve_bytes;
  };

  // `db`, `families` and `guard` must outlive the reclaimer.
  SpaceReclaimer(rocksdb::DB& db, RocksFamilySet& families, const SpaceGuard& guard,
                 Options options);
  // Cancels all flushes and compactions of the database permanently. No writes may follow.
  ~SpaceReclaimer();

  // Reports a range deletion after it was written. Thread-safe.
  void record_range_deletion(Family family);
  // Reports that a scan has stepped over `count` tombstones. Thread-safe.
  void record_skipped_tombstones(Family family, uint64_t count);

  // Has the next round compact all data families, unless that is in progress. Both are thread-safe.
  void request_full_compaction();
  CompactionStatus full_compaction();

  // Examines the families whose next check is due, and compacts those that need it. Blocks until
  // done.
  void run_round();

 private:
  // The result of reclaim(). kNoGain means that the attempt failed or freed too little space.
  enum class Outcome : uint8_t { kNoGarbage, kReclaimed, kNoGain };
  static constexpr uint64_t kMinSkipLimit = 1'000'000;

  struct FamilyState {
    std::atomic<bool> has_range_deletion{false};
    // Scans have skipped this many tombstones since the last full compaction.
    std::atomic<uint64_t> skipped_tombstones{0};
    // The family is compacted when skipped_tombstones reaches this limit.
    std::atomic<uint64_t> skip_limit{kMinSkipLimit};

    uint64_t version = 0;  // changes with every write, flush and compaction
    uint64_t last_change_us = 0;
    uint64_t next_check_us = 0;    // UINT64_MAX: no check is needed
    uint64_t paused_until_us = 0;  // backoff after an attempt that freed no space
  };

  bool poll_due(Family family, uint64_t now_us);
  Outcome reclaim(Family family, bool ranges_only, bool has_recent_writes);
  void run_full_compaction();
  void run();

  rocksdb::DB& db_;
  RocksFamilySet& families_;
  const SpaceGuard& guard_;
  const Options options_;
  std::vector<FamilyState> states_;

  std::mutex mutex_;
  std::condition_variable wake_;
  CompactionStatus full_compaction_;  // guarded by mutex_
  std::atomic<bool> stop_{false};
  std::thread thread_;
};

}  // namespace vordb::io

// The RocksDB database of a node, opened once and shared by the RocksDisk of every shard (event
// loop thread). Its counterpart in the simulator is sim/machine/sim_disk_image.h.
//
// Only one process at a time can open a directory. The column families are created on the first
// open, and their number is fixed from then on. By default, a commit completes after an fdatasync,
// which it shares with concurrent commits (io/rocks/group_commit.h). In `buffered` mode it
// completes once the kernel has the data, and syncs happen periodically. Data that RocksDB finds
// corrupt is reported as an error and never returned.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/env/batch.h"
#include "core/env/disk.h"
#include "core/node/metrics/store_stats.h"
#include "io/rocks/disk_watchdog.h"

namespace rocksdb {
class ColumnFamilyHandle;
class DB;
class Env;
class Status;
}  // namespace rocksdb

namespace vordb::io {

class CompactionMonitor;
class FileGuard;
class LogSizeMonitor;
class GroupCommit;
class LogMarkWriter;
class ReadPool;
class RocksFamilySet;
class SpaceGuard;
class SpaceReclaimer;
class SyncMonitor;

struct RocksStoreOptions {
  std::string directory;          // created if missing
  uint16_t column_families = 16;  // for data; there is one more for metadata
  uint64_t cf_write_buffer_size_mb = 4;
  uint64_t block_cache_size_mb = 512;
  uint64_t min_free_mb = 72;
  uint32_t max_open_files = 512;     // table files that stay open; others are opened when needed
  uint64_t cpus = 1;                 // determines the read and compaction thread counts
  bool buffered = false;             // sync periodically instead of before completing each commit
  uint64_t sync_interval_ms = 1000;  // used only if `buffered` is true
  // How often column families are checked for deleted data to compact (io/rocks/space_reclaimer.h);
  // 0: never.
  uint64_t reclaim_interval_ms = 2000;
  // The process exits if a disk operation makes no progress for this long; 0: never.
  uint64_t stall_timeout_ms = 0;
  // Opens the store even if the WAL has lost synced writes (io/rocks/rocks_log_check.h).
  bool accept_log_loss = false;
  // Receives warnings and errors, such as RocksDB's own and reports of discarded WAL records, on
  // any thread. The messages contain no user data. May be null.
  std::function<void(std::string_view)> log;
  // Replaces RocksDB's default environment, for fault injection. Must outlive the store.
  rocksdb::Env* env = nullptr;
};

// Converts corruption to DataLoss and any other failure to Unavailable. The message names the
// family and RocksDB's file, and contains no user data.
absl::Status to_absl(const rocksdb::Status& status, Family family);

class RocksStore {
 public:
  // The process exit code after a disk failure (EX_IOERR).
  static constexpr int kExitCode = 74;

  // Receives the error message when a write or sync fails, the disk times out, or the store's files
  // are deleted. The process exits after it returns. Called on any thread.
  using FatalErrorHandler = std::function<void(std::string_view)>;

  // Opens or creates the store, replaying at most 64 MiB of WAL. Errors:
  // - FailedPrecondition: the directory is in use, is not a VorDB store of this format, or has
  //   fewer column families than requested.
  // - DataLoss: files of the store, including the WAL, are corrupt or missing.
  // - Unavailable: any other I/O failure.
  static absl::StatusOr<std::unique_ptr<RocksStore>> open(const RocksStoreOptions& options,
                                                          FatalErrorHandler on_fatal_error);
  // Writes and syncs pending commits, then closes the database. Every RocksDisk must be destroyed
  // first.
  ~RocksStore();
  RocksStore(const RocksStore&) = delete;
  RocksStore& operator=(const RocksStore&) = delete;

  // The number of data families, which is at least the number requested in open().
  uint16_t column_families() const;
  // Whether a compaction has found corruption in a data family.
  bool has_corruption();
  // Classifies the file system's free space (D27). The result is cached for 100 ms, or
  // until a sixteenth of min_free_mb has been committed. Thread-safe.
  FreeSpace free_space();
  // Counts committed bytes towards the next free space check.
  void record_committed_bytes(uint64_t bytes) {
    has_committed_.store(true, std::memory_order_relaxed);
    bytes_since_space_check_.fetch_add(bytes, std::memory_order_relaxed);
  }

  // Returns the statistics without waiting for disk I/O. Thread-safe.
  StoreStats stats() const;

  rocksdb::DB& db() { return *db_; }
  rocksdb::ColumnFamilyHandle* family(Family family) const;
  GroupCommit& group_commit() { return *group_commit_; }
  ReadPool& read_pool() { return *read_pool_; }
  SpaceReclaimer& reclaimer() { return *reclaimer_; }
  DiskWatchdog& watchdog() { return watchdog_; }

 private:
  RocksStore(RocksStoreOptions options, FatalErrorHandler on_fatal_error);
  absl::Status open_database();
  absl::Status check_versions() const;
  absl::Status check_database();
  absl::Status open_families(const std::vector<std::string>& names);
  absl::Status create_missing_families();
  absl::Status check_format(const std::string& format);
  absl::Status open_error(const rocksdb::Status& status) const;
  absl::Status in_use_error() const;

  RocksStoreOptions options_;
  FatalErrorHandler on_fatal_error_;  // calls the handler of open(), and then exits
  // False until the first commit, and again during shutdown. The listener for WAL I/O errors exits
  // the process only while this is true.
  std::atomic<bool> has_committed_{false};
  DiskWatchdog watchdog_;
  const std::shared_ptr<FileGuard> file_guard_;
  const std::shared_ptr<SpaceGuard> space_guard_;  // wraps file_guard_
  const std::unique_ptr<rocksdb::Env> env_;        // uses space_guard_ as its file system
  const std::shared_ptr<CompactionMonitor> monitor_;
  const std::shared_ptr<SyncMonitor> sync_monitor_;
  const std::shared_ptr<LogSizeMonitor> log_size_;
  std::unique_ptr<rocksdb::DB> db_;
  std::unique_ptr<RocksFamilySet> families_;
  std::atomic<uint64_t> space_checked_us_{0};
  std::atomic<uint64_t> bytes_since_space_check_{0};
  std::atomic<FreeSpace> free_space_{FreeSpace::kEnough};
  std::unique_ptr<SpaceReclaimer> reclaimer_;
  std::unique_ptr<ReadPool> read_pool_;
  std::unique_ptr<LogMarkWriter> log_mark_writer_;
  std::unique_ptr<GroupCommit> group_commit_;
};

}  // namespace vordb::io

// Group commit: a dedicated thread combines all batches that were queued during one RocksDB write
// into the next write.
//
// All shards (event loop threads) share this thread, because RocksDB serializes writes to its
// write-ahead log (WAL) anyway and a shared group needs only one fdatasync. A node's commits are
// therefore totally ordered. The commits of one enqueue() are never split across groups. A failed
// write or sync terminates the process.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "core/env/disk.h"
#include "io/rocks/disk_watchdog.h"

namespace rocksdb {
class DB;
class Status;
class WriteBatch;
}  // namespace rocksdb

namespace vordb::io {

class LogMarkWriter;
class RocksFamilySet;
class SpaceReclaimer;
class WalSyncer;

// Delivers completion events to one shard. Operations in flight keep it alive, and the shard's
// RocksDisk closes it on destruction.
class DiskChannel {
 public:
  // Called on the store's threads with at least one event, never concurrently.
  using DeliverCallback = std::function<void(std::vector<DiskEvent>)>;

  explicit DiskChannel(DeliverCallback deliver);
  void deliver(std::vector<DiskEvent> events);
  // No events are delivered after this returns.
  void close();

 private:
  std::mutex mutex_;
  DeliverCallback deliver_;
};

class GroupCommit {
 public:
  struct Options {
    bool buffered = false;  // sync every sync_interval_ms instead of after each group
    uint64_t sync_interval_ms = 1000;
  };
  // One atomic batch. Its completion is reported through `channel`, identified by `actor` and `op`.
  struct Commit {
    std::shared_ptr<DiskChannel> channel;
    ActorId actor;
    OpId op;
    Batch batch;
    // Keeps the watchdog waiting until this commit completes. Set only on the last commit of each
    // enqueue() call.
    DiskWatchdog::Operation watchdog_op = nullptr;
  };
  using FatalErrorHandler = std::function<void(std::string_view)>;

  // `db`, `families`, `reclaimer` and `mark_writer` must outlive this object. `on_fatal_error`
  // receives the error message, and must end the process.
  GroupCommit(rocksdb::DB& db, RocksFamilySet& families, SpaceReclaimer& reclaimer, Options options,
              LogMarkWriter& mark_writer, FatalErrorHandler on_fatal_error);
  // Writes and syncs the queued commits, then joins the thread.
  ~GroupCommit();

  // Queues `commits` in order, and leaves the vector empty. Thread-safe.
  void enqueue(std::vector<Commit>& commits);

  // Writes and syncs `batch` on the calling thread, bypassing the queue. For use during startup
  // only. Returns Unavailable on failure, in which case the batch may or may not be durable.
  absl::Status write_now(const Batch& batch);

  // Returns the sequence number of the last write that is known to be synced. Thread-safe.
  uint64_t position() const { return position_.load(std::memory_order_relaxed); }

 private:
  void run();
  bool wait_for_group();
  void write(const std::vector<Commit>& group);
  void sync();
  void update_mark();
  void exit_on_error(const rocksdb::Status& status, std::string_view action);

  rocksdb::DB& db_;
  RocksFamilySet& families_;
  SpaceReclaimer& reclaimer_;
  const Options options_;
  LogMarkWriter& mark_writer_;
  const FatalErrorHandler on_fatal_error_;

  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<Commit> queue_;  // guarded by mutex_
  bool stop_ = false;          // guarded by mutex_

  std::atomic<uint64_t> position_;

  // update_mark() records how far the WAL is synced (io/rocks/rocks_log_mark.h). This mutex keeps
  // it from counting the bytes of a write_now() that is in progress or has failed.
  std::mutex write_now_mutex_;
  bool write_now_failed_ = false;  // guarded by write_now_mutex_

  // Used only by the commit thread.
  std::vector<Commit> group_;
  std::unique_ptr<rocksdb::WriteBatch> write_batch_;
  std::unique_ptr<WalSyncer> syncer_;  // null unless `buffered`
  bool has_writes_since_mark_ = false;
  uint64_t last_mark_us_ = 0;
  std::thread thread_;
};

}  // namespace vordb::io

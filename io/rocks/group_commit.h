// Group commit: one thread of the store, which puts all that was committed while one write was in
// flight into the next RocksDB write. One for all shards rather than one each: RocksDB lets one
// write at a time into its log anyway, and a group of all shards shares one fdatasync. So a node's
// groups have one order, the log's.
//
// A batch is never split over groups. A write or sync that fails ends the process.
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

class LogMarker;
class RocksFamilies;
class SpaceReclaimer;
class WalSyncer;

// Where a shard's completions go. Kept alive by the operations that are under way; closed when the
// shard's disk goes.
class DiskChannel {
 public:
  // Called on the store's threads, never by two at once, with at least one event.
  using Deliver = std::function<void(std::vector<DiskEvent>)>;

  explicit DiskChannel(Deliver deliver);
  void deliver(std::vector<DiskEvent> events);
  // After it returns nothing is delivered any more.
  void close();

 private:
  std::mutex mutex_;
  Deliver deliver_;
};

class GroupCommit {
 public:
  struct Options {
    bool buffered = false;
    uint64_t sync_interval_ms = 1000;
  };
  struct Commit {
    std::shared_ptr<DiskChannel> channel;
    ActorId actor;
    OpId op;
    Batch batch;
    DiskWatchdog::Operation watched = nullptr;  // set in the last commit of a turn
  };
  using Fatal = std::function<void(std::string_view)>;

  // `db`, the families, `reclaimer` and `marker` outlive it. See RocksStore::Fatal.
  GroupCommit(rocksdb::DB& db, RocksFamilies& families, SpaceReclaimer& reclaimer, Options options,
              LogMarker& marker, Fatal fatal);
  // Writes what is queued, syncs, ends the thread.
  ~GroupCommit();

  // Takes the commits of one turn, in order, and leaves `turn` empty. Any thread.
  void enqueue(std::vector<Commit>& turn);

  // Writes and syncs on the caller's thread, beside the groups: before they matter. Not ok: the
  // batch is there or not.
  absl::Status write_now(const Batch& batch);

  // Disk::position(): RocksDB's number of the last write that is known to be synced. Any thread.
  uint64_t position() const { return position_.load(std::memory_order_relaxed); }

 private:
  void run();
  bool wait();
  void write(const std::vector<Commit>& group);
  void sync();
  void mark();
  void check(const rocksdb::Status& status, std::string_view what);

  rocksdb::DB& db_;
  RocksFamilies& families_;
  SpaceReclaimer& reclaimer_;
  const Options options_;
  LogMarker& marker_;
  const Fatal fatal_;

  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<Commit> queue_;  // under mutex_
  bool stop_ = false;          // under mutex_

  std::atomic<uint64_t> position_;

  // Keeps mark() from including the bytes of a write_now() that is in progress or has failed.
  std::mutex write_now_mutex_;
  bool write_now_failed_ = false;  // under write_now_mutex_

  // Of the thread.
  std::vector<Commit> group_;
  std::unique_ptr<rocksdb::WriteBatch> write_;
  std::unique_ptr<WalSyncer> syncer_;  // null unless `buffered`
  bool unmarked_ = false;              // there were writes since the last mark
  uint64_t marked_us_ = 0;
  std::thread thread_;
};

}  // namespace vordb::io

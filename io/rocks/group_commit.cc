#include "io/rocks/group_commit.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>
#include <utility>

#include "core/base/assert.h"
#include "io/net/steady_time.h"
#include "io/rocks/rocks_family_set.h"
#include "io/rocks/rocks_log_mark.h"
#include "io/rocks/space_reclaimer.h"
#include "io/rocks/wal_syncer.h"
#include "rocksdb/db.h"
#include "rocksdb/perf_level.h"
#include "rocksdb/write_batch.h"

namespace vordb::io {

namespace {

// Groups above this size are rare, so their buffer is released after the write.
constexpr size_t kKeptBufferBytes = 4 << 20;

// The minimum interval between updates of the log mark. Each update takes two syncs, which compete
// with commits for the device.
constexpr uint64_t kMarkIntervalUs = 1'000'000;

// The families that need more work once a write has completed.
struct RangeDeletions {
  std::vector<Family> whole;  // to be recreated
  std::vector<Family> partial;
};

void append(const Batch& batch, const RocksFamilySet& families, rocksdb::WriteBatch& to,
            RangeDeletions& erased) {
  const auto slice = [](std::string_view bytes) {
    return rocksdb::Slice(bytes.data(), bytes.size());
  };
  batch.for_each([&](const Batch::Write& write) {
    rocksdb::ColumnFamilyHandle* family = families.at(write.family);
    rocksdb::Status status;
    switch (write.kind) {
      case Batch::Kind::kPut:
        status = to.Put(family, slice(write.key), slice(write.value));
        break;
      case Batch::Kind::kDelete:
        status = to.Delete(family, slice(write.key));
        break;
      case Batch::Kind::kDeleteRange:
        // RocksDB accepts an inverted range but does not handle it correctly.
        if (write.key >= write.value) break;
        (write.erases_family() ? erased.whole : erased.partial).push_back(write.family);
        status = to.DeleteRange(family, slice(write.key), slice(write.value));
        break;
    }
    VORDB_ASSERT(status.ok(), "a write could not be added to the RocksDB batch");
  });
}

}  // namespace

DiskChannel::DiskChannel(DeliverCallback deliver) : deliver_(std::move(deliver)) {}

void DiskChannel::deliver(std::vector<DiskEvent> events) {
  const std::lock_guard lock(mutex_);
  if (deliver_) deliver_(std::move(events));
}

void DiskChannel::close() {
  const std::lock_guard lock(mutex_);
  deliver_ = nullptr;
}

GroupCommit::GroupCommit(rocksdb::DB& db, RocksFamilySet& families, SpaceReclaimer& reclaimer,
                         Options options, LogMarkWriter& mark_writer,
                         FatalErrorHandler on_fatal_error)
    : db_(db),
      families_(families),
      reclaimer_(reclaimer),
      options_(options),
      mark_writer_(mark_writer),
      on_fatal_error_(std::move(on_fatal_error)),
      position_(db.GetLatestSequenceNumber()),  // opening syncs all recovered writes
      write_batch_(std::make_unique<rocksdb::WriteBatch>()),
      thread_([this] { run(); }) {
  pthread_setname_np(thread_.native_handle(), "commit");
}

GroupCommit::~GroupCommit() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void GroupCommit::enqueue(std::vector<Commit>& commits) {
  {
    const std::lock_guard lock(mutex_);
    if (queue_.empty()) {
      queue_.swap(commits);
    } else {
      std::move(commits.begin(), commits.end(), std::back_inserter(queue_));
    }
  }
  commits.clear();
  wake_.notify_one();
}

absl::Status GroupCommit::write_now(const Batch& batch) {
  rocksdb::WriteBatch write;
  RangeDeletions erased;
  append(batch, families_, write, erased);
  VORDB_ASSERT(erased.whole.empty(), "a column family must not be erased during startup");
  rocksdb::WriteOptions options;
  options.sync = true;
  const std::lock_guard lock(write_now_mutex_);
  const rocksdb::Status status = db_.Write(options, &write);
  if (!status.ok()) write_now_failed_ = true;
  for (const Family family : erased.partial) reclaimer_.record_range_deletion(family);
  return status.ok() ? absl::OkStatus() : absl::UnavailableError(status.ToString());
}

void GroupCommit::run() {
  // RocksDB's perf counters for key comparisons would cost 10% of the throughput.
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  if (options_.buffered)
    syncer_ = std::make_unique<WalSyncer>(options_.sync_interval_ms,
                                          std::bind_front(&GroupCommit::sync, this), mark_writer_);
  while (wait_for_group()) {
    if (!group_.empty()) write(group_);
    group_.clear();
    if (has_writes_since_mark_ && steady_us() - last_mark_us_ >= kMarkIntervalUs) update_mark();
  }
  update_mark();
  syncer_.reset();
}

// Waits for commits and moves them to group_, which stays empty if the log mark becomes due first.
// Returns false once the thread should exit.
bool GroupCommit::wait_for_group() {
  const auto ready = [this] { return stop_ || !queue_.empty(); };
  std::unique_lock lock(mutex_);
  if (has_writes_since_mark_) {
    wake_.wait_for(lock, std::chrono::microseconds(kMarkIntervalUs), ready);
  } else {
    wake_.wait(lock, ready);
  }
  group_.swap(queue_);
  return !group_.empty() || !stop_;
}

void GroupCommit::write(const std::vector<Commit>& group) {
  write_batch_->Clear();
  RangeDeletions erased;
  for (const Commit& commit : group) append(commit.batch, families_, *write_batch_, erased);
  rocksdb::WriteOptions options;
  options.sync = !options_.buffered;
  if (syncer_) syncer_->wait_for_overdue_sync();
  exit_on_error(db_.Write(options, write_batch_.get()), "write");
  if (syncer_) {
    syncer_->schedule_sync();
  } else {
    position_.store(db_.GetLatestSequenceNumber(), std::memory_order_relaxed);
  }
  has_writes_since_mark_ = true;
  // recreate() starts with a synced write, so this group is durable before a family is dropped.
  if (!erased.whole.empty())
    exit_on_error(families_.recreate(erased.whole), "recreate a column family");
  for (const Family family : erased.partial) reclaimer_.record_range_deletion(family);
  if (write_batch_->GetDataSize() > kKeptBufferBytes)
    write_batch_ = std::make_unique<rocksdb::WriteBatch>();

  // Deliver once per shard. A node has few shards, so a linear search is enough.
  std::vector<std::pair<DiskChannel*, std::vector<DiskEvent>>> events;
  for (const Commit& commit : group) {
    const auto same_channel = [&](const auto& entry) {
      return entry.first == commit.channel.get();
    };
    auto at = std::find_if(events.begin(), events.end(), same_channel);
    if (at == events.end()) {
      at = events.emplace(events.end(), commit.channel.get(), std::vector<DiskEvent>());
      at->second.reserve(group.size());
    }
    at->second.push_back({DiskEvent::Kind::kCommitted, commit.actor, commit.op, {}});
  }
  for (auto& entry : events) entry.first->deliver(std::move(entry.second));
}

// Runs on the syncer's thread. Writes that arrive during the sync are not covered by it.
void GroupCommit::sync() {
  const uint64_t covered = db_.GetLatestSequenceNumber();
  exit_on_error(db_.SyncWAL(), "sync");
  position_.store(covered, std::memory_order_relaxed);
}

void GroupCommit::update_mark() {
  const std::lock_guard lock(write_now_mutex_);
  if (const std::optional<LogMark> end = mark_writer_.current_end(); end && !write_now_failed_) {
    if (syncer_) {
      syncer_->publish_after_sync(*end);
    } else {
      mark_writer_.publish(*end);
    }
  }
  has_writes_since_mark_ = false;
  last_mark_us_ = steady_us();
}

// After a failed write or sync, the contents of the device are unknown. A retry could falsely
// succeed, because the kernel marks the pages that it failed to write as clean. Exit and leave the
// rest to crash recovery.
void GroupCommit::exit_on_error(const rocksdb::Status& status, std::string_view action) {
  if (status.ok()) return;
  on_fatal_error_("the disk failed to " + std::string(action) + ": " + status.ToString());
}

}  // namespace vordb::io

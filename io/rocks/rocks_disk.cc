#include "io/rocks/rocks_disk.h"

#include <string_view>
#include <utility>

#include "core/base/assert.h"
#include "io/rocks/read_failures.h"
#include "io/rocks/read_pool.h"
#include "io/rocks/rocks_options.h"
#include "io/rocks/space_reclaimer.h"
#include "io/rocks/untracked_call.h"
#include "rocksdb/db.h"
#include "rocksdb/perf_context.h"
#include "rocksdb/perf_level.h"
#include "rocksdb/snapshot.h"

namespace vordb::io {

namespace {

rocksdb::Slice slice(std::string_view bytes) { return rocksdb::Slice(bytes.data(), bytes.size()); }

// A large value is returned as an event even if it is in memory. The requests for its key that
// arrive meanwhile then share the read, instead of each copying the value on the shard's thread.
bool is_large(const ReadResult& result) {
  return !result.records.empty() && result.records[0].value.size() >= 256 << 10;
}

rocksdb::Status read_point(rocksdb::DB& db, const rocksdb::ReadOptions& options,
                           rocksdb::ColumnFamilyHandle* family, const ReadRequest& request,
                           ReadResult& result) {
  rocksdb::PinnableSlice value;
  rocksdb::Status status =
      call_untracked([&] { return db.Get(options, family, slice(request.begin), &value); });
  if (status.IsNotFound()) return rocksdb::Status::OK();
  // Older versions report a table that is not open as an empty value (upstream pull request 12443).
  if (rocksdb_older_than(9, 1) && options.read_tier == rocksdb::kBlockCacheTier && status.ok() &&
      value.empty())
    return rocksdb::Status::Incomplete();
  if (status.ok()) result.records.push_back({request.begin, value.ToString()});
  return status;
}

// SeekForPrev() observes the upper bound, so it does not return `end` itself.
void seek_first(rocksdb::Iterator& it, const ReadRequest& request) {
  request.is_reverse ? it.SeekForPrev(slice(request.end)) : it.Seek(slice(request.begin));
}

void step(rocksdb::Iterator& it, const ReadRequest& request) {
  request.is_reverse ? it.Prev() : it.Next();
}

// Returns the error that an iterator dropped; never OK. Only the code that applies range deletions
// drops errors, so a scan that ignores them reports a persistent one.
rocksdb::Status find_dropped_error(rocksdb::DB& db, rocksdb::ReadOptions options,
                                   rocksdb::ColumnFamilyHandle* family,
                                   const ReadRequest& request) {
  options.ignore_range_deletions = true;
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> it(
      call_untracked([&] { return db.NewIterator(options, family); }));
  for (seek_first(*it, request); it->Valid();) step(*it, request);
  if (!it->status().ok()) return it->status();
  return rocksdb::Status::IOError("a table block could not be read during a scan");
}

rocksdb::Status read_range(rocksdb::DB& db, const rocksdb::ReadOptions& base,
                           rocksdb::ColumnFamilyHandle* family, const ReadRequest& request,
                           ReadResult& result) {
  if (request.begin >= request.end) return rocksdb::Status::OK();
  rocksdb::ReadOptions options = base;
  const rocksdb::Slice begin = slice(request.begin), end = slice(request.end);
  options.iterate_upper_bound = &end;
  if (request.is_reverse) options.iterate_lower_bound = &begin;
  const ReadFailureDetector detector;
  const std::unique_ptr<rocksdb::Iterator> it(
      call_untracked([&] { return db.NewIterator(options, family); }));
  uint64_t bytes = 0;
  for (seek_first(*it, request); it->Valid(); step(*it, request)) {
    if (result.records.size() >= request.limit_records || bytes >= request.limit_bytes) {
      result.more = true;
      break;
    }
    result.records.push_back({it->key().ToString(), it->value().ToString()});
    bytes += it->key().size() + it->value().size();
  }
  if (it->status().ok() && detector.has_failed())
    return find_dropped_error(db, options, family, request);
  return it->status();
}

// Returns nullopt if the read needs device I/O and `tier` forbids it.
std::optional<ReadResult> read_store(RocksStore& store, const ReadRequest& request,
                                     const rocksdb::Snapshot* snapshot, rocksdb::ReadTier tier) {
  rocksdb::ReadOptions options;
  options.read_tier = tier;
  options.snapshot = snapshot;
  rocksdb::ColumnFamilyHandle* family = store.family(request.family);
  ReadResult result;
  // The perf counters slow down every key comparison, and only scans need one of them.
  rocksdb::SetPerfLevel(request.is_point() ? rocksdb::PerfLevel::kDisable
                                           : rocksdb::PerfLevel::kEnableCount);
  const auto read = request.is_point() ? read_point : read_range;
  const rocksdb::Status status = read(store.db(), options, family, request, result);
  if (status.IsIncomplete()) return std::nullopt;
  if (!status.ok()) result = ReadResult{to_absl(status, request.family), {}, false};
  return result;
}

ReadResult read_device(RocksStore& store, const ReadRequest& request,
                       const rocksdb::Snapshot* snapshot) {
  uint64_t& skipped = rocksdb::get_perf_context()->internal_delete_skipped_count;
  skipped = 0;
  std::optional<ReadResult> result =
      read_store(store, request, snapshot, rocksdb::ReadTier::kReadAllTier);
  store.reclaimer().record_skipped_tombstones(request.family, skipped);
  VORDB_ASSERT(result.has_value(), "a blocking read returned an incomplete result");
  return std::move(*result);
}

}  // namespace

RocksDisk::RocksDisk(RocksStore& store, DiskChannel::DeliverCallback deliver)
    : store_(store), channel_(std::make_shared<DiskChannel>(std::move(deliver))) {}

RocksDisk::~RocksDisk() {
  end_turn();
  channel_->close();
}

void RocksDisk::commit(ActorId actor, OpId op, Batch batch) {
  store_.record_committed_bytes(batch.rep().size());
  pending_commits_.push_back({channel_, actor, op, std::move(batch)});
}

void RocksDisk::end_turn() {
  if (pending_commits_.empty()) return;
  uint64_t bytes = 0;
  for (const GroupCommit::Commit& commit : pending_commits_) bytes += commit.batch.bytes();
  pending_commits_.back().watchdog_op = store_.watchdog().track(DiskWatchdog::Kind::kCommit, bytes);
  store_.group_commit().enqueue(pending_commits_);
}

std::optional<ReadResult> RocksDisk::read(ActorId actor, OpId op, const ReadRequest& request) {
  std::shared_ptr<const rocksdb::Snapshot> view = snapshot(request.snapshot);
  // Point reads only: a cache-only iterator can drop its Incomplete status like any other error
  // (read_failures.h).
  // Writes of the key wait for a read without a snapshot, so that one always tries the cache.
  if (request.is_point() && (!view || cache_predictor_.should_try())) {
    std::optional<ReadResult> result =
        read_store(store_, request, view.get(), rocksdb::ReadTier::kBlockCacheTier);
    if (view) cache_predictor_.record(/*is_hit=*/result.has_value());
    if (result && !view && is_large(*result)) {
      std::vector<DiskEvent> events;
      events.push_back({DiskEvent::Kind::kRead, actor, op, *std::move(result)});
      channel_->deliver(std::move(events));
      return std::nullopt;
    }
    if (result) return result;
  }
  // The time that a background read spends in the queue does not indicate a slow device.
  std::optional<DiskWatchdog::Operation> watchdog_op;
  if (!request.is_background) watchdog_op = store_.watchdog().track(DiskWatchdog::Kind::kRead);
  ReadPool::Read run = [&store = store_, channel = channel_, actor, op, request,
                        view = std::move(view), watchdog_op = std::move(watchdog_op)]() mutable {
    if (!watchdog_op) watchdog_op = store.watchdog().track(DiskWatchdog::Kind::kRead);
    std::vector<DiskEvent> events;
    events.push_back({DiskEvent::Kind::kRead, actor, op, read_device(store, request, view.get())});
    channel->deliver(std::move(events));
  };
  store_.read_pool().post(std::move(run), request.is_background, request.is_high_priority);
  return std::nullopt;
}

ReadResult RocksDisk::read_at_start(const ReadRequest& request) {
  const DiskWatchdog::Operation watchdog_op = store_.watchdog().track(DiskWatchdog::Kind::kRead);
  return read_device(store_, request, snapshot(request.snapshot).get());
}

absl::Status RocksDisk::commit_at_start(const Batch& batch) {
  const DiskWatchdog::Operation watchdog_op = store_.watchdog().track(DiskWatchdog::Kind::kCommit);
  return store_.group_commit().write_now(batch);
}

SnapshotId RocksDisk::open_snapshot() {
  rocksdb::DB& db = store_.db();
  snapshots_.emplace(++last_snapshot_,
                     std::shared_ptr<const rocksdb::Snapshot>(
                         db.GetSnapshot(), [&db](const rocksdb::Snapshot* snapshot) {
                           db.ReleaseSnapshot(snapshot);
                         }));
  return last_snapshot_;
}

void RocksDisk::close_snapshot(SnapshotId snapshot) {
  const size_t closed = snapshots_.erase(snapshot);
  VORDB_ASSERT(closed == 1, "closing a snapshot that is not open");
}

FreeSpace RocksDisk::free_space() { return store_.free_space(); }

DiskBacklog RocksDisk::backlog() { return store_.watchdog().backlog(); }

bool RocksDisk::has_corruption() { return store_.has_corruption(); }

uint64_t RocksDisk::position() { return store_.group_commit().position(); }

// Returns null for ID 0, which reads the current state.
std::shared_ptr<const rocksdb::Snapshot> RocksDisk::snapshot(SnapshotId id) const {
  if (id == 0) return nullptr;
  const auto at = snapshots_.find(id);
  VORDB_ASSERT(at != snapshots_.end(), "a read refers to a snapshot that is not open");
  return at->second;
}

}  // namespace vordb::io

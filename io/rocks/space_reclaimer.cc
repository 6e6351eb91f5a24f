#include "io/rocks/space_reclaimer.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "io/net/steady_time.h"
#include "io/rocks/family_usage.h"
#include "io/rocks/rocks_family_set.h"
#include "io/rocks/space_guard.h"
#include "rocksdb/convenience.h"
#include "rocksdb/db.h"

namespace vordb::io {
namespace {

// A family that is written continuously is examined once in this many intervals.
constexpr uint64_t kBusyIntervals = 10;
// Work that frees nothing is followed by a pause of this many times its duration.
constexpr uint64_t kPauseFactor = 100;
constexpr uint64_t kMinGarbageBytes = 256 << 10;
constexpr uint64_t kBlobPassBytes = 256 << 20;

// Whether `garbage` is at least `percent` of `total`. With little free space, 2% is enough.
bool is_worthwhile(double garbage, uint64_t total, int percent, bool low_space) {
  return garbage >= kMinGarbageBytes && garbage * 100 >= double(total) * (low_space ? 2 : percent);
}

// Assumes that each tombstone hides one record of average size.
double hidden_bytes(const FamilyUsage& usage) {
  if (usage.records == 0) return 0;
  return 2 * double(usage.table_bytes) * double(usage.tombstones) / double(usage.records);
}

// Only a compaction reveals whether tombstones hide blobs. It rewrites the tables alone, so it is
// worth trying where these are the smaller part.
bool may_hide_blobs(const FamilyUsage& usage, bool low_space) {
  return usage.tombstones > 0 &&
         is_worthwhile(double(usage.live_blob_bytes), usage.total_bytes(), 50, low_space);
}

// The fraction of the blob files, oldest first, whose live blobs fit into one pass.
double blob_age_cutoff(const FamilyUsage& usage, uint64_t free_bytes) {
  const uint64_t budget = std::min(free_bytes / 2, std::max(kBlobPassBytes, 4 * usage.table_bytes));
  const std::vector<uint64_t>& files = usage.live_bytes_by_blob_file;
  size_t count = 1;
  for (uint64_t bytes = files[0]; count < files.size(); ++count) {
    if ((bytes += files[count]) > budget) break;
  }
  // RocksDB rounds down.
  return std::min(1.0, (double(count) + 0.5) / double(files.size()));
}

// Compacts a whole family. RocksDB does so level by level, and copies the tombstones each time. If
// that lacks space, all tables are merged in one step, whose output is only the live data.
rocksdb::Status compact_family(rocksdb::DB& db, const rocksdb::CompactRangeOptions& options,
                               rocksdb::ColumnFamilyHandle* family) {
  rocksdb::Status status = db.CompactRange(options, family, nullptr, nullptr);
  if (!status.IsCompactionTooLarge()) return status;
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(family, &metadata);
  std::vector<std::string> tables;
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) tables.push_back(table.name);
  }
  rocksdb::CompactionOptions one_step;
  one_step.compression = rocksdb::kDisableCompressionOption;  // selects that of the family
  one_step.output_file_size_limit = db.GetOptions(family).target_file_size_base;
  const bool is_merged =
      db.CompactFiles(one_step, family, tables, metadata.levels.back().level).ok();
  // The second attempt applies the options, such as the collection of blobs.
  return is_merged ? db.CompactRange(options, family, nullptr, nullptr) : status;
}

}  // namespace

SpaceReclaimer::SpaceReclaimer(rocksdb::DB& db, RocksFamilySet& families, const SpaceGuard& guard,
                               Options options)
    : db_(db),
      families_(families),
      guard_(guard),
      options_(std::move(options)),
      states_(families.size()) {
  if (options_.interval_ms == 0) return;
  thread_ = std::thread([this] { run(); });
  pthread_setname_np(thread_.native_handle(), "reclaim");
}

SpaceReclaimer::~SpaceReclaimer() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  // Before RocksDB 9.2, cancelling only the manual compaction can wait for an automatic one.
  rocksdb::CancelAllBackgroundWork(&db_, false);
  if (thread_.joinable()) thread_.join();
}

void SpaceReclaimer::record_range_deletion(Family family) {
  states_[family].has_range_deletion = true;
}

void SpaceReclaimer::record_skipped_tombstones(Family family, uint64_t count) {
  if (count == 0) return;
  FamilyState& state = states_[family];
  const uint64_t before = state.skipped_tombstones.fetch_add(count), limit = state.skip_limit;
  // A missed notification delays the compaction by one interval.
  if (before < limit && before + count >= limit) wake_.notify_one();
}

void SpaceReclaimer::run() {
  std::unique_lock lock(mutex_);
  while (!stop_) {
    if (!full_compaction_.is_running)
      wake_.wait_for(lock, std::chrono::milliseconds(options_.interval_ms));
    lock.unlock();
    run_round();
    lock.lock();
  }
}

void SpaceReclaimer::request_full_compaction() {
  const std::lock_guard lock(mutex_);
  if (!full_compaction_.is_running)
    full_compaction_ = {.is_running = true, .families = uint32_t(states_.size() - 1)};
  wake_.notify_one();
}

CompactionStatus SpaceReclaimer::full_compaction() {
  const std::lock_guard lock(mutex_);
  return full_compaction_;
}

// One family at a time bounds the CPU time and the temporary space.
void SpaceReclaimer::run_full_compaction() {
  CompactionStatus progress = full_compaction();
  while (progress.is_running) {
    rocksdb::ColumnFamilyHandle* const handle =
        families_.at(Family(progress.compacted_families + 1));
    const auto measure = [&] {
      return measure_family(db_, handle).value_or(FamilyUsage{}).total_bytes();
    };
    rocksdb::CompactRangeOptions options;
    options.exclusive_manual_compaction = false;
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
    options.blob_garbage_collection_age_cutoff = 1;
    const uint64_t before = measure();
    const rocksdb::Status status = families_.has_corruption()
                                       ? rocksdb::Status::Corruption("the store has corrupt files")
                                       : compact_family(db_, options, handle);
    if (status.ok()) {
      ++progress.compacted_families;
      progress.bytes_before += before;
      progress.bytes_after += measure();
    } else {
      progress.error = status.ToString();
    }
    progress.is_running = status.ok() && !stop_ && progress.compacted_families < progress.families;
    // The write-ahead logs hold the deleted data too, until every family in them is flushed.
    if (status.ok() && !progress.is_running)
      db_.Flush({}, {families_.default_family(), families_.at(kMetaFamily)}).PermitUncheckedError();
    const std::lock_guard lock(mutex_);
    full_compaction_ = progress;
  }
}

void SpaceReclaimer::run_round() {
  run_full_compaction();
  const uint64_t interval_us = options_.interval_ms * 1000;
  bool reclaimed = false;
  for (size_t index = kMetaFamily + 1; index < states_.size(); ++index) {
    const auto family = Family(index);
    // After corruption, compactions would fail until the node has erased its data.
    if (stop_ || families_.has_corruption()) return;
    FamilyState& state = states_[family];
    const uint64_t start_us = steady_us();
    const bool paused = interval_us > 0 && start_us < state.paused_until_us;
    if (!poll_due(family, start_us) || (paused && !state.has_range_deletion)) continue;
    const bool has_recent_writes = start_us < state.last_change_us + interval_us;
    const Outcome outcome = reclaim(family, paused, has_recent_writes);
    const uint64_t end_us = steady_us();
    reclaimed |= outcome == Outcome::kReclaimed;
    state.next_check_us = end_us;
    if (outcome == Outcome::kNoGarbage && !paused)
      state.next_check_us = has_recent_writes ? end_us + kBusyIntervals * interval_us : UINT64_MAX;
    if (outcome != Outcome::kReclaimed) {
      state.paused_until_us =
          std::max(state.paused_until_us, end_us + kPauseFactor * (end_us - start_us));
    }
  }
  if (!reclaimed) return;
  // The write-ahead logs hold the deleted data too, until every family in them is flushed.
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;
  db_.Flush(flush, {families_.default_family(), families_.at(kMetaFamily)}).PermitUncheckedError();
}

// A changed family is due once it has been idle for an interval, or at its deadline.
bool SpaceReclaimer::poll_due(Family family, uint64_t now_us) {
  using Properties = rocksdb::DB::Properties;
  FamilyState& state = states_[family];
  const uint64_t interval_us = options_.interval_ms * 1000;
  uint64_t files = 0, writes = 0;
  db_.GetIntProperty(families_.at(family), Properties::kCurrentSuperVersionNumber, &files);
  db_.GetIntProperty(families_.at(family), Properties::kNumEntriesActiveMemTable, &writes);
  const uint64_t version = (files << 32) + writes;
  const bool changed = std::exchange(state.version, version) != version;
  if (changed) state.last_change_us = now_us;
  // Garbage that was not worth a compaction may be worth it when space has become low.
  if (changed || state.has_range_deletion || guard_.free_bytes() < options_.reserve_bytes())
    state.next_check_us = std::min(state.next_check_us, now_us + kBusyIntervals * interval_us);
  if (state.skipped_tombstones >= state.skip_limit) return true;
  return state.next_check_us != UINT64_MAX &&
         now_us >= std::min(state.next_check_us, state.last_change_us + interval_us);
}

SpaceReclaimer::Outcome SpaceReclaimer::reclaim(Family family, bool ranges_only,
                                                bool has_recent_writes) {
  FamilyState& state = states_[family];
  rocksdb::ColumnFamilyHandle* const handle = families_.at(family);
  const uint64_t free_bytes = guard_.free_bytes();
  const bool low_space = free_bytes < options_.reserve_bytes();
  // Waiting for a stall to pass could take indefinitely while compactions lack space.
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = low_space;
  if (state.has_range_deletion.exchange(false) && !db_.Flush(flush, handle).ok())
    return Outcome::kNoGain;
  std::optional<FamilyUsage> usage = measure_family(db_, handle);
  if (!usage) return Outcome::kNoGain;
  // Further writes will flush the memtable anyway, and with it the tombstones of short-lived rows.
  if (has_recent_writes && !low_space) usage->tombstones -= usage->unflushed_tombstones;
  // Skipping this many tombstones costs about as much CPU time as compacting the family.
  state.skip_limit = std::max({kMinSkipLimit, 8 * usage->records, usage->table_bytes / 16});

  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = low_space;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  const bool compact_ranges =
      is_worthwhile(double(usage->deleted_range_bytes), usage->span_bytes, 5, low_space);
  if (ranges_only && !compact_ranges) return Outcome::kNoGarbage;
  rocksdb::Status status;
  if (compact_ranges) {
    const rocksdb::Slice begin(usage->span_begin), end(usage->span_end);
    status = db_.CompactRange(options, handle, &begin, &end);
  } else if (is_worthwhile(double(usage->dead_blob_bytes), usage->total_bytes(), 33, low_space)) {
    options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
    options.blob_garbage_collection_age_cutoff = blob_age_cutoff(*usage, free_bytes);
    // A pass that only moves live blobs is progress too: the next one reaches newer files.
    status = compact_family(db_, options, handle);
    return status.ok() ? Outcome::kReclaimed : Outcome::kNoGain;
  } else if (is_worthwhile(hidden_bytes(*usage), usage->table_bytes, 50, low_space) ||
             may_hide_blobs(*usage, low_space) || state.skipped_tombstones >= state.skip_limit) {
    status = compact_family(db_, options, handle);
    state.skipped_tombstones = 0;
  } else {
    return Outcome::kNoGarbage;
  }
  const std::optional<FamilyUsage> after = status.ok() ? measure_family(db_, handle) : std::nullopt;
  if (!after) return Outcome::kNoGain;
  // An open snapshot keeps deleted records alive, and the estimates can be wrong.
  const uint64_t live_before = usage->table_bytes + usage->live_blob_bytes;
  const uint64_t live_after = after->table_bytes + after->live_blob_bytes;
  const double freed = double(live_before) - double(live_after);
  const bool ranges_gone = after->deleted_range_bytes < usage->deleted_range_bytes / 2;
  return ranges_gone || is_worthwhile(freed, after->table_bytes, 25, low_space)
             ? Outcome::kReclaimed
             : Outcome::kNoGain;
}

}  // namespace vordb::io

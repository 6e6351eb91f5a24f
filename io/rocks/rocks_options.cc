#include "io/rocks/rocks_options.h"

#include <algorithm>
#include <cstdarg>
#include <cstdio>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "io/rocks/family_usage.h"
#include "io/rocks/log_size_monitor.h"
#include "io/rocks/read_failures.h"
#include "rocksdb/cache.h"
#include "rocksdb/db.h"
#include "rocksdb/env.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/options.h"
#include "rocksdb/table.h"
#include "rocksdb/write_buffer_manager.h"

namespace vordb::io {

namespace {

static_assert(
    rocksdb_older_than(8, 1) || !rocksdb_older_than(8, 7),
    "compactions in RocksDB 8.1 to 8.6 can lose data after a read error; use 8.7 or later");

constexpr uint64_t kMiB = 1 << 20;

class ForwardingLogger : public rocksdb::Logger {
 public:
  explicit ForwardingLogger(std::function<void(std::string_view)> log)
      : Logger(rocksdb::InfoLogLevel::WARN_LEVEL), log_(std::move(log)) {}

  using rocksdb::Logger::Logv;
  void Logv(const char* format, va_list arguments) override {
    if (!log_) return;
    char text[1024];
    const int size = std::vsnprintf(text, sizeof text, format, arguments);
    if (size > 0) log_(std::string_view(text, std::min<size_t>(size_t(size), sizeof text - 1)));
  }

 private:
  const std::function<void(std::string_view)> log_;
};

// Each thread can hold files open beyond max_open_files, so few descriptors mean few threads.
uint64_t thread_count(uint64_t wanted, uint64_t affordable, uint64_t min, uint64_t max) {
  return std::clamp(std::min(wanted, affordable), min, max);
}

}  // namespace

// These threads mostly wait for the device.
std::unique_ptr<rocksdb::DB> take_database(OpenedDatabase& opened) {
  return std::unique_ptr<rocksdb::DB>(std::exchange(opened, nullptr));
}

size_t read_thread_count(const RocksStoreOptions& options) {
  return thread_count(2 * options.cpus, options.max_open_files / 16, 2, 32);
}

rocksdb::DBOptions database_options(const RocksStoreOptions& options) {
  rocksdb::DBOptions db;
  if (options.env) db.env = options.env;
  db.create_if_missing = true;
  db.paranoid_checks = true;
  if (rocksdb_older_than(8, 7)) db.statistics = new_read_failure_statistics();
  // This mode drops a torn final write. check_logs() has already verified that it drops nothing
  // else, and RocksDB itself reports a closed WAL file that is missing or truncated.
  db.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  db.track_and_verify_wals_in_manifest = !options.accept_log_loss;
  db.verify_sst_unique_id_in_manifest = true;
  // A failed write is never retried: the process exits (io/rocks/group_commit.cc).
  db.max_bgerror_resume_count = 0;
  // Bounds the WAL replay after a restart. The default is four times the size of all write buffers.
  db.max_total_wal_size = 64 * kMiB;
  const uint64_t budget = options.cf_write_buffer_size_mb * kMiB * (options.column_families + 1u);
  db.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(budget);
  // There is only one writer thread, so support for concurrent writers is pure overhead.
  db.allow_concurrent_memtable_write = false;
  db.enable_write_thread_adaptive_yield = false;
  // Keeps file deletions off the shard threads.
  db.avoid_unnecessary_blocking_io = true;
  // The memtables' data is also in the WAL, which is synced when the store closes.
  db.avoid_flush_during_shutdown = true;
  db.skip_stats_update_on_db_open = true;
  // Concurrent flushes have several bugs before RocksDB 8.7 (docs/internals/storage.md).
  db.max_background_flushes = 1;
  db.max_background_compactions =
      int(thread_count(options.cpus / 2, options.max_open_files / 128, 1, 8));
  db.max_open_files = int(options.max_open_files);
  db.bytes_per_sync = kMiB;
  // Older versions otherwise read the input of a compaction one block at a time.
  db.compaction_readahead_size = kMiB / 4;
  // A small manifest shortens the next start, but in older versions a rollover can leave a store
  // that does not open (upstream pull requests 10892 and 12865).
  db.max_manifest_file_size = (rocksdb_older_than(9, 5) ? 1024 : 16) * kMiB;
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  // Avoids RocksDB's own LOG file. On a full device, writing to it hits an assertion (enabled in
  // Debian's build), which aborts the process before it can report the cause.
  db.info_log = std::make_shared<ForwardingLogger>(options.log);
  return db;
}

rocksdb::ColumnFamilyOptions family_options(const RocksStoreOptions& options) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(options.block_cache_size_mb * kMiB);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.checksum = rocksdb::kXXH3;
  table.format_version = 5;
  // Twice the default, which halves the index and the work per block of a compaction.
  table.block_size = 8 << 10;
  // Indexes and filters count against the block cache, where they take precedence over data. They
  // are partitioned, so that a cache miss reads 4 KiB instead of megabytes.
  table.cache_index_and_filter_blocks = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  // Every point read checks all tables of level 0, so their partitions bypass the cache lookup.
  table.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kFlushedAndSimilar;

  rocksdb::ColumnFamilyOptions family;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  // A hot partition writes to one family, which may use the idle families' share of the budget.
  // Otherwise it would flush small tables, and compact them many times.
  const uint64_t share = options.cf_write_buffer_size_mb * kMiB;
  family.write_buffer_size = share * std::min<uint64_t>(options.column_families, 4);
  family.arena_block_size = std::min(share / 8, kMiB);
  family.max_write_buffer_number = 3;
  // Most writes of a key that is not cached first read records that the memtable does not have.
  family.memtable_whole_key_filtering = true;
  family.memtable_prefix_bloom_size_ratio = 0.01;
  // Newer versions of RocksDB enable this by default. The sizes and compression below assume fixed
  // levels.
  family.level_compaction_dynamic_level_bytes = false;
  // Scaled to the small write buffers: level 1 holds at least as much as level 0.
  family.max_bytes_for_level_base = std::max<uint64_t>(16 * kMiB, 16 * share);
  family.target_file_size_base = std::max<uint64_t>(4 * kMiB, 4 * share);
  family.target_file_size_multiplier = 2;
  // A compaction needs free space for its output, which should fit into the reserve.
  family.max_compaction_bytes =
      std::max(8 * family.target_file_size_base, options.min_free_mb * kMiB / 2);
  family.table_properties_collector_factories = {new_deleted_range_collector(),
                                                 new_log_size_collector()};
  // The first levels are rewritten soon, so compressing them is not worth the CPU time.
  const auto lz4 = rocksdb::kLZ4Compression;
  const auto none = rocksdb::kNoCompression;
  family.compression_per_level = {none, none, lz4, lz4, lz4, lz4, lz4};
  // Large values are written once, to blob files, instead of by every compaction.
  family.enable_blob_files = true;
  family.min_blob_size = kMinBlobBytes;
  family.blob_file_size = family.target_file_size_base;
  family.blob_compression_type = lz4;
  family.blob_cache = table.block_cache;
  // Not set: enable_blob_garbage_collection. It moves the oldest blobs in every compaction, even if
  // none is garbage. SpaceReclaimer requests it when needed.
  // Not set: memtable_insert_with_hint_prefix_extractor. Writes would be 3 % faster, but with it
  // RocksDB 7 loses records that are put after a DeleteRange (its issue 5118).
  return family;
}

}  // namespace vordb::io

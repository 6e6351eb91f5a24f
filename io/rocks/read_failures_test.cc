// A read returns exactly the stored records or fails, whichever block of a table is unreadable.
#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <map>
#include <mutex>
#include <set>

#include "io/rocks/rocks_disk.h"
#include "io/rocks/rocks_options.h"
#include "io/testing/files.h"
#include "io/testing/hooked_file_system.h"
#include "io/testing/small_store.h"
#include "rocksdb/db.h"

namespace vordb::io::read_failures_test {
namespace {

constexpr Family kFamily = 1;
constexpr int kKeys = 180, kTablesPerLevel = 3;

std::string key_of(int number) { return std::to_string(1000 + number); }

struct Block {
  std::string path;
  uint64_t offset = 0;
  uint64_t size = 0;
  auto operator<=>(const Block&) const = default;
};

enum class Fault { kCorruption, kIoError };

// Three levels of three tables each, with overwrites, deletions and range deletions in the upper
// two, and a blob file for each table. Nothing is cached, so every read reaches the file system.
class LayeredStore {
 public:
  explicit LayeredStore(bool keep_tables_open) {
    env_ = new_hooked_env({.after_read = std::bind_front(&LayeredStore::after_read, this)});
    options_.env = env_.get();
    options_.block_cache_size_mb = 0;
    reopen();
    for (int level = 3; level >= 1; --level) {
      for (int table = 0; table < kTablesPerLevel; ++table) write_table(level, table);
    }
    // With the minimum of 20, RocksDB opens two tables at startup and the others on demand.
    if (!keep_tables_open) options_.max_open_files = 20;
    blocks_.clear();
    reopen();
    REQUIRE(check_scan(0, kKeys).ok());
  }

  void reopen() {
    store_.reset();
    store_ = open_store(options_);
  }
  // Replaces all files with those in `copy`. The first call makes that copy.
  void save_or_restore(const std::string& copy) {
    store_.reset();
    if (!std::filesystem::exists(copy)) std::filesystem::copy(temp_.path(), copy);
    std::filesystem::remove_all(temp_.path());
    std::filesystem::copy(copy, temp_.path());
    reopen();
  }
  RocksStore& store() { return *store_; }
  const std::map<std::string, std::string>& model() const { return model_; }

  // All blocks that opening and scanning the store reads: data, both levels of the index and
  // filter, range deletions, properties, metaindex and footer; blobs, and their files' headers and
  // footers.
  std::set<Block> blocks() {
    const std::lock_guard lock(mutex_);
    return blocks_;
  }

  // Fails the next `count` reads of `block`.
  void inject(const Block& block, Fault fault, int count) {
    const std::lock_guard lock(mutex_);
    faulty_ = block;
    fault_ = fault;
    faults_left_ = count;
  }
  void heal() { inject({}, Fault::kIoError, 0); }

  // Scans the keys from `first` on in pages. Every successful page must match the model.
  absl::Status check_scan(int first, uint32_t page_size, bool is_reverse = false) {
    RocksDisk disk(*store_, nullptr);
    ReadRequest request{kFamily, key_of(first), key_of(kKeys), page_size};
    request.is_reverse = is_reverse;
    for (auto next = model_.lower_bound(request.begin), end = model_.end();;) {
      const ReadResult page = disk.read_at_start(request);
      if (!page.status.ok()) return page.status;
      std::vector<Record> expected;
      while (next != end && expected.size() < page_size) {
        const auto& [key, value] = is_reverse ? *--end : *next++;
        expected.push_back({key, value});
      }
      REQUIRE(page.records.size() == expected.size());
      REQUIRE((page.records == expected));
      REQUIRE(page.more == (next != end));
      if (!page.more) return absl::OkStatus();
      is_reverse ? request.end = expected.back().key : request.begin = expected.back().key + '\0';
    }
  }

  // Reads every `step`th key, first from the cache alone. Returns the first error.
  absl::Status check_points(int step) {
    absl::Status status;
    for (int number = 0; number < kKeys; number += step) {
      const std::string key = key_of(number);
      std::promise<ReadResult> async_result;
      RocksDisk disk(*store_, [&](std::vector<DiskEvent> events) {
        async_result.set_value(events[0].result);
      });
      const std::optional<ReadResult> cached = disk.read({}, 1, {kFamily, key});
      const ReadResult result = cached ? *cached : async_result.get_future().get();
      std::vector<Record> expected;
      if (result.status.ok() && model_.contains(key)) expected.push_back({key, model_.at(key)});
      REQUIRE_MESSAGE((result.records == expected), key);
      status.Update(result.status);
    }
    return status;
  }

 private:
  void write_table(int level, int table) {
    const int first = table * kKeys / kTablesPerLevel, end = first + kKeys / kTablesPerLevel;
    Batch batch;
    for (int number = first; number < end; number += 4 - level) {
      const size_t bytes = number % 30 == 0 ? kMinBlobBytes : 700;
      model_[key_of(number)] = key_of(number) + std::string(bytes, char('a' + level));
      batch.put(kFamily, key_of(number), model_[key_of(number)]);
    }
    if (level < 3) {
      const std::string from = key_of(first + 22 * level), to = key_of(first + 22 * level + 14);
      batch.erase_range(kFamily, from, to);
      model_.erase(model_.lower_bound(from), model_.lower_bound(to));
      batch.erase(kFamily, key_of(first + level));
      model_.erase(key_of(first + level));
    }
    REQUIRE(RocksDisk(*store_, nullptr).commit_at_start(batch).ok());
    rocksdb::DB& db = store_->db();
    rocksdb::ColumnFamilyHandle* family = store_->family(kFamily);
    REQUIRE(db.Flush({}, family).ok());
    rocksdb::ColumnFamilyMetaData files;
    db.GetColumnFamilyMetaData(family, &files);
    rocksdb::CompactionOptions compaction;
    compaction.compression = rocksdb::kDisableCompressionOption;  // as configured for the level
    REQUIRE(db.CompactFiles(compaction, family, {files.levels[0].files.at(0).name}, level).ok());
    db.GetColumnFamilyMetaData(family, &files);
    REQUIRE(files.levels[size_t(level)].files.size() == size_t(table + 1));
  }

  bool after_read(const std::string& path, uint64_t offset, std::span<char> bytes) {
    const std::lock_guard lock(mutex_);
    blocks_.insert({path, offset, bytes.size()});
    const uint64_t target = faulty_.offset + faulty_.size / 2;
    if (faults_left_ == 0 || path != faulty_.path) return true;
    if (target < offset || target >= offset + bytes.size()) return true;
    --faults_left_;
    bytes[target - offset] ^= 4;
    return fault_ == Fault::kCorruption;
  }

  std::mutex mutex_;
  std::set<Block> blocks_;
  Block faulty_;
  Fault fault_ = Fault::kIoError;
  int faults_left_ = 0;

  TempDir temp_;
  std::unique_ptr<rocksdb::Env> env_;
  RocksStoreOptions options_ = small_store_options(temp_.path(), 1);
  std::unique_ptr<RocksStore> store_;
  std::map<std::string, std::string> model_;
};

constexpr int kPermanent = INT32_MAX;

constexpr struct {
  int first;
  uint32_t page_size;
  bool is_reverse = false;
} kScans[] = {{0, kKeys}, {0, 7}, {25, kKeys}, {110, 1}, {0, kKeys, true}, {25, 7, true}};

void check_every_block(Fault fault, int count) {
  for (const bool keep_tables_open : {true, false}) {
    LayeredStore store(keep_tables_open);
    int failed_blocks = 0;
    for (const Block& block : store.blocks()) {
      INFO(block.path, " at ", block.offset, ", tables open: ", keep_tables_open);
      if (!keep_tables_open) store.reopen();
      bool failed = false;
      for (const auto& [first, page_size, is_reverse] : kScans) {
        store.inject(block, fault, count);
        const absl::Status status = store.check_scan(first, page_size, is_reverse);
        if (status.ok()) continue;
        failed = true;
        // DataLoss makes the node rebuild its disk, which an I/O error does not justify.
        if (fault == Fault::kIoError) CHECK_MESSAGE(absl::IsUnavailable(status), status);
        if (fault == Fault::kCorruption && count == kPermanent)
          CHECK_MESSAGE(absl::IsDataLoss(status), status);
      }
      failed_blocks += failed;
      store.heal();
      REQUIRE(store.check_scan(0, kKeys).ok());
    }
    CHECK(failed_blocks >= (keep_tables_open ? 30 : 45));
  }
}

TEST_CASE("rocks: a scan is complete or fails, with corruption in any block") {
  check_every_block(Fault::kCorruption, kPermanent);
}

TEST_CASE("rocks: a scan is complete or fails, with EIO in any block" *
          doctest::test_suite("long")) {
  check_every_block(Fault::kIoError, kPermanent);
}

TEST_CASE("rocks: a scan is complete or fails, with a single failed read of any block" *
          doctest::test_suite("long")) {
  check_every_block(Fault::kIoError, 1);
  check_every_block(Fault::kCorruption, 1);
}

TEST_CASE("rocks: a point read is correct or fails, with corruption or EIO in any block") {
  LayeredStore store(true);
  REQUIRE(store.check_points(1).ok());
  int failures = 0;
  for (const Block& block : store.blocks()) {
    INFO(block.path, " at ", block.offset);
    for (const Fault fault : {Fault::kCorruption, Fault::kIoError}) {
      store.inject(block, fault, kPermanent);
      const absl::Status status = store.check_points(5);
      if (status.ok()) continue;
      ++failures;
      CHECK_MESSAGE(absl::IsDataLoss(status) == (fault == Fault::kCorruption), status);
    }
  }
  CHECK(failures >= 40);
}

TEST_CASE("rocks: a compaction loses nothing, with corruption or EIO in any block" *
          doctest::test_suite("long")) {
  LayeredStore store(true);
  std::vector<std::string> tables;
  rocksdb::ColumnFamilyMetaData files;
  store.store().db().GetColumnFamilyMetaData(store.store().family(kFamily), &files);
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files)
      tables.push_back(file.db_path + file.name);
  }
  REQUIRE(tables.size() == 3 * kTablesPerLevel);
  TempDir backup;
  const auto compaction_fails = [&](const Block& block, Fault fault) {
    store.save_or_restore(backup.path() + "/copy");
    store.inject(block, fault, kPermanent);
    const bool failed =
        !store.store().db().CompactFiles({}, store.store().family(kFamily), tables, 3).ok();
    store.heal();
    REQUIRE(store.check_scan(0, kKeys).ok());
    return failed;
  };
  int needed_blocks = 0;
  for (const Block& block : store.blocks()) {
    INFO(block.path, " at ", block.offset);
    const bool is_needed = compaction_fails(block, Fault::kCorruption);
    needed_blocks += is_needed;
    // EIO in another block may fail the compaction too, depending on how far RocksDB reads ahead.
    CHECK((compaction_fails(block, Fault::kIoError) || !is_needed));
  }
  CHECK(needed_blocks >= 33);
}

TEST_CASE("rocks: blob garbage collection loses nothing, with corruption or EIO in a blob") {
  LayeredStore store(true);
  const std::set<Block> blocks = store.blocks();
  const auto blob = std::ranges::find_if(
      blocks, [](const Block& block) { return block.path.ends_with(".blob") && block.size > 100; });
  REQUIRE((blob != blocks.end()));
  rocksdb::CompactRangeOptions collect;
  collect.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  collect.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  collect.blob_garbage_collection_age_cutoff = 1;
  TempDir backup;
  for (const Fault fault : {Fault::kCorruption, Fault::kIoError}) {
    store.save_or_restore(backup.path() + "/copy");
    store.inject(*blob, fault, kPermanent);
    rocksdb::ColumnFamilyHandle* family = store.store().family(kFamily);
    CHECK_FALSE(store.store().db().CompactRange(collect, family, nullptr, nullptr).ok());
    CHECK(store.store().has_corruption() == (fault == Fault::kCorruption));
    store.heal();
    store.reopen();
    CHECK(store.check_scan(0, kKeys).ok());
  }
}

TEST_CASE("rocks: a point read is correct when its table is not open") {
  LayeredStore store(false);
  store.reopen();
  CHECK(store.check_points(1).ok());
}

}  // namespace
}  // namespace vordb::io::read_failures_test

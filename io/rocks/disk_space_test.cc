// Tests that the space of deleted data is reclaimed, and that compactions do not fill the device.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <random>
#include <set>
#include <thread>

#include "core/storage/record_keys.h"
#include "io/rocks/rocks_disk.h"
#include "io/rocks/space_reclaimer.h"
#include "io/testing/files.h"
#include "io/testing/hooked_file_system.h"
#include "io/testing/small_store.h"
#include "rocksdb/db.h"

namespace vordb::io::disk_space_test {
namespace {

constexpr Family kFamily = 1;
constexpr uint64_t kMb = 1'000'000;
constexpr size_t kSmall = 1000, kLarge = 100'000;

std::string key_of(int number) { return std::to_string(1'000'000 + number); }

// A store on a device whose free space is its capacity minus the size of the store's files.
class Device {
 public:
  Device() {
    env_ = new_hooked_env({.free_bytes = [this] {
      const uint64_t free = capacity - std::min<uint64_t>(capacity, used());
      if (free < least_free) least_free = free;
      return free;
    }});
    options.env = env_.get();
    options.min_free_mb = 4;
    reopen();
  }
  ~Device() { store.reset(); }

  void reopen() {
    store.reset();
    store = open_store(options);
  }

  uint64_t used(std::string_view suffix = "") const {
    uint64_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(options.directory)) {
      std::error_code deleted;
      const uint64_t size = file.file_size(deleted);
      if (!deleted && file.path().string().ends_with(suffix)) bytes += size;
    }
    return bytes;
  }

  std::filesystem::path any_blob_file() const {
    for (const auto& file : std::filesystem::directory_iterator(options.directory)) {
      if (file.path().extension() == ".blob") return file.path();
    }
    FAIL("there is no blob file");
    return {};
  }

  void commit(Batch batch) {
    std::promise<void> durable;
    RocksDisk disk(*store, [&](const std::vector<DiskEvent>&) { durable.set_value(); });
    disk.commit({}, 1, std::move(batch));
    disk.end_turn();
    durable.get_future().wait();
  }

  // Writes incompressible values, and moves them to the last level.
  void fill(int first, int end, size_t value_bytes) {
    Batch batch;
    batch.put(kMetaFamily, "clock", "");  // as in a node, this family keeps the log alive
    for (int number = first; number < end; ++number) {
      std::string value(value_bytes, 0);
      for (char& byte : value) byte = char(random_());
      batch.put(kFamily, key_of(number), value);
    }
    commit(std::move(batch));
    REQUIRE(compact().ok());
  }

  void erase(int first, int end, int step = 1) {
    Batch batch;
    for (int number = first; number < end; number += step) batch.erase(kFamily, key_of(number));
    commit(std::move(batch));
  }

  void erase_range(int first, int end) {
    Batch batch;
    batch.erase_range(kFamily, key_of(first), key_of(end));
    commit(std::move(batch));
  }

  // Returns whether any of the family's tables was rewritten.
  bool reclaim() {
    const std::set<std::string> before = tables();
    for (int round = 0; round < 3; ++round) store->reclaimer().run_round();
    return !std::ranges::includes(tables(), before);
  }

  // Files are deleted in the background.
  bool shrinks_to(uint64_t bytes) const {
    for (int tries = 0; tries < 1000 && used() > bytes; ++tries)
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    return used() <= bytes;
  }

  rocksdb::Status compact() {
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    return store->db().CompactRange(all, store->family(kFamily), nullptr, nullptr);
  }

  size_t count(SnapshotId snapshot = 0, RocksDisk* disk = nullptr) {
    RocksDisk own(*store, nullptr);
    const ReadResult all =
        (disk ? *disk : own).read_at_start({kFamily, "0", "9", UINT32_MAX, UINT64_MAX, snapshot});
    REQUIRE(all.status.ok());
    return all.records.size();
  }

  TempDir temp;
  RocksStoreOptions options = small_store_options(temp.path(), 1);
  std::atomic<uint64_t> capacity = 1000 * kMb, least_free = UINT64_MAX;
  std::unique_ptr<RocksStore> store;

 private:
  std::set<std::string> tables() const {
    rocksdb::ColumnFamilyMetaData files;
    store->db().GetColumnFamilyMetaData(store->family(kFamily), &files);
    std::set<std::string> names;
    for (const rocksdb::LevelMetaData& level : files.levels) {
      for (const rocksdb::SstFileMetaData& file : level.files) names.insert(file.name);
    }
    return names;
  }

  std::unique_ptr<rocksdb::Env> env_;
  std::minstd_rand random_;
};

TEST_CASE("disk space: a compaction that does not fit is aborted, and the store keeps working") {
  Device device;
  device.fill(0, 10'000, kSmall);
  device.reopen();
  REQUIRE(device.shrinks_to(12 * kMb));  // the deletion of obsolete files would make room
  device.capacity = device.used() + 5 * kMb;
  CHECK(device.compact().IsCompactionTooLarge());
  CHECK(device.store->stats().aborted_compactions == 1);
  CHECK(device.least_free >= kMb);
  CHECK_FALSE(device.store->has_corruption());
  device.capacity = 1000 * kMb;
  device.fill(10'000, 10'001, kSmall);
  CHECK(device.count() == 10'001);
  device.store.reset();
  CHECK(device.used(".sst") < 11 * kMb);
}

TEST_CASE("disk space: garbage is reclaimed although its tombstones exceed the free space") {
  Device device;
  std::minstd_rand random;
  std::vector<std::string> keys(8000, std::string(kSmall, '1'));
  for (std::string& key : keys) std::generate(key.begin() + 1, key.end(), std::ref(random));
  rocksdb::DB& db = device.store->db();
  rocksdb::ColumnFamilyHandle* const family = device.store->family(kFamily);
  REQUIRE(db.SetOptions(family, {{"disable_auto_compactions", "true"}}).ok());
  // The tombstones must pass a level with other data on their way to the last one.
  for (const int level : {db.NumberLevels(family) - 1, db.NumberLevels(family) - 2, 0}) {
    Batch batch;
    for (const std::string& key : keys)
      level == 0 ? batch.erase(kFamily, key) : batch.put(kFamily, key, "");
    device.commit(std::move(batch));
    REQUIRE(db.Flush({}, {family, device.store->family(kMetaFamily)}).ok());
    rocksdb::ColumnFamilyMetaData files;
    db.GetColumnFamilyMetaData(family, &files);
    std::vector<std::string> flushed;
    for (const rocksdb::SstFileMetaData& file : files.levels[0].files) flushed.push_back(file.name);
    if (level != 0) REQUIRE(db.CompactFiles({}, family, flushed, level).ok());
  }
  device.capacity = device.used() + 3 * kMb;
  CHECK(device.reclaim());
  CHECK(device.store->stats().aborted_compactions != 0);
  device.reopen();  // deletes the output of the aborted compaction
  CHECK(device.used(".sst") < kMb / 10);
}

TEST_CASE("disk space: deleted keys and ranges are reclaimed, also after a restart") {
  for (const bool range : {false, true}) {
    for (const bool restart : {false, true}) {
      INFO("range: ", range, ", restart: ", restart);
      Device device;
      device.fill(0, 5000, kSmall);
      CHECK_FALSE(device.reclaim());
      range ? device.erase_range(500, 5000) : device.erase(500, 5000);
      if (restart) device.reopen();
      CHECK(device.reclaim());
      CHECK(device.shrinks_to(kMb));
      CHECK(device.count() == 500);
      CHECK_FALSE(device.reclaim());
    }
  }
}

TEST_CASE("disk space: the reclaimer's thread needs no further writes, and stops at any time") {
  Device device;
  device.options.reclaim_interval_ms = 1;
  for (int delay_ms = 0; delay_ms < 20; delay_ms += 4) {
    device.reopen();
    device.fill(0, 2000, kSmall);
    device.erase_range(500, 2000);
    std::this_thread::sleep_for(std::chrono::milliseconds(delay_ms));
  }
  CHECK(device.shrinks_to(kMb));
  CHECK(device.count() == 500);
}

TEST_CASE("disk space: a little garbage is reclaimed only when the device is nearly full") {
  Device device;
  device.fill(0, 10'000, kSmall);
  device.erase(0, 10'000, 10);
  device.erase_range(1, 3);
  device.erase_range(9001, 9003);
  CHECK_FALSE(device.reclaim());
  device.options.min_free_mb = 2000;
  device.reopen();
  CHECK(device.reclaim());
  CHECK(device.count() == 8996);
}

TEST_CASE("disk space: short-lived records do not cause live data to be rewritten") {
  Device device;
  device.fill(0, 10'000, kSmall);
  for (int first = 10'000; first < 12'000; first += 200) {
    Batch batch;
    for (int number = first; number < first + 200; ++number) batch.put(kFamily, key_of(number), "");
    device.commit(std::move(batch));
    device.erase(first, first + 200);
    CHECK_FALSE(device.reclaim());
  }
}

TEST_CASE("disk space: a family that is being written is not flushed early for its tombstones") {
  Device device;
  device.options.reclaim_interval_ms = 3'600'000;
  device.reopen();
  device.fill(0, 1000, kSmall);
  device.erase(0, 1000);
  CHECK_FALSE(device.reclaim());
}

TEST_CASE("disk space: a range is reclaimed with far less free space than it occupies") {
  Device device;
  device.fill(0, 10'000, kSmall);
  device.reopen();
  device.capacity = device.used() + kMb / 2;
  device.erase_range(100, 10'000);
  CHECK(device.reclaim());
  CHECK(device.shrinks_to(kMb));
}

TEST_CASE("disk space: a compaction leaves room for flushing the memtables") {
  Device device;
  device.options.cf_write_buffer_size_mb = 8;
  device.reopen();
  device.fill(0, 10'000, kSmall);
  Batch batch;
  batch.put(kMetaFamily, "unflushed", std::string(3 * kMb, 'v'));
  device.commit(std::move(batch));
  device.capacity = device.used() + 4 * kMb;
  CHECK_FALSE(device.compact().ok());
  CHECK(device.least_free > 2 * kMb);
}

TEST_CASE("disk space: a snapshot keeps its records, which are reclaimed when it is closed") {
  Device device;
  device.fill(0, 3000, kSmall);
  RocksDisk disk(*device.store, nullptr);
  const SnapshotId snapshot = disk.open_snapshot();
  device.erase_range(0, 3000);
  device.reclaim();
  CHECK(device.count(snapshot, &disk) == 3000);
  disk.close_snapshot(snapshot);
  device.reclaim();
  CHECK(device.shrinks_to(kMb));
}

TEST_CASE("disk space: tombstones that scans keep skipping are compacted away") {
  Device device;
  device.fill(0, 50'000, 10);
  device.erase(0, 10'000);
  CHECK_FALSE(device.reclaim());
  RocksDisk disk(*device.store, nullptr);
  for (int scan = 0; scan < 101; ++scan) disk.read_at_start({kFamily, "0", "9"});
  CHECK(device.reclaim());
}

TEST_CASE("disk space: reclaiming stops at corruption, and writes continue") {
  Device device;
  device.fill(0, 3000, kSmall);
  std::vector<rocksdb::LiveFileMetaData> files;
  device.store->db().GetLiveFilesMetaData(&files);
  flip_bit(files.at(0).db_path + files.at(0).name, files.at(0).size / 2, 0);
  device.erase(0, 3000, 2);
  device.store->reclaimer().run_round();
  CHECK(device.store->has_corruption());
  device.erase(0, 3000);
  device.reclaim();
  uint64_t errors = 0;
  device.store->db().GetIntProperty(rocksdb::DB::Properties::kBackgroundErrors, &errors);
  CHECK(errors == 1);
}

TEST_CASE("disk space: large values are written once, to blob files") {
  Device device;
  device.fill(0, 30, kLarge);
  const std::filesystem::path blob = device.any_blob_file();
  for (int first = 30; first < 80; first += 10) device.fill(first, first + 10, kLarge);
  CHECK_FALSE(device.reclaim());
  CHECK(device.used(".blob") >= 8 * kMb);
  CHECK(device.used(".sst") < kMb / 10);
  CHECK(std::filesystem::exists(blob));
}

TEST_CASE("disk space: deleted blobs are reclaimed, even if they share files with live ones") {
  for (const bool nearly_full : {false, true}) {
    CAPTURE(nearly_full);
    Device device;
    for (int first = 0; first < 100; first += 10) device.fill(first, first + 10, kLarge);
    device.fill(100, 2100, 10);
    device.reopen();
    if (nearly_full) device.capacity = device.used() + 3 * kMb;
    device.erase(0, 100, 2);
    for (int pass = 0; pass < 3; ++pass) device.reclaim();
    CHECK(device.shrinks_to(nearly_full ? 8 * kMb : 6 * kMb));
    CHECK(device.count() == 2050);
    device.erase_range(0, 100);
    device.reclaim();
    CHECK(device.shrinks_to(kMb));
  }
}

TEST_CASE(
    "disk space: a deleted blob file that is still open takes no space, unless it is linked") {
  for (const bool linked : {false, true}) {
    Device device;
    TempDir backup;
    device.fill(0, 10, kLarge);
    const std::filesystem::path blob = device.any_blob_file();
    if (linked) std::filesystem::create_hard_link(blob, backup.path() + "/link");
    std::ifstream open_file(blob);
    device.erase(0, 10);
    device.reclaim();
    device.store.reset();
    CHECK_FALSE(std::filesystem::exists(blob));
    CHECK((open_file.get() == EOF) == !linked);
  }
}

TEST_CASE("disk space: a corrupt blob that is to be moved is reported, and writes continue") {
  Device device;
  device.fill(0, 20, kLarge);
  flip_bit(device.any_blob_file(), kLarge / 2, 0);
  device.erase(1, 20);
  device.reclaim();
  CHECK(device.store->has_corruption());
  device.erase(0, 1);
}

}  // namespace
TEST_CASE("disk space: the reserve grows with the dot log, also after a restart") {
  size_t value_bytes = kSmall;
  SUBCASE("in tables") {}
  SUBCASE("in blob files") { value_bytes = kLarge; }
  Device device;
  const auto row = [](vnode::Table table, size_t i) {
    return vnode::record_key({3, 0}, table, key_of(int(i)));
  };
  const auto commit_and_flush = [&](Batch batch) {
    device.commit(std::move(batch));
    REQUIRE(device.store->db().Flush({}, device.store->family(kFamily)).ok());
  };
  Batch rows, tombstones;
  std::mt19937 random;
  for (size_t i = 0; i < 5 * kMb / value_bytes; ++i) {
    std::string value(value_bytes, 0);
    for (char& byte : value) byte = char(random());
    rows.put(kFamily, row(vnode::Table::kDots, i), value);
    rows.put(kFamily, row(vnode::Table::kEntries, i), value);
    tombstones.erase(kFamily, row(vnode::Table::kDots, i));
  }
  const uint64_t min_free = device.store->stats().reserve_bytes;
  commit_and_flush(std::move(rows));
  device.reopen();
  CHECK((device.store->stats().reserve_bytes - min_free) / kMb == 20);
  commit_and_flush(std::move(tombstones));
  device.reopen();
  CHECK(device.store->stats().reserve_bytes == min_free);
}

}  // namespace vordb::io::disk_space_test

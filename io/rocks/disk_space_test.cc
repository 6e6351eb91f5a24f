// Deleted data gives its space back, and compactions do not fill the device.
#include <doctest/doctest.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <random>

#include "io/rocks/rocks_disk.h"
#include "io/testing/files.h"
#include "io/testing/hooked_file_system.h"
#include "io/testing/small_store.h"
#include "rocksdb/db.h"

namespace vordb::io::disk_space_test {
namespace {

constexpr Family kFamily = 1;
constexpr uint64_t kMb = 1'000'000;
constexpr size_t kSmall = 1000;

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

  void commit(Batch batch) {
    std::promise<void> durable;
    RocksDisk disk(*store, [&](std::vector<DiskEvent>) { durable.set_value(); });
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
  RocksStoreOptions options = small_store(temp.path(), 1);
  std::atomic<uint64_t> capacity = 1000 * kMb, least_free = UINT64_MAX;
  std::unique_ptr<RocksStore> store;

 private:
  std::unique_ptr<rocksdb::Env> env_;
  std::minstd_rand random_;
};

TEST_CASE("disk space: a compaction that does not fit is aborted, and the store keeps working") {
  Device device;
  device.fill(0, 10'000, kSmall);
  device.reopen();
  device.capacity = device.used() + 5 * kMb;
  CHECK(device.compact().IsCompactionTooLarge());
  CHECK(device.least_free >= kMb);
  CHECK_FALSE(device.store->damaged());
  device.capacity = 1000 * kMb;
  device.fill(10'000, 10'001, kSmall);
  CHECK(device.count() == 10'001);
  device.store.reset();
  CHECK(device.used(".sst") < 11 * kMb);
}

}  // namespace
}  // namespace vordb::io::disk_space_test

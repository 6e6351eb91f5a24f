// Tests corruption and disk-full handling on RocksDB. A flipped byte is reported and never served,
// and a full device terminates the process without losing acknowledged writes.
#include <sys/mount.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>

#include <doctest/doctest.h>

#include "absl/strings/match.h"
#include "io/rocks/rocks_disk.h"
#include "properties/disk_model.h"
#include "properties/rocks_disk_fixture.h"

namespace vordb::properties::disk_corruption_test {
namespace {

constexpr Family kA = 1;
constexpr int kKeys = 300;

std::string key(int i) { return "key" + std::to_string(1000 + i); }
std::string value(int i) { return "value " + std::to_string(i) + std::string(60, '.'); }

// The result of opening a store and reading every key.
struct Outcome {
  bool opened = true;
  int correct = 0;
  int reported = 0;
};

Outcome read_all(const io::RocksStoreOptions& options) {
  Outcome outcome;
  const auto store = io::RocksStore::open(options, nullptr);
  if (!store.ok()) {
    CHECK(absl::IsDataLoss(store.status()));
    outcome.opened = false;
    return outcome;
  }
  io::RocksDisk disk(**store, [](const std::vector<DiskEvent>&) {});
  for (int i = 0; i < kKeys; ++i) {
    const ReadResult read = disk.read_at_start(DiskFixture::point_request(kA, key(i)));
    if (!read.status.ok()) {
      CHECK(absl::IsDataLoss(read.status));
      CHECK(read.records.empty());
      CHECK(absl::StrContains(read.status.message(), "family 1"));
      // The message must not contain user data.
      CHECK(!absl::StrContains(read.status.message(), "key1"));
      ++outcome.reported;
      continue;
    }
    CHECK(read.records == std::vector<Record>{{key(i), value(i)}});
    ++outcome.correct;
  }
  const ReadResult range = disk.read_at_start(DiskFixture::range_request(kA, "", "\xff"));
  if (outcome.reported == 0) {
    CHECK(range.records.size() == kKeys);
  } else {
    CHECK(absl::IsDataLoss(range.status));
    CHECK(range.records.empty());
  }
  return outcome;
}

TEST_CASE("disk, rocks: a flipped byte in a table is reported as data loss and never served") {
  StoreDirectory temp;
  const io::RocksStoreOptions options = small_store_options(temp.store(), false);
  {
    const auto fixture = make_rocks_fixture(options);
    Batch batch;
    for (int i = 0; i < kKeys; ++i) batch.put(kA, key(i), value(i));
    fixture->commit_and_wait(0, batch);
    // Recovery flushes the WAL to table files.
    fixture->reopen();
  }
  std::vector<std::string> tables = temp.files(".sst");
  REQUIRE_FALSE(tables.empty());
  const auto smaller = [](const std::string& one, const std::string& other) {
    return std::filesystem::file_size(one) < std::filesystem::file_size(other);
  };
  const std::string table = *std::max_element(tables.begin(), tables.end(), smaller);
  sim::Chooser chooser(1);
  int reported = 0;
  int correct = 0;
  for (int round = 0; round < 40; ++round) {
    const uint64_t at = chooser.below(std::filesystem::file_size(table));
    const uint32_t bit = uint32_t(chooser.below(8));
    INFO("byte " << at << " of " << table);
    io::flip_bit(table, at, bit);
    const Outcome outcome = read_all(options);
    if (outcome.opened) CHECK(outcome.correct + outcome.reported == kKeys);
    reported += outcome.reported;
    correct += outcome.correct;
    io::flip_bit(table, at, bit);
  }
  // Most bytes are in data blocks, and one corrupt block leaves the others readable.
  CHECK(reported > 0);
  CHECK(correct > 0);
  CHECK(read_all(options).correct == kKeys);
}

TEST_CASE("disk, rocks: a corrupt manifest is reported when the store opens") {
  StoreDirectory temp;
  const io::RocksStoreOptions options = small_store_options(temp.store(), false);
  make_rocks_fixture(options);
  const std::string manifest = temp.files("CURRENT").back();
  std::string name;
  std::ifstream(manifest) >> name;
  const std::string path = temp.store() + "/" + name;
  io::flip_bit(path, std::filesystem::file_size(path) / 2, 4);
  const auto store = io::RocksStore::open(options, nullptr);
  CHECK(absl::IsDataLoss(store.status()));
  CHECK(store.status().message().find(temp.store()) != absl::string_view::npos);
}

// A tmpfs that is small enough to fill.
class SmallFileSystem {
 public:
  SmallFileSystem() {
    std::filesystem::create_directory(temp_.store());
    mounted_ = ::mount("tmpfs", temp_.store().c_str(), "tmpfs", 0, "size=48m") == 0;
  }
  ~SmallFileSystem() {
    if (mounted_) ::umount2(temp_.store().c_str(), MNT_DETACH);
  }
  bool mounted() const { return mounted_; }
  std::string directory() const { return temp_.store() + "/db"; }

  // Writes a filler file until at most `free_mb` MiB are free.
  void fill(uint64_t free_mb) {
    std::ofstream file(filler(), std::ios::binary | std::ios::app);
    const std::string chunk(64 << 10, 'f');
    while (free_bytes() > free_mb << 20 &&
           file.write(chunk.data(), std::streamsize(chunk.size()))) {
      file.flush();
    }
  }
  void remove_filler() { std::filesystem::remove(filler()); }

 private:
  std::string filler() const { return temp_.store() + "/filler"; }
  uint64_t free_bytes() const {
    struct statvfs stats;
    REQUIRE(::statvfs(temp_.store().c_str(), &stats) == 0);
    return stats.f_bavail * stats.f_frsize;
  }

  StoreDirectory temp_;
  bool mounted_ = false;
};

TEST_CASE("disk, rocks: free space is reported as low below the reserve, and recovers") {
  SmallFileSystem device;
  if (!device.mounted()) {
    MESSAGE("SKIPPED: mounting a tmpfs needs root");
    return;
  }
  const auto fixture = make_rocks_fixture(small_store_options(device.directory(), false));
  CHECK(fixture->disk(0).free_space() == FreeSpace::kEnough);
  device.fill(6);
  while (fixture->disk(0).free_space() == FreeSpace::kEnough) continue;
  // Reads and commits still succeed.
  Batch batch;
  batch.put(kA, "k", "v");
  fixture->commit_and_wait(0, batch);
  CHECK(fixture->read(0, DiskFixture::point_request(kA, "k")).records.size() == 1);
  device.remove_filler();
  while (fixture->disk(0).free_space() != FreeSpace::kEnough) continue;
  fixture->reopen();
  CHECK(fixture->read(0, DiskFixture::point_request(kA, "k")).records.size() == 1);
}

TEST_CASE("disk, rocks: a full device terminates the process and loses no acknowledged batch") {
  SmallFileSystem device;
  if (!device.mounted()) {
    MESSAGE("SKIPPED: mounting a tmpfs needs root");
    return;
  }
  constexpr uint64_t kSeed = 3;
  uint64_t reported = 0;
  {
    WriterProcess writer(device.directory(), kSeed, true);
    while (reported < 100) {
      const uint64_t n = writer.next_report();
      REQUIRE(n != 0);
      reported = std::max(reported, n);
    }
    device.fill(0);
    while (const uint64_t n = writer.next_report()) {
      reported = std::max(reported, n);
      device.fill(0);  // RocksDB may have deleted a file
    }
    CHECK(writer.exit_code() == io::RocksStore::kExitCode);
  }
  device.remove_filler();
  const auto fixture = make_rocks_fixture(small_store_options(device.directory(), true));
  const std::optional<uint64_t> kept = numbered_prefix(*fixture, kSeed);
  REQUIRE(kept.has_value());
  CHECK(*kept >= reported);
}

}  // namespace
}  // namespace vordb::properties::disk_corruption_test

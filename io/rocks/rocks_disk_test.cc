// Tests for behavior specific to RocksDisk: opening a store, event delivery from other threads, and
// process exit after a disk failure. properties/disk_contract_test.cc tests the behavior that it
// shares with the simulated disk.
#include "io/rocks/rocks_disk.h"

#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <latch>
#include <mutex>
#include <set>
#include <thread>

#include <doctest/doctest.h>
#include <utility>

#include "io/rocks/read_pool.h"
#include "io/rocks/rocks_options.h"
#include "io/testing/files.h"
#include "io/testing/small_store.h"
#include "rocksdb/db.h"

namespace vordb::io::rocks_disk_test {
namespace {

ReadRequest point(Family family, std::string key) {
  ReadRequest request;
  request.family = family;
  request.begin = std::move(key);
  return request;
}

Batch put(Family family, std::string_view key, std::string_view value) {
  Batch batch;
  batch.put(family, key, value);
  return batch;
}

// Collects the delivered events, grouped by delivery.
class Inbox {
 public:
  DiskChannel::DeliverCallback deliver() {
    return [this](std::vector<DiskEvent> events) {
      const std::lock_guard lock(mutex_);
      deliveries_.push_back(std::move(events));
      posted_.notify_all();
    };
  }
  // Waits until there have been at least `deliveries` deliveries, and returns all of them.
  std::vector<std::vector<DiskEvent>> wait(size_t deliveries) {
    std::unique_lock lock(mutex_);
    posted_.wait(lock, [&] { return deliveries_.size() >= deliveries; });
    return deliveries_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable posted_;
  std::vector<std::vector<DiskEvent>> deliveries_;
};

TEST_CASE(
    "rocks: the number of families is fixed at the first open, and requesting fewer is allowed") {
  TempDir temp;
  const std::string directory = temp.path() + "/made/when/absent";
  CHECK(open_store(small_store_options(directory, 3))->column_families() == 3);
  CHECK(open_store(small_store_options(directory, 2))->column_families() == 3);
  const auto more = RocksStore::open(small_store_options(directory, 4), nullptr);
  CHECK(absl::IsFailedPrecondition(more.status()));
  const std::string text(more.status().message());
  CHECK(text.contains(directory));
  CHECK(text.contains("column_families = 3, not 4"));
  CHECK(open_store(small_store_options(directory, 3))->column_families() == 3);
}

TEST_CASE("rocks: thread counts follow the CPUs and descriptors, with one flush at a time") {
  struct Case {
    uint64_t cpus;
    uint32_t files;
    size_t reads;
    int compactions;
  };
  for (const Case& c : {Case{1, 512, 2, 1}, {8, 512, 16, 4}, {256, 65536, 32, 8}, {64, 48, 3, 1}}) {
    RocksStoreOptions options;
    options.cpus = c.cpus;
    options.max_open_files = c.files;
    CHECK(read_thread_count(options) == c.reads);
    CHECK(database_options(options).max_background_compactions == c.compactions);
    CHECK(database_options(options).max_background_flushes == 1);
  }
}

TEST_CASE("rocks: a first open that was interrupted is finished by the next") {
  TempDir temp;
  {
    rocksdb::Options options;
    options.create_if_missing = true;
    vordb::io::OpenedDatabase raw = nullptr;
    REQUIRE(rocksdb::DB::Open(options, temp.path(), &raw).ok());
    const std::unique_ptr<rocksdb::DB> db = vordb::io::take_database(raw);
    rocksdb::ColumnFamilyHandle* family = nullptr;
    REQUIRE(db->CreateColumnFamily({}, "meta", &family).ok());
    db->DestroyColumnFamilyHandle(family);
    REQUIRE(db->CreateColumnFamily({}, "data1", &family).ok());
    db->DestroyColumnFamilyHandle(family);
  }
  const auto store = open_store(small_store_options(temp.path(), 3));
  RocksDisk disk(*store, [](const std::vector<DiskEvent>&) {});
  CHECK(disk.commit_at_start(put(3, "k", "v")).ok());
  CHECK(disk.read_at_start(point(3, "k")).records.size() == 1);
}

TEST_CASE("rocks: a database of another application is rejected and left unchanged") {
  TempDir temp;
  rocksdb::Options options;
  options.create_if_missing = true;
  vordb::io::OpenedDatabase raw = nullptr;
  REQUIRE(rocksdb::DB::Open(options, temp.path(), &raw).ok());
  rocksdb::ColumnFamilyHandle* family = nullptr;
  REQUIRE(raw->CreateColumnFamily({}, "theirs", &family).ok());
  raw->DestroyColumnFamilyHandle(family);
  vordb::io::take_database(raw).reset();
  const auto store = RocksStore::open(small_store_options(temp.path(), 3), nullptr);
  CHECK(absl::IsFailedPrecondition(store.status()));
  std::vector<std::string> names;
  CHECK(rocksdb::DB::ListColumnFamilies(options, temp.path(), &names).ok());
  CHECK(names == std::vector<std::string>{"default", "theirs"});
}

TEST_CASE("rocks: a store without its CURRENT file is reported, not recreated") {
  TempDir temp;
  open_store(small_store_options(temp.path(), 1));
  open_store(small_store_options(temp.path(), 1));  // recovery writes a table
  std::filesystem::remove(temp.path() + "/CURRENT");
  SUBCASE("with its WAL") {}
  SUBCASE("without its WAL") {
    for (const auto& file : std::filesystem::directory_iterator(temp.path())) {
      if (file.path().extension() == ".log") std::filesystem::remove(file.path());
    }
  }
  const auto store = RocksStore::open(small_store_options(temp.path(), 1), nullptr);
  CHECK_FALSE(std::filesystem::exists(temp.path() + "/CURRENT"));
  CHECK(absl::IsDataLoss(store.status()));
  CHECK(store.status().message().find("--fresh-start") != absl::string_view::npos);
  CHECK(store.status().message().find(temp.path()) != absl::string_view::npos);
}

TEST_CASE("rocks: a directory that cannot be created gives a clear error") {
  TempDir temp;
  std::ofstream(temp.path() + "/file") << "not a directory";
  const auto store = RocksStore::open(small_store_options(temp.path() + "/file/store", 1), nullptr);
  CHECK(absl::IsUnavailable(store.status()));
  CHECK(store.status().message().find(temp.path() + "/file/store") != absl::string_view::npos);
}

TEST_CASE("rocks: one process cannot open a directory twice") {
  TempDir temp;
  const auto first = open_store(small_store_options(temp.path(), 1));
  const auto second = RocksStore::open(small_store_options(temp.path(), 1), nullptr);
  CHECK(absl::IsFailedPrecondition(second.status()));
  // Probing the lock must not have released it.
  const auto third = RocksStore::open(small_store_options(temp.path(), 1), nullptr);
  CHECK(absl::IsFailedPrecondition(third.status()));
}

TEST_CASE("rocks: commits queued during a write form one group, with one delivery per shard") {
  TempDir temp;
  const auto store = open_store(small_store_options(temp.path(), 1));
  Inbox second;
  std::mutex mutex;
  std::condition_variable changed;
  bool in_delivery = false;
  bool released = false;
  std::vector<size_t> sizes;
  // The first delivery blocks the commit thread until ten more turns are queued.
  RocksDisk disk(*store, [&](const std::vector<DiskEvent>& events) {
    std::unique_lock lock(mutex);
    sizes.push_back(events.size());
    in_delivery = true;
    changed.notify_all();
    changed.wait(lock, [&] { return released; });
  });
  RocksDisk other(*store, second.deliver());
  disk.commit(ActorId{}, 1, put(1, "k", "v"));
  disk.end_turn();
  {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return in_delivery; });
  }
  for (OpId op = 2; op <= 11; ++op) {
    disk.commit(ActorId{}, op, put(1, "k", std::to_string(op)));
    disk.end_turn();
    other.commit(ActorId{}, op, put(1, "other", std::to_string(op)));
    other.end_turn();
  }
  {
    const std::lock_guard lock(mutex);
    released = true;
    changed.notify_all();
  }
  const auto deliveries = second.wait(1);
  CHECK(deliveries.size() == 1);
  CHECK(deliveries[0].size() == 10);
  {
    std::unique_lock lock(mutex);
    CHECK(sizes == std::vector<size_t>{1, 10});
  }
}

TEST_CASE("rocks: shards commit and read concurrently") {
  TempDir temp;
  const auto store = open_store(small_store_options(temp.path(), 2));
  constexpr OpId kCommits = 300;
  const auto shard = [&store](const std::string& name) {
    Inbox inbox;
    RocksDisk disk(*store, inbox.deliver());
    for (OpId op = 1; op <= kCommits; ++op) {
      disk.commit(ActorId{}, op, put(1, name + std::to_string(op), "v"));
      disk.end_turn();
      disk.read(ActorId{}, kCommits + op, point(1, name + "1"));
      disk.free_space();
    }
    size_t committed = 0;
    for (size_t deliveries = 1; committed < kCommits; ++deliveries) {
      committed = 0;
      for (const auto& delivery : inbox.wait(deliveries)) {
        for (const DiskEvent& event : delivery) {
          if (event.kind == DiskEvent::Kind::kCommitted) ++committed;
        }
      }
    }
  };
  std::thread one(shard, "one");
  std::thread two(shard, "two");
  one.join();
  two.join();
  RocksDisk disk(*store, [](const std::vector<DiskEvent>&) {});
  ReadRequest all = point(1, "");
  all.end = "\xff";
  all.limit_records = UINT32_MAX;
  CHECK(disk.read_at_start(all).records.size() == 2 * kCommits);
}

// Writes key ranges to three table files, where the later files delete the tail of each range and
// partly rewrite it. Then reopens the store, caches a part of each range, and scans each in full.
void check_ranges_complete(uint64_t seed) {
  CAPTURE(seed);
  constexpr uint64_t kRanges = 16, kRecords = 500, kFiles = 3;
  uint64_t state = seed;
  const auto random_below = [&](uint64_t bound) {
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (state >> 33) % bound;
  };
  const auto key = [](uint64_t range, uint64_t record) {
    return std::to_string(1000 + range) + "/" + std::to_string(100'000 + record);
  };
  TempDir temp;
  RocksStoreOptions options = small_store_options(temp.path() + "/db", 1);
  options.block_cache_size_mb = 64;
  std::vector<std::set<std::string>> written(kRanges);
  for (uint64_t file = 0; file < kFiles; ++file) {
    const auto store = open_store(options);
    Inbox inbox;
    RocksDisk disk(*store, inbox.deliver());
    Batch batch;
    for (uint64_t range = 0; range < kRanges; ++range) {
      const auto write = [&](uint64_t record) {
        batch.put(0, key(range, record), std::string(100, char('a' + random_below(26))));
        written[range].insert(key(range, record));
      };
      for (uint64_t record = 0; record < kRecords; ++record) {
        if (random_below(kFiles) == file) write(record);
      }
      const std::string begin = key(range, kRecords + 10), end = key(range, kRecords + 200);
      if (file > 0) {
        batch.erase_range(0, begin, end);
        std::erase_if(written[range], [&](const auto& k) { return begin <= k && k < end; });
      }
      for (uint64_t record = kRecords; record < kRecords + 200; ++record) {
        if (random_below(3) == 0) write(record);
      }
    }
    REQUIRE(disk.commit_at_start(batch).ok());
    REQUIRE(store->db().Flush({}, store->family(0)).ok());
  }
  const auto store = open_store(options);
  Inbox inbox;
  RocksDisk disk(*store, inbox.deliver());
  size_t waited = 0;
  const auto read = [&](uint64_t range, uint64_t limit) {
    ReadRequest request;
    request.family = 0;
    request.begin = key(range, 0);
    request.end = std::to_string(1000 + range) + "0";
    request.limit_records = uint32_t(limit);
    std::optional<ReadResult> now = disk.read({}, 1, request);
    const ReadResult result = now ? *now : inbox.wait(++waited).back().front().result;
    CHECK(result.status.ok());
    return result.records.size();
  };
  for (uint64_t range = 0; range < kRanges; ++range) read(range, 1 + random_below(kRecords));
  for (uint64_t range = 0; range < kRanges; ++range) {
    CHECK(read(range, 2 * kRecords) == written[range].size());
  }
}

// Regression test: with a range deletion in one of several files, a cache-only RocksDB iterator can
// stop early and still report success.
TEST_CASE("rocks: a range read is complete, regardless of the cache contents") {
  for (const uint64_t seed : {13, 28, 53}) check_ranges_complete(seed);
}

TEST_CASE("rocks: a waiting background read neither delays clients nor counts as disk backlog") {
  TempDir temp;
  const auto store = open_store(small_store_options(temp.path(), 1));
  std::latch release(1);
  store->read_pool().post([&] { release.wait(); }, true);
  Inbox inbox;
  RocksDisk disk(*store, inbox.deliver());
  ReadRequest scan{1, "a", "z"};
  scan.is_background = true;
  disk.read({}, 1, scan);
  scan.is_background = false;
  disk.read({}, 2, scan);
  CHECK(inbox.wait(1)[0][0].op == 2);
  std::this_thread::sleep_for(std::chrono::milliseconds(300));  // three ticks of the watchdog
  CHECK(disk.backlog().age_us == 0);
  release.count_down();
  CHECK(inbox.wait(2)[1][0].op == 1);
}

TEST_CASE("rocks: a large cached value is returned as an event, so that requests can share it") {
  TempDir temp;
  const auto store = open_store(small_store_options(temp.path(), 1));
  Inbox inbox;
  RocksDisk disk(*store, inbox.deliver());
  Batch batch;
  batch.put(1, "small", "v");
  batch.put(1, "large", std::string(300'000, 'v'));
  REQUIRE(disk.commit_at_start(batch).ok());
  CHECK(disk.read({}, 1, {1, "small"}));
  REQUIRE(!disk.read({}, 2, {1, "large"}));
  CHECK(inbox.wait(1)[0][0].result.records.at(0).value.size() == 300'000);
}

TEST_CASE("rocks: a destroyed disk receives no events, but its commits are written") {
  TempDir temp;
  {
    const auto store = open_store(small_store_options(temp.path(), 1));
    std::atomic<bool> destroyed = false;
    std::atomic<bool> late_delivery = false;
    auto disk = std::make_unique<RocksDisk>(*store, [&](const std::vector<DiskEvent>&) {
      if (destroyed) late_delivery = true;
    });
    for (OpId op = 1; op <= 50; ++op) {
      disk->commit(ActorId{}, op, put(1, std::to_string(op), "v"));
      if (op < 50) disk->end_turn();
    }
    disk.reset();
    destroyed = true;
    // One thread delivers events in order, so any earlier event would arrive before this one.
    Inbox inbox;
    RocksDisk after(*store, inbox.deliver());
    after.commit(ActorId{}, 1, put(1, "x", "y"));
    after.end_turn();
    inbox.wait(1);
    CHECK_FALSE(late_delivery);
  }
  const auto store = open_store(small_store_options(temp.path(), 1));
  RocksDisk disk(*store, [](const std::vector<DiskEvent>&) {});
  CHECK(disk.read_at_start(point(1, "50")).records.size() == 1);
}

TEST_CASE("rocks: a failed write is reported once and terminates the process") {
  TempDir temp;
  int pipe_fds[2];
  REQUIRE(::pipe(pipe_fds) == 0);
  const int pid = ::fork();
  REQUIRE(pid >= 0);
  if (pid == 0) {
    auto store = RocksStore::open(small_store_options(temp.path(), 1), [&](std::string_view text) {
      if (::write(pipe_fds[1], text.data(), text.size()) < 0) ::_exit(1);
    });
    if (!store.ok()) ::_exit(2);
    // Dropping the family without the store's knowledge makes RocksDB reject the write.
    if (!(*store)->db().DropColumnFamily((*store)->family(1)).ok()) ::_exit(3);
    Inbox inbox;
    RocksDisk disk(**store, inbox.deliver());
    disk.commit(ActorId{}, 1, put(1, "k", "v"));
    disk.end_turn();
    inbox.wait(1);
    ::_exit(4);
  }
  ::close(pipe_fds[1]);
  char text[512];
  const ssize_t size = ::read(pipe_fds[0], text, sizeof text);
  ::close(pipe_fds[0]);
  int status = 0;
  ::waitpid(pid, &status, 0);
  REQUIRE(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == RocksStore::kExitCode);
  REQUIRE(size > 0);
  CHECK(std::string(text, size_t(size)).starts_with("the disk failed to write: "));
}

}  // namespace
}  // namespace vordb::io::rocks_disk_test

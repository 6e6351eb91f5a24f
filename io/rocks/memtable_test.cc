#include "io/rocks/memtable.h"

#include <doctest/doctest.h>

#include <atomic>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "io/testing/files.h"
#include "rocksdb/db.h"

namespace vordb::io::memtable_test {
namespace {

using Records = std::map<std::string, std::string>;

struct Database {
  explicit Database(const std::string& path) {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.allow_concurrent_memtable_write = false;
    // A compaction shares cached blocks with readers, by atomics that ThreadSanitizer does not see.
    options.disable_auto_compactions = true;
    options.memtable_factory = new_memtable_factory();
    rocksdb::DB* opened = nullptr;
    REQUIRE(rocksdb::DB::Open(options, path, &opened).ok());
    db.reset(opened);
  }
  std::unique_ptr<rocksdb::DB> db;
};

struct View {
  const rocksdb::Snapshot* snapshot;
  Records records;
};

// Keys of one to three of the bytes 00, 7f and ff, so that some begin with others, and that a
// comparison of signed bytes would show.
std::string random_key(std::mt19937_64& random) {
  const char bytes[] = {'\0', '\x7f', '\xff'};
  std::string key(1 + random() % 3, '\0');
  for (char& byte : key) byte = bytes[random() % 3];
  return key;
}

void check_lookups(rocksdb::DB& db, const View& view, std::mt19937_64& random) {
  rocksdb::ReadOptions options;
  options.snapshot = view.snapshot;
  const std::string key = random_key(random);
  std::string value;
  const bool found = db.Get(options, key, &value).ok();
  const auto at = view.records.find(key);
  REQUIRE(found == (at != view.records.end()));
  if (found) REQUIRE(value == at->second);

  const std::unique_ptr<rocksdb::Iterator> iterator(db.NewIterator(options));
  const auto from = view.records.lower_bound(key);
  iterator->Seek(key);
  REQUIRE(iterator->Valid() == (from != view.records.end()));
  if (iterator->Valid()) REQUIRE(iterator->key().ToString() == from->first);
  const auto past = view.records.upper_bound(key);
  iterator->SeekForPrev(key);
  REQUIRE(iterator->Valid() == (past != view.records.begin()));
  if (iterator->Valid()) REQUIRE(iterator->key().ToString() == std::prev(past)->first);
}

void check_order(rocksdb::DB& db, const View& view) {
  rocksdb::ReadOptions options;
  options.snapshot = view.snapshot;
  const std::unique_ptr<rocksdb::Iterator> iterator(db.NewIterator(options));
  Records forwards, backwards;
  for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next())
    forwards.emplace_hint(forwards.end(), iterator->key().ToString(), iterator->value().ToString());
  for (iterator->SeekToLast(); iterator->Valid(); iterator->Prev())
    backwards.emplace(iterator->key().ToString(), iterator->value().ToString());
  REQUIRE(forwards == view.records);
  REQUIRE(backwards == view.records);
}

TEST_CASE("memtable: puts, deletions, ranges and snapshots are those of a map") {
  const TempDir folder;
  Database database(folder.path());
  rocksdb::DB& db = *database.db;
  std::mt19937_64 random(20261223);
  Records records;
  std::vector<View> views;
  for (int step = 0; step < 20000; ++step) {
    const std::string key = random_key(random);
    const std::string value = std::to_string(step);
    switch (random() % 20) {
      case 0: {
        const std::string end = std::max(key, random_key(random));
        REQUIRE(db.DeleteRange({}, db.DefaultColumnFamily(), key, end).ok());
        records.erase(records.lower_bound(key), records.lower_bound(end));
        break;
      }
      case 1:
      case 2:
        REQUIRE(db.Delete({}, key).ok());
        records.erase(key);
        break;
      case 3:
        if (views.size() < 5) views.push_back({db.GetSnapshot(), records});
        break;
      default:
        REQUIRE(db.Put({}, key, value).ok());
        records[key] = value;
    }
    check_lookups(db, {nullptr, records}, random);
    if (!views.empty()) check_lookups(db, views[random() % views.size()], random);
    if (step % 1000 == 999) {
      for (const View& view : views) check_order(db, view);
      for (const View& view : views) db.ReleaseSnapshot(view.snapshot);
      views.clear();
      check_order(db, {nullptr, records});
    }
    if (step % 5000 == 4999) REQUIRE(db.Flush({}).ok());
  }
}

TEST_CASE("memtable: readers see all that was written before, in order, while a writer adds") {
  const TempDir folder;
  Database database(folder.path());
  rocksdb::DB& db = *database.db;
  std::atomic<uint32_t> written{0};
  std::atomic<bool> wrong{false};
  constexpr uint32_t kKeys = 20000;
  // Each key differs from the one before in its first byte, so that they are spread over the list.
  const auto key_of = [](uint32_t number) {
    std::string key = std::to_string(number);
    return std::string(key.rbegin(), key.rend()) + "/";
  };
  std::vector<std::thread> readers;
  for (uint32_t seed = 0; seed < 2; ++seed) {
    readers.emplace_back([&, seed] {
      std::mt19937 random(seed);
      std::string value;
      while (written < kKeys) {
        const uint32_t limit = written;
        if (limit == 0) continue;
        const std::string key = key_of(random() % limit);
        if (!db.Get({}, key, &value).ok() || value != key) wrong = true;
        const std::unique_ptr<rocksdb::Iterator> iterator(db.NewIterator({}));
        std::string before;
        iterator->Seek(key);
        for (int i = 0; i < 10 && iterator->Valid(); ++i, iterator->Next()) {
          if (iterator->key().ToString() <= before) wrong = true;
          before = iterator->key().ToString();
        }
      }
    });
  }
  for (uint32_t number = 0; number < kKeys; ++number) {
    REQUIRE(db.Put({}, key_of(number), key_of(number)).ok());
    written = number + 1;
  }
  for (std::thread& reader : readers) reader.join();
  CHECK(!wrong);
}

// Every write changes the very link that the reader's search ends at.
TEST_CASE("memtable: a key is found while a writer adds entries directly before it") {
  const TempDir folder;
  Database database(folder.path());
  rocksdb::DB& db = *database.db;
  const std::string sought = "z";
  REQUIRE(db.Put({}, sought, "").ok());
  std::atomic<bool> writing{true};
  uint64_t missed = 0;
  std::thread reader([&] {
    std::string value;
    while (writing) missed += !db.Get({}, sought, &value).ok();
  });
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  bool written = true;
  for (uint32_t number = 1'000'000; number < 1'300'000; ++number)
    written &= db.Put(unlogged, std::to_string(number), "").ok();
  writing = false;
  reader.join();
  CHECK(written);
  CHECK(missed == 0);
}

}  // namespace
}  // namespace vordb::io::memtable_test

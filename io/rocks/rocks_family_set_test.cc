// Tests for the column families of a store: corruption found by compactions, recreation, and the
// block cache.
#include "io/rocks/rocks_family_set.h"

#include <future>
#include <memory>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include "io/rocks/rocks_disk.h"
#include "io/rocks/rocks_store.h"
#include "io/testing/files.h"
#include "io/testing/small_store.h"
#include "rocksdb/db.h"
#include "rocksdb/table.h"

namespace vordb::io::rocks_family_set_test {
namespace {

constexpr Family kCorrupt = 1, kIntact = 2;

void commit(RocksStore& store, Batch batch) {
  std::promise<void> durable;
  RocksDisk disk(store, [&](const std::vector<DiskEvent>&) { durable.set_value(); });
  disk.commit({}, 1, std::move(batch));
  disk.end_turn();
  durable.get_future().wait();
}

void fill(RocksStore& store, Family family) {
  Batch batch;
  for (int key = 0; key < 1000; ++key)
    batch.put(family, "\x03" + std::to_string(key), std::string(100, 'v'));
  commit(store, std::move(batch));
  REQUIRE(store.db().Flush({}, store.family(family)).ok());
}

size_t records(RocksStore& store, Family family) {
  RocksDisk disk(store, [](const std::vector<DiskEvent>&) {});
  ReadRequest all{family, std::string(Batch::kFamilyBegin), std::string(Batch::kFamilyEnd)};
  all.limit_records = UINT32_MAX;
  const ReadResult result = disk.read_at_start(all);
  REQUIRE(result.status.ok());
  return result.records.size();
}

rocksdb::Status compact(RocksStore& store, Family family) {
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  return store.db().CompactRange(options, store.family(family), nullptr, nullptr);
}

void corrupt_tables(RocksStore& store, Family family) {
  std::vector<rocksdb::LiveFileMetaData> files;
  store.db().GetLiveFilesMetaData(&files);
  for (const rocksdb::LiveFileMetaData& file : files) {
    if (file.column_family_name == store.family(family)->GetName())
      flip_bit(file.db_path + file.name, file.size / 2, 3);
  }
}

}  // namespace

TEST_CASE(
    "rocks: corruption that a compaction finds in a data family is reported, and writes continue") {
  TempDir temp;
  {
    const auto store = open_store(small_store_options(temp.path()));
    fill(*store, kCorrupt);
    fill(*store, kIntact);
    corrupt_tables(*store, kCorrupt);
    CHECK_FALSE(store->has_corruption());
    CHECK(compact(*store, kCorrupt).IsCorruption());
    CHECK(store->stats().has_corruption);
    CHECK(store->has_corruption());
    fill(*store, kIntact);
    CHECK(records(*store, kIntact) == 1000);

    Batch erases;
    erases.erase_family(kCorrupt);
    commit(*store, std::move(erases));
    CHECK_FALSE(store->has_corruption());
    CHECK(records(*store, kCorrupt) == 0);
    fill(*store, kCorrupt);
    CHECK(compact(*store, kCorrupt).ok());
    CHECK(records(*store, kCorrupt) == 1000);
  }
  const auto store = open_store(small_store_options(temp.path()));
  CHECK(records(*store, kCorrupt) == 1000);
  CHECK(records(*store, kIntact) == 1000);
}

TEST_CASE("rocks: corruption in the meta family stops writes") {
  TempDir temp;
  const auto store = open_store(small_store_options(temp.path()));
  fill(*store, kMetaFamily);
  corrupt_tables(*store, kMetaFamily);
  CHECK(compact(*store, kMetaFamily).IsCorruption());
  CHECK_FALSE(store->has_corruption());
  CHECK(store->db().Put({}, store->family(kIntact), "k", "v").IsCorruption());
}

TEST_CASE("rocks: a family whose recreation was interrupted by a crash is created at startup") {
  TempDir temp;
  for (const bool has_marker : {true, false}) {
    CAPTURE(has_marker);
    {
      const auto store = open_store(small_store_options(temp.path()));
      fill(*store, kIntact);
      if (has_marker) {
        rocksdb::ColumnFamilyHandle* default_family = store->db().DefaultColumnFamily();
        REQUIRE(store->db().Put({}, default_family, "renewing", "").ok());
      }
      REQUIRE(store->db().DropColumnFamily(store->family(kCorrupt)).ok());
    }
    const auto reopened = RocksStore::open(small_store_options(temp.path()), nullptr);
    CHECK(reopened.ok() == has_marker);
    if (reopened.ok()) CHECK(records(**reopened, kCorrupt) == 0);
    if (reopened.ok()) CHECK(records(**reopened, kIntact) == 1000);
  }
}

TEST_CASE("rocks: indexes and filters use no memory outside the block cache") {
  TempDir temp;
  const auto store = open_store(small_store_options(temp.path()));
  Batch batch;
  for (int key = 0; key < 50'000; ++key) batch.put(kIntact, std::to_string(key), "v");
  commit(*store, std::move(batch));
  REQUIRE(store->db().Flush({}, store->family(kIntact)).ok());
  uint64_t bytes = 0;
  REQUIRE(store->db().GetIntProperty(store->family(kIntact),
                                     rocksdb::DB::Properties::kEstimateTableReadersMem, &bytes));
  CHECK(bytes < 10'000);  // the filter alone has 62,500
}

TEST_CASE("rocks: all families of a new store share one block cache") {
  TempDir temp;
  const auto store = open_store(small_store_options(temp.path()));
  std::set<const rocksdb::Cache*> caches;
  for (Family family = kMetaFamily; family <= kIntact; ++family) {
    const auto& factory = store->db().GetOptions(store->family(family)).table_factory;
    caches.insert(factory->GetOptions<rocksdb::BlockBasedTableOptions>()->block_cache.get());
  }
  CHECK(caches.size() == 1);
}

}  // namespace vordb::io::rocks_family_set_test

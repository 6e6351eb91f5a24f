#include "core/storage/migration.h"

#include <doctest/doctest.h>

#include "core/base/big_endian.h"
#include "core/storage/record_keys.h"
#include "core/vnode/testing/memory_disk.h"

namespace vordb::migration_test {

TEST_CASE("migration: the index rows of format 6 get their current names, also after a crash") {
  const PlacementId id{3, 5};
  const Family family = vnode::data_family(id, 4);
  const std::string dot = vnode::dot_name({{1, 2, 3}, 4});
  const std::string table = vnode::table_begin(id, vnode::Table::kEntryDots);
  sim::MemoryDisk disk;
  Batch batch;
  std::vector<std::string> expected;
  for (const uint32_t length : {0U, 16U, 32U, 33U, 5000U}) {
    const std::string subkey(length, 's');
    std::string row = table + vnode::key_begin(7, "key");
    append_big_endian(row, length);
    batch.put(family, row.append(subkey).append(dot), {});
    expected.push_back(
        std::string(table).append(vnode::entry_dots_prefix(7, "key", subkey)).append(dot));
  }
  REQUIRE(disk.commit_at_start(batch).ok());
  for (int start = 0; start < 2; ++start) {
    pb::NodeRecord node;
    node.set_format(6);
    node.set_ring_size(8);
    node.set_column_families(4);
    REQUIRE(migrate_records(disk, node).ok());
    CHECK(node.format() == kDataFormat);
    std::vector<std::string> rows;
    const ReadResult result =
        disk.read_at_start({family, table, vnode::table_end(id, vnode::Table::kEntryDots), 100});
    rows.reserve(result.records.size());
    for (const Record& record : result.records) rows.push_back(record.key);
    CHECK(rows == expected);
  }
}

}  // namespace vordb::migration_test

// Measures how much of a column family is deleted data that a compaction could free. The result is
// derived from RocksDB's own metadata, so it stays valid across restarts.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rocksdb {
class ColumnFamilyHandle;
class DB;
class TablePropertiesCollectorFactory;
}  // namespace rocksdb

namespace vordb::io {

struct FamilyUsage {
  uint64_t table_bytes = 0;  // including memtables
  uint64_t records = 0;      // including tombstones and overwritten records
  uint64_t tombstones = 0;
  uint64_t unflushed_tombstones = 0;

  // The span is the smallest key range that contains all range deletions that have been flushed but
  // not yet compacted away.
  std::string span_begin;
  std::string span_end;
  uint64_t span_bytes = 0;           // approximate table bytes in the span
  uint64_t deleted_range_bytes = 0;  // approximate table bytes in the deleted ranges themselves

  // A blob (a large value that is stored outside the tables) counts as live until a compaction has
  // dropped the record that refers to it.
  uint64_t live_blob_bytes = 0;
  uint64_t dead_blob_bytes = 0;
  std::vector<uint64_t> live_bytes_by_blob_file;  // oldest first

  uint64_t total_bytes() const { return table_bytes + live_blob_bytes + dead_blob_bytes; }
};

// Stores the range deletions of each table in its properties, where measure_family() finds them.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> new_deleted_range_collector();

// Measures one column family. This reads the properties of tables that are not open from disk, and
// returns nullopt if such a read fails.
std::optional<FamilyUsage> measure_family(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

}  // namespace vordb::io

// Builds the RocksDB options of a store. The implementation explains where and why they differ from
// RocksDB's defaults.
#pragma once

#include <memory>
#include <type_traits>

#include "io/rocks/rocks_store.h"
#include "rocksdb/version.h"

namespace rocksdb {
class DB;
struct DBOptions;
struct ColumnFamilyOptions;
}  // namespace rocksdb

namespace vordb::io {

// Whether the RocksDB in use is older than `major`.`minor`. See docs/internals/storage.md.
constexpr bool rocksdb_older_than(int major, int minor) {
  return ROCKSDB_MAJOR < major || (ROCKSDB_MAJOR == major && ROCKSDB_MINOR < minor);
}

// The result parameter of rocksdb::DB::Open(). Pass it to take_database() afterwards.
using OpenedDatabase =
    std::conditional_t<rocksdb_older_than(11, 0), rocksdb::DB*, std::unique_ptr<rocksdb::DB>>;

// Takes ownership of `opened`, and leaves it null.
std::unique_ptr<rocksdb::DB> take_database(OpenedDatabase& opened);

// Records of at least this size are stored in blob files.
inline constexpr size_t kMinBlobBytes = 32 << 10;

size_t read_thread_count(const RocksStoreOptions& options);
rocksdb::DBOptions database_options(const RocksStoreOptions& options);
rocksdb::ColumnFamilyOptions family_options(const RocksStoreOptions& options);

}  // namespace vordb::io

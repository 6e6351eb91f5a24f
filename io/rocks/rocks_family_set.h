// The column family handles of an open store, indexed by Family.
//
// A family that is erased as a whole is dropped and recreated, which also discards any corrupt
// files. Its old handle stays valid until the store closes, so concurrent reads are safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "core/env/batch.h"

namespace rocksdb {
class ColumnFamilyHandle;
class DB;
class Status;
struct ColumnFamilyOptions;
}  // namespace rocksdb

namespace vordb::io {

class CorruptionListener;

// The name prefix of the data families.
inline constexpr char kDataFamilyPrefix[] = "data";

class RocksFamilySet {
 public:
  using Handle = rocksdb::ColumnFamilyHandle;

  // Takes ownership of the handles that `db` was opened with. The store is expected to have at
  // least `data_families` data families.
  RocksFamilySet(rocksdb::DB& db, const std::vector<Handle*>& handles, uint16_t data_families,
                 const rocksdb::ColumnFamilyOptions& options,
                 std::shared_ptr<CorruptionListener> listener);
  // Must run before the database is closed.
  ~RocksFamilySet();
  RocksFamilySet(const RocksFamilySet&) = delete;
  RocksFamilySet& operator=(const RocksFamilySet&) = delete;

  // Whether the database has a column family that VorDB does not use.
  bool has_unknown_family() const { return has_unknown_family_; }
  // RocksDB's default family, which holds the store's own metadata and has no Family number.
  Handle* default_family() const { return default_family_; }
  size_t size() const { return handles_.size(); }
  // Raises the expected number of data families to at least `data_families`.
  void raise_expected_count(uint16_t data_families);
  // Whether all expected families exist.
  bool is_complete() const;
  rocksdb::Status create_missing();

  // Thread-safe.
  Handle* at(Family family) const;

  // Replaces each family with an empty one. Must not run concurrently with itself or with writes to
  // these families. A failure or crash can leave families missing, in which case
  // was_recreate_interrupted() returns true.
  rocksdb::Status recreate(const std::vector<Family>& families);
  bool was_recreate_interrupted() const;

  // Whether a compaction has found corruption in a data family since the last recreate(). The first
  // call that returns true disables automatic compactions of the data families. They would fail
  // repeatedly and eventually stop all writes, which the node needs to hand off its intact data.
  // Thread-safe.
  bool has_corruption();
  // The same, without the side effect.
  bool has_found_corruption() const;

 private:
  rocksdb::DB& db_;
  const std::shared_ptr<CorruptionListener> listener_;
  const std::unique_ptr<const rocksdb::ColumnFamilyOptions> options_;
  Handle* default_family_ = nullptr;
  bool has_unknown_family_ = false;
  std::deque<std::atomic<Handle*>> handles_;
  std::vector<Handle*> replaced_handles_;
};

}  // namespace vordb::io

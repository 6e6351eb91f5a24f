// The dot log (D15) maps each dot (mutation ID) to the entries that the mutation touched. A record
// is written in the same batch as those entries and kept until every owner has the dot, so that any
// owner can forward the mutation. One index lists the dots that touched each entry (D3). Another
// lists the purges (removals of expired data) of each key (D12).
//
// DotLog adds the writes of these rows to batches, and computes their key ranges. Most records are
// trimmed before they become rows (journaled_dots.h).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/dot.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/batch.h"
#include "core/storage/stored_result.h"

namespace vordb::pb {
class DotRecord;
}

namespace vordb::vnode {

struct LoggedDot {
  crdt::Dot dot;
  std::vector<std::string> subkeys;          // identify the key's entries that the mutation touched
  std::optional<KeyedResult> stored_result;  // set if the request had an idempotency key
  // The mutation removed data of an expired set or counter, or is a non-final step of a large
  // deletion. A later write to the key must not be replicated without it.
  bool is_purge = false;
  VORDB_FIELDS(LoggedDot, dot, subkeys, stored_result, is_purge)
};

// Returns the encoded pb::DotRecord of a mutation of the key.
std::string encode_dot_record(BucketId bucket, std::string_view key, const LoggedDot& logged_dot);
// Decodes a record, which must not come from DotLog::write_void().
LoggedDot decode_logged_dot(const crdt::Dot& dot, const pb::DotRecord& record);

// The record keys in [begin, end).
struct KeyRange {
  std::string begin;
  std::string end;
  VORDB_FIELDS(KeyRange, begin, end)
};

class DotLog {
 public:
  DotLog() = default;  // for decoding a checkpoint
  explicit DotLog(PlacementId id) : id_(id) {}

  // Restores the number of purge rows on disk at startup. Any dot of `clock` may have a row.
  void recover(size_t purge_count, const crdt::VnodeClock& clock);

  // Writes a dot's record and index rows to the column family `family`. `encoded` is the result of
  // encode_dot_record().
  void write(BucketId bucket, std::string_view key, const LoggedDot& logged_dot,
             std::string encoded, Family family, Batch& batch);
  // Like write(), given only the encoded record. Returns false if it is malformed.
  bool write_encoded(const crdt::Dot& dot, const std::string& encoded, Family family, Batch& batch);
  // Like write(), for a void dot: one without effect because its bucket was dropped.
  void write_void(const crdt::Dot& dot, Family family, Batch& batch);
  // Deletes a record and its index rows. Every owner must have the dot.
  void erase(const crdt::Dot& dot, const pb::DotRecord& record, Family family, Batch& batch);

  // False if the log certainly has no rows, on disk or in a batch.
  bool has_rows() const { return !trimmed_through_.covers(highest_rows_); }
  bool has_purges() const { return purge_count_ > 0; }
  // Returns the range that has one row per logged purge of the key.
  KeyRange purge_range(BucketId bucket, std::string_view key) const;
  // Returns the index range of all dots that touched the key.
  KeyRange key_range(BucketId bucket, std::string_view key) const;
  // Returns the index ranges of the dots that touched any entry of the key but its expiration time.
  std::vector<KeyRange> data_ranges(BucketId bucket, std::string_view key) const;

  // The records of all dots up to these counters have been deleted. Scans start above them, so that
  // they need not skip the storage engine's tombstones. The counters are not persisted, and are
  // empty after a restart.
  const crdt::VersionVector& trimmed_through() const { return trimmed_through_; }
  void set_trimmed_through(const crdt::Dot& dot) { trimmed_through_.raise(dot); }
  // Like set_trimmed_through(), for those replicas of `acknowledged` that have no rows.
  void trim_without_rows(const crdt::VersionVector& acknowledged);
  // Returns the range of the untrimmed records of `last.replica`, up to and including `last`.
  KeyRange untrimmed_range(const crdt::Dot& last) const;

  bool operator==(const DotLog&) const = default;

 private:
  PlacementId id_;
  size_t purge_count_ = 0;
  crdt::VersionVector trimmed_through_;
  crdt::VersionVector highest_rows_;  // no higher dot has a row
  VORDB_FIELDS(DotLog, id_, purge_count_, trimmed_through_, highest_rows_)
};

}  // namespace vordb::vnode

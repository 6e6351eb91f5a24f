// The dot log (D15): for each dot a record of the entries that its mutation touched. The record is
// written in the same batch as the entries and kept until every owner has the dot, so that any
// owner can pass the dot on. There are two indexes: the dots of an entry (D3), and the purges of a
// key (D12).
//
// DotLog writes and erases rows and computes their key ranges; the rows themselves are on the disk.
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
#include "core/env/batch.h"
#include "core/storage/answers.h"

namespace vordb::pb {
class DotRecord;
}

namespace vordb::vnode {

struct LoggedDot {
  crdt::Dot dot;
  std::vector<std::string> subkeys;   // entries that the mutation touched
  std::optional<TokenAnswer> answer;  // to the mutation's request token
  bool purge = false;  // it removed expired data, or is a step of a deletion but the last
  VORDB_FIELDS(LoggedDot, dot, subkeys, answer, purge)
};

// The content of a record that is not void.
LoggedDot logged_dot(const crdt::Dot& dot, const pb::DotRecord& record);

struct CommitGroup;

// The record keys in [begin, end).
struct KeyRange {
  std::string begin;
  std::string end;
  VORDB_FIELDS(KeyRange, begin, end)
};

class DotLog {
 public:
  explicit DotLog(PlacementId id) : id_(id) {}

  // At start: the number of purge rows on the disk.
  void recover(size_t purges) { purges_ = purges; }

  // Adds the record of a dot to the batch of the group that settles the dot.
  void write(BucketId bucket, std::string_view key, const LoggedDot& logged, Family family,
             CommitGroup& group);
  // The same for a void dot: its bucket was dropped.
  void write_void(const crdt::Dot& dot, Family family, CommitGroup& group);
  // Deletes the record, because every owner has the dot.
  void forget(const crdt::Dot& dot, const pb::DotRecord& record, Family family, Batch& batch);

  // Whether the log has a record of any purge.
  bool holds_purges() const { return purges_ > 0; }
  // The range with one row for each purge of the key.
  KeyRange purges(BucketId bucket, std::string_view key) const;
  // The ranges with one row for each dot that touched entries of the key other than the deadline.
  std::vector<KeyRange> data(BucketId bucket, std::string_view key) const;

  // The records of all dots up to these counters were deleted. Scans start above them, since the
  // disk would have to skip their tombstones. Not stored: it is empty after a start.
  const crdt::VersionVector& trimmed() const { return trimmed_; }
  void set_trimmed(const crdt::Dot& dot) { trimmed_.raise(dot); }
  // The records after the trimmed ones, up to and including that of `last`.
  KeyRange untrimmed(const crdt::Dot& last) const;

  bool operator==(const DotLog&) const = default;

 private:
  PlacementId id_;
  size_t purges_ = 0;
  crdt::VersionVector trimmed_;
  VORDB_FIELDS(DotLog, id_, purges_, trimmed_)
};

}  // namespace vordb::vnode

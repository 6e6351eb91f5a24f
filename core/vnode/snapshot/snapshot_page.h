// Builds one part of a snapshot transfer (a full copy of a vnode) from a page of entries. An entry
// whose mutations are still in the replication log (dot log) is sent as a causal delta, that is,
// together with the dots of those mutations and the other entries that they touched (D3). The
// caller alternates next_read() and consume(). All reads use the session's disk snapshot.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/storage/record_keys.h"
#include "core/vnode/replication/causal_delta.h"

namespace vordb::pb {
class Updates;
}

namespace vordb::vnode {

// A part ends after the key that reaches one of these limits.
struct PartLimits {
  uint32_t records = UINT32_MAX;
  uint64_t bytes = UINT64_MAX;
  uint64_t key_bytes = UINT64_MAX;  // a key with a larger causal delta is sent without its dots
  VORDB_FIELDS(PartLimits, records, bytes, key_bytes)
};

// The start position of a part. A snapshot consists of the entries, then the replication log, then
// the stored results of idempotent requests. If a key spans several parts, its causal delta is sent
// with the first part, and later parts skip the entries that it contained. `sent_entries` is
// therefore bounded by the size of one causal delta.
struct SnapshotPosition {
  Table table = Table::kEntries;
  std::string name;  // the first record of the part, without the table prefix
  absl::btree_set<std::string> sent_entries;  // entries after `name` that were already sent
  std::string oversized_key;                  // a key whose causal delta is too large, or empty
  std::string next_purge;  // if not empty, the first of its rows in Table::kPurges yet to be sent
  VORDB_FIELDS(SnapshotPosition, table, name, sent_entries, oversized_key, next_purge)
};

class SnapshotPage {
 public:
  SnapshotPage() = default;  // for decoding a checkpoint
  SnapshotPage(const CausalDelta::Bounds& bounds, const PartLimits& limits,
               const SnapshotPosition& begin)
      : bounds_(bounds),
        limits_(limits),
        begin_(begin.name),
        sent_entries_(begin.sent_entries),
        oversized_key_(begin.oversized_key),
        next_purge_(begin.next_purge) {}

  // Returns the next read, or nullopt if the part is complete.
  std::optional<ReadRequest> next_read(Family data_family, const Configuration& configuration);
  // Processes the result of that read. Returns DataLoss on corruption, NotFound if the vnode has no
  // state record, or the read's own error.
  absl::Status consume(const ReadResult& result, const Configuration& configuration);

  // Fills in all fields of `updates` except `base` and `hlc`, which describe the whole vnode.
  void add_to(pb::Updates* updates) const;
  // Returns the start position of the next part.
  SnapshotPosition next_position() const;

 private:
  struct Row {
    std::string name;  // bucket, key and subkey
    SharedEntry entry;
    size_t bytes = 0;
    VORDB_FIELDS(Row, name, entry, bytes)
  };
  // The subject of the read in progress: the page of entries, the next key that appears in the
  // log's index, the index rows of that key, or the key's causal delta. For an oversized key: the
  // index row of its next purge, the log record of that purge, or one of its entries.
  enum class Step : uint8_t {
    kRows,
    kNextEntryDot,
    kEntryDots,
    kCausalDelta,
    kNextPurge,
    kPurge,
    kPurgedEntry
  };

  ReadRequest request(Family data_family, Table table, std::string_view begin,
                      uint32_t limit) const;
  bool is_full() const { return bytes_ >= limits_.bytes || records_ >= limits_.records; }
  // Begins the causal delta of the current key's entries that appear in the log.
  void begin_causal_delta(const ReadResult& index_rows);
  void end_causal_delta();
  // Adds the key's remaining entries, without dots.
  void end_key();
  absl::Status consume_rows(const ReadResult& result);
  // Reads the removals of the oversized key's purges. Returns nullopt if the part is full, or has
  // them all.
  std::optional<ReadRequest> next_purge_read(Family data_family);
  absl::Status consume_purge(const ReadResult& result);
  absl::Status consume_purged_entry(const ReadResult& result);

  CausalDelta::Bounds bounds_;
  PartLimits limits_;
  std::string begin_;
  Step step_ = Step::kRows;
  bool has_read_rows_ = false;
  std::vector<Row> rows_;
  bool has_more_ = false;
  size_t next_ = 0;                  // index in `rows_` of the current key's first entry
  std::string next_index_row_;       // first log index row at or after the current key
  bool is_index_exhausted_ = false;  // there is no such row
  std::optional<CausalDelta> causal_delta_;
  std::vector<CausalDelta::Key> keys_;
  size_t bytes_ = 0;  // approximate size of `keys_`
  size_t records_ = 0;
  absl::btree_set<std::string> sent_entries_;  // entries already sent in a causal delta
  std::string oversized_key_;
  std::string next_purge_;
  std::string purge_dot_;  // the dot_name() of the purge whose log record is to be read, or empty
  std::vector<std::string> purged_subkeys_;  // the unread entries of the current purge
  VORDB_FIELDS(SnapshotPage, bounds_, limits_, begin_, step_, has_read_rows_, rows_, has_more_,
               next_, next_index_row_, is_index_exhausted_, causal_delta_, keys_, bytes_, records_,
               sent_entries_, oversized_key_, next_purge_, purge_dot_, purged_subkeys_)
};

}  // namespace vordb::vnode

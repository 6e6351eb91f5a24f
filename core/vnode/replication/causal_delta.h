// Collects a causal delta: the dots (mutation IDs) and entries that must be replicated in the same
// message (D3). It is the transitive closure of these rules:
// - A dot requires the entries that it modified.
// - An entry requires the logged dots that modified it and that the receiver lacks.
// - A dot also requires the entry with its key's expiration time, if the bucket has such entries.
//
// The dot log is an on-disk map from each dot that some owner may lack to the entries that it
// modified, with an index in the other direction. The caller alternates next_read() and consume().
//
// Stored entries omit the causality metadata that follows from the vnode clock, the set of all
// merged dots. The message therefore includes the gap-free prefix (base) of that clock, and the
// clock and the entries are read from one disk snapshot.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/key_state.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/disk.h"
#include "core/storage/record_keys.h"
#include "core/vnode/replication/body_size.h"
#include "core/vnode/replication/read_ahead.h"
#include "core/vnode/state/dot_log.h"

namespace vordb::pb {
class Updates;
}

namespace vordb::vnode {

class CausalDelta {
 public:
  // The dots and entries of one key, which are never split across messages.
  struct Key {
    BucketId bucket = 0;
    std::string key;
    std::vector<LoggedDot> dots;
    std::vector<KeyEntry> entries;
    bool is_oversized = false;  // a piece of a larger causal delta, in a snapshot; it has no dots
    void add_to(pb::Updates* updates) const;
    VORDB_FIELDS(Key, bucket, key, dots, entries, is_oversized)
  };

  // The data source and the size limits.
  struct Bounds {
    PlacementId id;
    SnapshotId disk_snapshot = 0;
    size_t max_key_bytes = 0;  // a key with more data than this is left out
    BodyLimits body;
    crdt::VnodeClock receiver_dots = {};  // dots that all receivers already have
    VORDB_FIELDS(Bounds, id, disk_snapshot, max_key_bytes, body, receiver_dots)
  };

  CausalDelta() = default;  // for decoding a checkpoint
  // Starts from the *requested* `dots`, which must be ascending. Stops early if the body is full.
  static CausalDelta from_dots(const Bounds& bounds, std::vector<crdt::Dot> dots);
  // Starts from the given entries of one key.
  static CausalDelta from_entries(const Bounds& bounds, BucketId bucket, std::string key,
                                  const std::vector<std::string>& subkeys);

  SnapshotId disk_snapshot() const { return bounds_.disk_snapshot; }
  // Call before the first read. The snapshot must hold the whole log and clock as rows (D20).
  void set_disk_snapshot(SnapshotId snapshot) { bounds_.disk_snapshot = snapshot; }

  // Returns the next read, or nullopt if the causal delta is complete.
  std::optional<ReadRequest> next_read(Family data_family);
  // Processes the result of that read. Returns NotFound if the vnode has no state record yet,
  // DataLoss on corruption, or the read's own error.
  absl::Status consume(const ReadResult& result, const Configuration& configuration);

  const std::vector<Key>& keys() const { return finished_keys_; }
  size_t bytes() const { return size_.bytes; }  // approximate size of `keys()` in a message
  // The number of required entries found so far, across all keys.
  size_t entry_count() const;
  // The first requested dot that can only be transferred in a full copy of the vnode, because it is
  // not in the dot log (trimmed, or never logged here) or its causal delta exceeds one message.
  const std::optional<crdt::Dot>& first_unlogged_dot() const { return first_unlogged_dot_; }
  // The included dots: requested ones and their dependencies.
  const absl::btree_set<crdt::Dot>& included_dots() const { return included_dots_; }
  bool empty() const {
    return finished_keys_.empty() && void_dots_.empty() && !first_unlogged_dot_;
  }
  // Fills in all fields of `updates` except the HLC timestamp.
  void add_to(pb::Updates* updates) const;

 private:
  // A search of the log's index for the dots of one replica that touched one entry. It reads one
  // page of the oldest dots. If there are more, it finds the newest by probing back from `last`.
  struct DotSearch {
    std::string subkey;  // as an indexed_subkey()
    crdt::ReplicaId replica;
    uint64_t from = 0;    // first counter of the next read
    uint64_t last = 0;    // upper bound on the counters that touched the entry
    uint64_t newest = 0;  // highest counter found; 0 before the first page
    uint64_t stride = 1;  // size of the next probed range, which ends at `last`
    VORDB_FIELDS(DotSearch, subkey, replica, from, last, newest, stride)
  };
  // A key whose required dots and entries are still being determined.
  struct PendingKey {
    Key key;
    absl::btree_set<std::string> subkeys;  // the required entries found so far
    absl::btree_set<crdt::Dot> found_dots;
    // The indexed_subkey() of each entry whose dots have not been looked up.
    absl::btree_set<std::string> unsearched_subkeys;
    std::vector<DotSearch> searches;
    std::vector<crdt::Dot> unread_dots;  // `found_dots` whose log record has not been read
    size_t bytes = 0;                    // approximate size in a message
    // Set if a DotSearch skipped dots. The key's purges (removals of expired data) must never be
    // skipped, so they are then read from their own index.
    bool omits_dots = false;
    bool has_read_purges = false;
    VORDB_FIELDS(PendingKey, key, subkeys, found_dots, unsearched_subkeys, searches, unread_dots,
                 bytes, omits_dots, has_read_purges)
  };
  // The subject of the read in progress: the vnode clock, the log records of requested dots, a
  // DotSearch, the rows for several of those, the key's purges, the log record of a dependency, or
  // an entry.
  enum class Step : uint8_t { kBase, kRequested, kEntryDots, kIndexRows, kPurges, kRecord, kEntry };

  explicit CausalDelta(const Bounds& bounds) : bounds_(bounds) {}

  ReadRequest point_read(Family data_family, Table table, std::string_view name) const;
  ReadRequest read_requested(Family data_family);
  std::optional<ReadRequest> read_for_pending_key(Family data_family);
  std::optional<ReadRequest> continue_search(Family data_family);
  void plan_searches(PendingKey& pending) const;
  static void add_subkey(PendingKey& pending, const std::string& subkey);
  void add_found_dot(const crdt::Dot& dot);
  absl::Status consume_base(const ReadResult& result);
  absl::Status consume_requested(const ReadResult& result, const Configuration& configuration);
  void consume_entry_dots(const ReadResult& result);
  absl::Status consume_record(const crdt::Dot& dot, const Record& row,
                              const Configuration& configuration);
  absl::Status consume_entry(const ReadResult& result);

  Bounds bounds_;
  Step step_ = Step::kBase;
  std::optional<crdt::VnodeClock> clock_;
  std::vector<crdt::Dot> remaining_dots_;  // remaining requested dots, next one at the back
  BodySize requested_size_;                // size of the requested log records read so far
  size_t requested_entries_ = 0;           // number of entries that those records list
  size_t run_length_ = 0;                  // kRequested: number of dots being read
  crdt::Dot dot_;                          // kRecord: the dot being read
  std::string subkey_;                     // kEntry: the subkey being read
  std::vector<PendingKey> pending_keys_;   // the keys of the requested dots
  absl::btree_map<std::pair<BucketId, std::string>, size_t> index_of_key_;  // into `pending_keys_`
  size_t next_pending_ = 0;  // index of the key being collected
  ReadAhead index_rows_;
  std::vector<Key> finished_keys_;
  BodySize size_;                             // size of `finished_keys_`
  absl::btree_set<crdt::Dot> included_dots_;  // dots of `finished_keys_`, and `void_dots_`
  std::vector<crdt::Dot> void_dots_;          // dots without effect: their bucket was dropped
  std::optional<crdt::Dot> first_unlogged_dot_;
  VORDB_FIELDS(CausalDelta, bounds_, step_, clock_, remaining_dots_, requested_size_,
               requested_entries_, run_length_, dot_, subkey_, pending_keys_, index_of_key_,
               next_pending_, index_rows_, finished_keys_, size_, included_dots_, void_dots_,
               first_unlogged_dot_)
};

}  // namespace vordb::vnode

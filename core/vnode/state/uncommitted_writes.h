// The writes of a vnode that are not durable yet. They are stored in:
// - the open commit group, which collects the changes of this event loop iteration into one batch;
// - the commit groups in flight;
// - an overlay with the newest version of every entry and stored result in those groups. Later
//   mutations and merges read through the overlay. Clients and other nodes never see it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "core/base/box.h"
#include "core/base/fields.h"
#include "core/crdt/key_state.h"
#include "core/storage/stored_result.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/own_clock_row.h"

namespace vordb::vnode {

class UncommittedWrites {
 public:
  // Returns the open group, and opens one if necessary. It is committed even if it has no writes.
  // Allocating it on demand reuses the memory of a recent group, which is still in the CPU's cache.
  CommitGroup& open_group() {
    if (!open_group_) open_group_ = Box<CommitGroup>::make();
    return *open_group_;
  }
  bool has_open_group() const { return bool(open_group_); }
  // The number of groups that are not durable yet, including the open one.
  size_t group_count() const { return in_flight_.size() + (has_open_group() ? 1 : 0); }
  bool empty() const { return group_count() == 0; }
  // Tracks the on-disk counter of this vnode's own mutations, including writes in flight.
  OwnClockRow& own_clock_row() { return own_clock_row_; }
  const OwnClockRow& own_clock_row() const { return own_clock_row_; }
  // Returns the newest group that is not durable yet, or null.
  CommitGroup* newest_group();

  // Records that the open group sets an entry to `entry`, which is empty for a removal. `name`
  // consists of the bucket, the key and the subkey.
  void write(const std::string& name, SharedEntry entry);
  // Returns null if the entry has no uncommitted write.
  const SharedEntry* find(const std::string& name) const;
  bool has_entries_of(BucketId bucket, std::string_view key) const;
  // Returns the uncommitted entries of one key whose subkeys are in [begin, end).
  std::vector<KeyEntry> entries_in(BucketId bucket, std::string_view key, std::string_view begin,
                                   std::string_view end) const;
  // Removes the entries with names (bucket, key, subkey) in [begin, end) from the overlay.
  void erase(const std::string& begin, const std::string& end);

  // Stores the result of a request with an idempotency key, so that a retry finds it.
  void add_result(const KeyedResult& result);
  const StoredResult* find_result(const std::string& idempotency_key) const;

  // Closes the open group, which the caller commits as `op`.
  CommitGroup& close_group(OpId op);
  // Removes and returns the oldest group, whose commit `op` has completed.
  Box<CommitGroup> take_durable(OpId op);

  template <typename Predicate>
  bool any_group(Predicate&& predicate) const {
    if (open_group_ && predicate(*open_group_)) return true;
    for (const Box<CommitGroup>& group : in_flight_) {
      if (predicate(*group)) return true;
    }
    return false;
  }
  // Visits every change that is being committed.
  template <typename Visit>
  void for_each_change(Visit&& visit) const {
    for (const Box<CommitGroup>& group : in_flight_) {
      for (const Change& change : group->changes) visit(change);
    }
  }
  // The lowest timestamp of any mutation that is not durable yet; UINT64_MAX if there is none.
  Hlc lowest_hlc() const;

  // Hashes operation IDs and group numbers relative to the next ones, so that equivalent states
  // have equal hashes.
  void add_to(Fingerprint& fingerprint, OpId next) const;

 private:
  struct Entry {
    SharedEntry entry;
    uint64_t group = 0;  // number of the last commit group that changed the entry
    VORDB_FIELDS(Entry, entry, group)
  };

  std::vector<KeyEntry> entries_in_name_range(const std::string& begin,
                                              const std::string& end) const;

  uint64_t open_group_number_ = 1;
  Box<CommitGroup> open_group_;
  std::deque<Box<CommitGroup>> in_flight_;  // oldest first; numbered up to `open_group_number_` - 1
  absl::btree_map<std::string, Entry> entries_;
  std::map<std::string, StoredResult> results_;  // by idempotency key
  OwnClockRow own_clock_row_;
  VORDB_FIELDS(UncommittedWrites, open_group_number_, open_group_, in_flight_, entries_, results_,
               own_clock_row_)
};

}  // namespace vordb::vnode

// Tracks the entries that a vnode merges while it copies a snapshot of another owner (D16). The
// snapshot's receiver owns this record, and the Merger consults and updates it.
//
// The vnode clock is the set of dots that a vnode has merged, and a *base* is the gap-free prefix
// of such a clock. Every entry has implicitly seen the *local base*, and stores any other dots that
// it has seen as its causal context. Entries are merged as they arrive, so each would have to store
// the *snapshot's base* until the snapshot's clock is applied at the end. To avoid writing and then
// removing all those contexts, an entry from the snapshot is assumed to have seen the snapshot's
// base while the transfer lasts.
//
// If the transfer is aborted, the assumption is dropped, and the next snapshot merges the entries
// again. Dots that are already in the local vnode clock are never sent again, however, so the
// removals that they made must stay in effect. This requires two exceptions:
// - An entry that arrives together with dots keeps its full context.
// - A context that is already stored is never reduced.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/container/btree_set.h"
#include "core/base/fields.h"
#include "core/crdt/version_vector.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

// A compact set of names that supports only membership tests. It stores 128-bit hashes, because a
// snapshot may contain millions of entries.
class NameSet {
 public:
  void insert(std::string_view name) { hashes_.insert(hash_of(name)); }
  bool contains(std::string_view name) const { return hashes_.contains(hash_of(name)); }

 private:
  using Hash = std::pair<uint64_t, uint64_t>;
  static Hash hash_of(std::string_view name);

  absl::btree_set<Hash> hashes_;
  VORDB_FIELDS(NameSet, hashes_)
};

class SnapshotMerges {
 public:
  SnapshotMerges() = default;  // no transfer is in progress
  explicit SnapshotMerges(uint64_t session_id) : session_id_(session_id) {}

  void set_base(crdt::VersionVector snapshot_base) { base_ = std::move(snapshot_base); }

  // Provides the dots that a local entry has implicitly seen in addition to its stored context:
  // `local_base`, plus the snapshot's base if the entry was merged from the snapshot. Both
  // constructor arguments must outlive the object.
  class ImplicitContext {
   public:
    ImplicitContext(const SnapshotMerges& merges, const crdt::VersionVector& local_base);
    const crdt::VersionVector& for_entry(const KeyTask& key, std::string_view subkey) const;

   private:
    const SnapshotMerges& merges_;
    const crdt::VersionVector& local_base_;
    crdt::VersionVector base_with_snapshot_;
  };
  // Removes the dots implied by the snapshot's base from `merged_context`, subject to the two
  // exceptions in the file comment.
  void shorten_context(const MergeTask& merge, const crdt::VersionVector& old_context,
                       crdt::VersionVector* merged_context) const;
  // Whether every entry that the dot touched was merged with its full context. Such a dot can be
  // added to the vnode clock before the transfer ends (D5), which avoids buffering a hot key's log
  // records.
  bool has_full_contexts(const KeyTask& key, const LoggedDot& logged_dot) const;
  // Remembers the entries that `task` has merged, if they came from the snapshot.
  void record_merge(const KeyTask& task);
  // A failed merge of snapshot data invalidates the snapshot. Anti-entropy resends other data.
  void record_failure(const MergeTask& merge);

  // `name` is an entry name: bucket, key and subkey.
  bool has_merged(std::string_view name) const { return merged_names_.contains(name); }
  bool has_failed() const { return has_failed_; }

 private:
  bool is_from_snapshot(const MergeTask& merge) const {
    return session_id_ != 0 && merge.snapshot_session_id == session_id_;
  }

  uint64_t session_id_ = 0;     // 0: no transfer is in progress
  crdt::VersionVector base_;    // the snapshot's base
  NameSet merged_names_;        // entries merged from the snapshot
  NameSet names_with_context_;  // the subset of `merged_names_` that arrived with dots
  bool has_failed_ = false;     // an entry was not merged because a local read failed
  VORDB_FIELDS(SnapshotMerges, session_id_, base_, merged_names_, names_with_context_, has_failed_)
};

}  // namespace vordb::vnode

// The receiver's state while it copies a snapshot of another owner's vnode (D16).
//
// Entries are merged as they arrive. Normally, each would have to store a causal context, the dots
// (mutation IDs) that it has seen, until the snapshot's vnode clock is applied at the end. To avoid
// writing and then removing all those contexts, an entry from the snapshot is assumed to have seen
// the snapshot's *base*, the gap-free prefix of its vnode clock, while the transfer lasts.
//
// If the transfer is aborted, the assumption is dropped, and the next snapshot merges the entries
// again. Dots that are already in the local vnode clock are never sent again, however, so the
// removals that they made must stay in effect. This requires two exceptions:
// - An entry that arrives together with dots keeps its full context.
// - A context that is already stored is never reduced.
// Labels such as D16 refer to rules in docs/internals/replication.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/key_state.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/vnode_knobs.h"
#include "core/vnode/replication/causal_delta.h"
#include "core/vnode/state/key_task.h"

namespace vordb::pb {
class SnapshotPart;
class SnapshotPull;
}  // namespace vordb::pb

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

// The data that is applied in the final batch of a snapshot transfer.
struct SnapshotTail {
  crdt::VnodeClock clock;
  crdt::VersionVector base;  // the dots that every entry of the snapshot has implicitly seen
  // The snapshot's log records for dots that are not in the local clock yet. They are buffered
  // because they may only be stored together with the snapshot's clock.
  std::vector<CausalDelta::Key> log;
  std::vector<crdt::Dot> void_dots;  // logged dots without effect: their bucket was dropped
  // Local entries that are absent from the snapshot, with their entry names (bucket, key, subkey).
  std::vector<std::pair<std::string, SharedEntry>> local_only_entries;
  // The data needed to change the Redis entries in `local_only_entries`, indexed by key_begin():
  // each key's metadata entries, and all entries of the affected set elements and hash fields.
  std::map<std::string, KeyState> redis_keys;
  VORDB_FIELDS(SnapshotTail, clock, base, log, void_dots, local_only_entries, redis_keys)
};

class IncomingSnapshot {
  struct Session;

 public:
  bool in_progress() const { return session_.has_value(); }
  // The owner from which to request a snapshot once the shard has a free slot; 0 if none.
  NodeNumber queued_source() const { return queued_source_; }
  void set_queued_source(NodeNumber from) { queued_source_ = from; }
  void begin(NodeNumber from, uint64_t receiver_session);
  NodeNumber source() const { return session_->from; }

  // ---- requests
  void build_request(uint64_t now_us, pb::SnapshotPull* pull);
  // Whether it is time to request the next part, or the last request has timed out.
  bool should_request(uint64_t now_us, const VnodeKnobs& knobs) const;
  // Whether the requests for one part have timed out too often, which aborts the session.
  bool is_out_of_retries(uint64_t now_us, const VnodeKnobs& knobs) const;

  // ---- parts
  bool expects(const pb::SnapshotPart& part, NodeNumber from) const;
  // Whether the session must be aborted, because the sender has restarted, the sender's session has
  // changed or ended, or a local merge failed.
  bool should_abort(const pb::SnapshotPart& part, const crdt::ReplicaId& from) const;
  // Returns false if `part` is not the next one.
  bool begin_part(const pb::SnapshotPart& part, const crdt::ReplicaId& from);
  // Buffers the part's replication log records, except for dots in `local_clock`. Returns false if
  // a record is malformed or belongs to a bucket created after `epoch`.
  bool buffer_log(const pb::SnapshotPart& part, uint64_t epoch,
                  const crdt::VnodeClock& local_clock);
  // Completes the current part. The next part is not requested before `due_us`.
  void end_part(bool last, uint64_t due_us);

  // ---- merging entries, from the snapshot or from other messages, during the transfer
  //
  // Provides the dots that a local entry has implicitly seen in addition to its stored context:
  // `base`, plus the snapshot's base if the entry was merged from the snapshot. Both constructor
  // arguments must outlive the object.
  class ImplicitContext {
   public:
    ImplicitContext(const IncomingSnapshot& snapshot, const crdt::VersionVector& base);
    const crdt::VersionVector& for_entry(const KeyTask& key, std::string_view subkey) const;

   private:
    const Session* session_;
    const crdt::VersionVector& base_;
    crdt::VersionVector base_with_snapshot_;
  };
  // Removes the dots implied by the snapshot's base from `merged_context`, subject to the two
  // exceptions in the file comment.
  void shorten_context(const MergeTask& merge, const crdt::VersionVector& old_context,
                       crdt::VersionVector* merged_context) const;
  // Whether every entry that the dot touched was merged with its full context. Such a dot can be
  // added to the vnode clock before the transfer ends (D5), which avoids buffering a hot key's log
  // records.
  bool can_add_to_clock(const KeyTask& key, const LoggedDot& logged_dot) const;
  // Remembers the entries that `task` has merged, if they came from the snapshot.
  void record_merge(const KeyTask& task);
  // A failed merge of snapshot data invalidates the snapshot. Anti-entropy resends other data.
  void record_merge_failure(const MergeTask& merge);

  // ---- completion
  //
  // Whether all parts have arrived. New key tasks are then paused until the parts are durable and
  // the final batch is built.
  bool has_all_parts() const { return session_ && session_->phase != Phase::kParts; }
  // Enters the phase that compares local entries with the snapshot. Returns false if already in it.
  bool begin_comparison();
  bool has_merged(std::string_view name) const { return session_->merged_names.contains(name); }
  void add_local_only_entry(std::string_view name, SharedEntry entry);
  // Returns SnapshotTail::redis_keys[key], creating it if necessary.
  KeyState& redis_key(const std::string& key) { return session_->tail.redis_keys[key]; }
  const crdt::ReplicaId& sender() const { return session_->sender; }
  bool is_intact() const { return !session_->merge_failed; }
  const SnapshotTail& tail() const { return session_->tail; }
  // Ends the session, whether complete or aborted, and returns the data for the final batch.
  SnapshotTail end();

  void check_invariants() const;

 private:
  // The phases are: receiving parts, waiting for their merges to become durable, and scanning for
  // local entries that the snapshot lacks.
  enum class Phase : uint8_t { kParts, kMerging, kComparison };

  // A new session restarts the transfer from the beginning.
  struct Session {
    Session() = default;  // for decoding a checkpoint
    Session(NodeNumber source, uint64_t id) : from(source), receiver_session(id) {}

    NodeNumber from = 0;
    uint64_t receiver_session = 0;
    uint64_t session = 0;  // the sender's session ID; 0 before the first part
    crdt::ReplicaId sender;
    Phase phase = Phase::kParts;
    uint64_t part = 0;  // index of the next part
    uint64_t requested_us = 0;
    uint32_t attempts = 0;       // requests sent for this part
    uint64_t due_us = 0;         // earliest time to request the next part
    NameSet merged_names;        // entries merged from the snapshot
    NameSet names_with_context;  // the subset of `merged_names` that arrived with dots
    bool merge_failed = false;   // an entry was not merged because a local read failed
    SnapshotTail tail;
    VORDB_FIELDS(Session, from, receiver_session, session, sender, phase, part, requested_us,
                 attempts, due_us, merged_names, names_with_context, merge_failed, tail)
  };

  bool is_from_snapshot(const MergeTask& merge) const {
    return session_ && merge.snapshot_session_id == session_->receiver_session;
  }

  NodeNumber queued_source_ = 0;
  std::optional<Session> session_;
  VORDB_FIELDS(IncomingSnapshot, queued_source_, session_)
};

}  // namespace vordb::vnode

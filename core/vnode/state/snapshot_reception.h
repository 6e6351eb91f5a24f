// The snapshot that a vnode receives or wants (D16): which parts belong to it, what is requested
// and when, what its entries have seen, and what is left to be settled when all parts have come.
//
// Entries are merged as they come. Until the snapshot ends, those that were merged count as having
// seen all that its base covers, so their contexts need not say that. This saves writing each
// context with its entry, and stripping it when the snapshot has ended. If the snapshot is given
// up, these entries have seen less, and are merged with the next one. But an entry that comes with
// dots is given its context, and no entry loses a context that it had: settled dots are never sent
// again, so what they removed must stay removed.
#pragma once

#include <cstdint>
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
#include "core/vnode/state/causal_delta.h"
#include "core/vnode/state/tasks.h"

namespace vordb::pb {
class SnapshotPart;
class SnapshotPull;
}  // namespace vordb::pb

namespace vordb::vnode {

// A compact set of names that answers only membership queries. It stores 128-bit hashes, because a
// snapshot may name millions of entries.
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

// What is settled at the end, in one batch.
struct SnapshotRest {
  crdt::VnodeClock clock;
  crdt::VersionVector base;
  // The snapshot's log records of dots that no part has settled. They stay in memory until the end,
  // because they may be stored only together with the clock.
  std::vector<CausalDelta::Key> log;
  std::vector<crdt::Dot> voids;
  // Entries held here that the snapshot lacks, by name.
  std::vector<std::pair<std::string, SharedEntry>> surplus;
  VORDB_FIELDS(SnapshotRest, clock, base, log, voids, surplus)
};

class SnapshotReception {
  struct Session;

 public:
  // A snapshot is being received.
  bool under_way() const { return session_.has_value(); }
  // The owner whose snapshot is wanted and waits for its turn; 0: none.
  NodeNumber wanted() const { return wanted_; }
  void want(NodeNumber from) { wanted_ = from; }
  void begin(NodeNumber from, uint64_t receiver_session);
  // The owner that sends the snapshot.
  NodeNumber from() const { return session_->from; }

  // ---- requests
  // Requests the next part.
  void ask(uint64_t now_us, pb::SnapshotPull* pull);
  // The next part is due, or its request was not answered.
  bool must_ask(uint64_t now_us, const VnodeKnobs& knobs) const;
  // So many requests for one part were not answered that the session is over.
  bool is_unanswered(uint64_t now_us, const VnodeKnobs& knobs) const;

  // ---- parts
  bool expects(const pb::SnapshotPart& part, NodeNumber from) const;
  // The session is over: the sender has begun another one or has none, or an entry is lacking here.
  bool is_ended_by(const pb::SnapshotPart& part, const crdt::ReplicaId& from) const;
  // False: it is not the next part.
  bool begin_part(const pb::SnapshotPart& part, const crdt::ReplicaId& from);
  // Keeps what the part has of the dot log, without dots that are `settled` here. False: it names a
  // bucket of a later epoch than this, or is ill-formed.
  bool take_log(const pb::SnapshotPart& part, uint64_t epoch, const crdt::VnodeClock& settled);
  // The next one is not requested before `due_us`.
  void end_part(bool last, uint64_t due_us);

  // ---- merges, of entries from any owner
  // What the entries held here have seen beside their contexts, where the clock has this base. It
  // is for one merge: both must outlive it.
  class Seen {
   public:
    Seen(const SnapshotReception& reception, const crdt::VersionVector& base);
    const crdt::VersionVector& by(const KeyTask& key, std::string_view subkey) const;

   private:
    const Session* session_;
    const crdt::VersionVector& base_;
    crdt::VersionVector with_snapshot_;
  };
  // Removes from a context after the merge what need not be said in it.
  void shorten(const MergeTask& merge, const crdt::VersionVector& before,
               crdt::VersionVector* after) const;
  // Whether each entry that the dot touched was merged with its context. Such a dot can be settled
  // before the end (D5), which keeps the log of a hot key out of memory.
  bool can_settle(const KeyTask& key, const LoggedDot& logged) const;
  void note_merged(const KeyTask& task);
  // Gossip brings the entries again, but not those of a snapshot: it does not count without them.
  void note_failed(const MergeTask& merge);

  // ---- the end
  // All parts have come. Key tasks are held back until the parts are durable and the end is merged.
  bool is_ending() const { return session_ && session_->phase != Phase::kParts; }
  // From now on the entries held here are compared with the snapshot. False: they are already.
  bool begin_comparison();
  bool has_merged(std::string_view name) const { return session_->merged.contains(name); }
  void add_surplus(std::string_view name, SharedEntry entry);
  const crdt::ReplicaId& sender() const { return session_->sender; }
  bool is_whole() const { return !session_->lacking; }
  const SnapshotRest& rest() const { return session_->rest; }
  SnapshotRest end();

  void check() const;

 private:
  enum class Phase : uint8_t { kParts, kMerging, kComparison };

  // Progress belongs to one session: a new one starts from nothing.
  struct Session {
    Session(NodeNumber of, uint64_t number) : from(of), receiver_session(number) {}

    NodeNumber from = 0;
    uint64_t receiver_session = 0;
    uint64_t session = 0;    // 0: not answered yet
    crdt::ReplicaId sender;  // replica id of the snapshot sender
    Phase phase = Phase::kParts;
    uint64_t part = 0;  // the next one to come
    uint64_t asked_us = 0;
    uint32_t asked = 0;    // number of requests for this part
    uint64_t due_us = 0;   // the next part is not requested before this time
    NameSet merged;        // entries of the snapshot
    NameSet with_context;  // those of them that came with dots
    bool lacking = false;  // a read failed here, and an entry was not merged
    SnapshotRest rest;
    VORDB_FIELDS(Session, from, receiver_session, session, sender, phase, part, asked_us, asked,
                 due_us, merged, with_context, lacking, rest)
  };

  bool brought(const MergeTask& merge) const {
    return session_ && merge.fetch == session_->receiver_session;
  }

  NodeNumber wanted_ = 0;
  std::optional<Session> session_;
  VORDB_FIELDS(SnapshotReception, wanted_, session_)
};

}  // namespace vordb::vnode

// The state that all features of a vnode (one replica of a partition) share: its role, the merged
// mutations, the writes in progress, and what it knows of the other owners. The state that only one
// feature needs is private to that feature.
//
// The vnode clock is the set of all dots that the vnode has merged. Owners periodically report it
// to each other in announcements. The fence is a table of each node's latest replica ID, which a
// new vnode must learn before it is activated. A complete vnode has a full copy of the partition.
// Rules such as D1 are in docs/internals/replication.md, and those such as C22 in membership.md.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "core/api/node_options.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/vnode_clock.h"
#include "core/storage/record_keys.h"
#include "core/vnode/peers/peer_view_table.h"
#include "core/vnode/peers/roles.h"
#include "core/vnode/peers/stable_time.h"
#include "core/vnode/peers/vnode_time.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/durable_state.h"
#include "core/vnode/state/hlc_upper_bound.h"
#include "core/vnode/state/journaled_dots.h"
#include "core/vnode/state/key_observers.h"
#include "core/vnode/state/lifecycle.h"
#include "core/vnode/state/task_table.h"
#include "core/vnode/state/uncommitted_writes.h"
#include "core/vnode/state/unstripped_entries.h"

namespace vordb::pb {
class VnodeState;
}

namespace vordb::vnode {

// The identity and initial hybrid logical clock (HLC) value of a new vnode. The first three fields
// form its replica ID (crdt::ReplicaId), which changes whenever the vnode starts.
struct VnodeInit {
  NodeNumber node = 0;
  uint64_t incarnation = 0;
  uint64_t generation = 0;
  OpId first_op = 1;  // earlier vnodes of this partition used lower operation IDs
  Hlc hlc_floor;      // upper bound on the timestamps of earlier generations
  VORDB_FIELDS(VnodeInit, node, incarnation, generation, first_op, hlc_floor)
};

struct SharedState {
  SharedState() = default;  // for decoding a checkpoint
  SharedState(PlacementId placement, const VnodeInit& init, const Configuration& configuration);

  PlacementId id;  // the partition and the replication factor
  crdt::ReplicaId self;
  Roles roles;

  // The current state, including uncommitted changes.
  crdt::VnodeClock clock;
  ReplicaStatus status;
  VnodeTime time;
  UnstrippedEntries unstripped_entries;  // entries that still store the dots that they have seen
  DotLog log;                            // the mutations that some owner may lack
  JournaledDots journaled;               // the part of the log that has no rows on disk
  Lifecycle lifecycle;
  // The state as of the last durable write batch. Clients and other nodes see only this (D1).
  DurableState durable;

  // The progress of the other owners.
  PeerViewTable peers;
  std::map<NodeNumber, Hlc> offline_since;  // the peers that no message reaches
  // The time up to which this owner has allowed a home to stamp the writes of fenced databases.
  uint64_t granted_bound_ms = 0;
  StableTime stable_time;  // all mutations up to this time are merged

  // Work in progress.
  UncommittedWrites uncommitted;
  TaskTable tasks;
  KeyObservers observers;
  bool needs_scrub = false;  // a peer's entry has differed from the local one without a cause (D24)
  // The entry_name_hash() of the entries that a scrub suspects. Any update of one removes it (D22).
  std::set<uint64_t> watched_entries;
  void record_update(const KeyTask& task, std::string_view subkey) {
    if (!watched_entries.empty()) [[unlikely]]
      watched_entries.erase(entry_name_hash(entry_name(task.bucket, task.key, subkey)));
  }

  // The owner of which this vnode is a copy that awaits its scrub, or 0 (D25).
  NodeNumber unverified_source(const NodeOptions& options) const {
    return status.copied_from != 0 && options.scrub_interval_ms != 0 &&
                   contains(roles.owners, status.copied_from)
               ? status.copied_from
               : 0;
  }
  // The keys, cut to kMaxDisputedKeyBytes, in which this unverified copy and its source differ from
  // another owner. The copy must not confirm its source's version (D25).
  static constexpr size_t kMaxDisputedKeyBytes = 1024;
  std::set<std::pair<BucketId, std::string>> disputed_keys;
  bool is_disputed(BucketId bucket, std::string_view key) const {
    return !disputed_keys.empty() &&
           disputed_keys.contains({bucket, std::string(key.substr(0, kMaxDisputedKeyBytes))});
  }

  // Whether this former owner lacks a full copy, and so needs a snapshot before it can hand off its
  // data (C22).
  bool needs_snapshot_to_drain() const { return roles.is_draining && !status.is_complete; }
  // Whether the data has been or is being erased. The vnode then ignores all events.
  bool is_erased() const { return lifecycle.is_dropping() || lifecycle.is_dropped(); }
  bool is_corrupt() const { return lifecycle.is_corrupt(); }
  // Whether this owner deduplicates retries and has every stored request result, so that an unknown
  // idempotency key must belong to a new request (D17). `idempotency_owner_since` is the epoch in
  // which it took over, and `results_since_epoch` is set to it once the earlier results have
  // arrived.
  bool has_all_results() const {
    return roles.is_idempotency_owner &&
           status.results_since_epoch == roles.idempotency_owner_since;
  }
  // Whether this node has stopped deduplicating idempotency keys but has stored results that are
  // not durable yet. Until they are, it must not announce its vnode clock, because the owner that
  // takes over would assume that this clock covers all results (D17).
  bool has_pending_results() const;
  // Whether no other node has or will receive data of this partition.
  bool is_sole_owner() const { return roles.peers.empty() && roles.is_owner; }
  // Whether every mutation in `past` is durable or in an uncommitted write batch. Unlike `clock`,
  // the durable token also covers sealed replica IDs as a whole, as the tokens of clients do.
  bool has_applied(const crdt::CausalPast& past) {
    const crdt::CausalPast& durable_past = durable.token(id)->decoded.past;
    if (durable_past.covers(past)) return true;
    crdt::CausalPast applied(clock);
    applied.join(durable_past);
    return applied.covers(past);
  }
  // Whether a mutation may overwrite an entry without reading it, which requires a vnode clock
  // without gaps and no entries with a stored causal context.
  bool allows_blind_writes() const { return unstripped_entries.empty() && clock.is_contiguous(); }
  // Whether this vnode has every acknowledged write that could have extended a TTL beyond `expiry`
  // (D12).
  bool has_all_renewals(const Bucket& bucket, Hlc expiry, const Configuration& configuration) const;
  // Whether this vnode durably has all writes that its site acknowledged under lower versions
  // (C40).
  bool has_writes_before(uint64_t partition_version) const;
  // Whether a peer that is not `suspected` has announced more mutations of this site that the vnode
  // lacks than are usually in flight.
  bool has_site_backlog(std::span<const NodeNumber> suspected) const;
  // Whether a newer generation of this vnode exists, which means that this one runs from a cloned
  // disk or a restored backup.
  bool is_superseded() const { return status.fence.is_retired(self); }
  bool is_idle() const { return tasks.is_idle() && uncommitted.empty(); }
  // The highest timestamp that may be announced. A sole owner has no peers, and therefore no limit.
  Hlc hlc_upper_bound(const HlcUpperBound& shard_bound) const {
    return is_sole_owner() ? Hlc{UINT64_MAX} : shard_bound.durable_bound();
  }
  PeerContext peer_context(const Configuration& configuration) const {
    return {roles, durable.status.fence, configuration};
  }
  // The content of this vnode's announcement, without its HLC timestamp.
  PeerView own_view(const Configuration& configuration) const;
  // Whether all owners have announced the same mutations, and neither garbage collection nor a
  // scrub on this vnode is waiting for the stable time to advance.
  bool is_converged(const Configuration& configuration) const;
  // For each node in Roles::receivers, the number of durable mutations that it has not confirmed.
  std::vector<std::pair<NodeNumber, uint64_t>> unacknowledged_dots() const;
  // Builds the on-disk state record. A dropped vnode's record has only the replica ID and a flag.
  pb::VnodeState to_record(bool is_dropped) const;

  // Returns the dots that all other current and future owners have announced, and will therefore
  // never request (D15). Trims the part of the log that needs no disk access to do so.
  crdt::VersionVector trim_log_in_memory(const Configuration& configuration);
  void update_roles(const Configuration& configuration);
  // Hashes all state that affects future behavior. Metrics are excluded, and operation IDs are
  // hashed relative to the next one, so that equivalent states have equal fingerprints.
  void add_to(Fingerprint& fingerprint) const;
  void check_invariants() const;
  VORDB_FIELDS(SharedState, id, self, roles, clock, status, time, unstripped_entries, log,
               journaled, lifecycle, durable, peers, offline_since, granted_bound_ms, stable_time,
               uncommitted, tasks, observers, needs_scrub, watched_entries, disputed_keys)
};

}  // namespace vordb::vnode

// The state of a vnode: its data structures, each with a header of its own, and the work under way.
// The code that reads and changes the state is in the parts (part.h).
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/configuration.h"
#include "core/crdt/vnode_clock.h"
#include "core/vnode/peers/catch_up_state.h"
#include "core/vnode/peers/own_announcements.h"
#include "core/vnode/peers/peer_progress.h"
#include "core/vnode/peers/peers.h"
#include "core/vnode/peers/roles.h"
#include "core/vnode/peers/stable_time.h"
#include "core/vnode/peers/vnode_time.h"
#include "core/vnode/state/coordinator_requests.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/durable_cut.h"
#include "core/vnode/state/hlc_upper_bound.h"
#include "core/vnode/state/lifecycle.h"
#include "core/vnode/state/scans.h"
#include "core/vnode/state/scrub_progress.h"
#include "core/vnode/state/snapshot_reception.h"
#include "core/vnode/state/snapshot_sessions.h"
#include "core/vnode/state/task_table.h"
#include "core/vnode/state/uncommitted_writes.h"
#include "core/vnode/state/unstripped_entries.h"

namespace vordb::pb {
class VnodeState;
}

namespace vordb::vnode {

// The identity and the clock with which a vnode starts.
struct Birth {
  NodeNumber node = 0;
  uint64_t incarnation = 0;
  uint64_t life = 0;
  OpId first_op = 1;  // operations of earlier vnodes of this placement have lower ids
  Hlc above;          // no earlier life used a later time
  VORDB_FIELDS(Birth, node, incarnation, life, first_op, above)
};

struct State {
  // An empty vnode.
  State(PlacementId placement, const Birth& birth, const Configuration& configuration);

  PlacementId id;
  crdt::ReplicaId self;
  Roles roles;

  // The data, with all changes up to the open commit group.
  crdt::VnodeClock clock;
  ReplicaStatus status;
  VnodeTime time;
  UnstrippedEntries unstripped;
  DotLog log;
  Lifecycle lifecycle;
  // The durable part of that: clients and other nodes are told nothing else (D1).
  DurableCut durable;

  // The other owners: what they have announced, and what they were told.
  Peers peers;
  StableTime stable;
  OwnAnnouncements announced;
  PeerProgress progress;
  CatchUpState catch_up;

  // Moves of the placement, and snapshots.
  SnapshotReception reception;
  SnapshotSessions snapshot_sessions;  // of the snapshots being sent

  // Work under way.
  UncommittedWrites uncommitted;
  TaskTable tasks;
  Scans scans;
  CoordinatorRequests requests;

  ScrubProgress scrub;

  // A former owner that never held all data: it cannot hand over its entries before it does (C22).
  bool lacks_the_rest() const { return roles.draining && !status.complete; }
  // The data is erased or being erased, and the vnode takes part in nothing.
  bool gone() const { return lifecycle.dropping() || lifecycle.dropped(); }
  bool corrupt() const { return lifecycle.corrupt(); }
  // This owner knows every answer that was given, so an unknown request token is a new one (D17).
  bool knows_answers() const {
    return roles.answers_tokens && status.answers_since == roles.answering_since;
  }
  // This node no longer answers request tokens, and some answers that it gave are not durable yet.
  // It announces nothing meanwhile: the present answering owner would take the announced clock for
  // all that was answered (D17).
  bool owes_answers() const;
  // No other node holds, or is to hold, data of this placement.
  bool sole_owner() const { return roles.others.empty() && roles.owner; }
  // Without unstripped entries and without gaps in the clock, a new mutation can be merged with an
  // entry that was not read.
  bool clean() const { return unstripped.empty() && clock.contiguous(); }
  // Other owners may hold many writes that this one lacks: it is catching up, or has received no
  // announcement since its start (D18).
  bool stale() const { return catch_up.active() || (peers.empty() && !roles.others.empty()); }
  // A newer life of this vnode is known: this one is a clone or a restored backup.
  bool superseded() const { return status.fence.retired(self); }
  size_t waiting() const { return tasks.size() + uncommitted.groups(); }
  bool idle() const { return tasks.idle() && uncommitted.empty(); }
  // The time above which a restart begins. For a sole owner there is no limit, since no other owner
  // relies on it.
  Hlc hlc_upper_bound(const HlcUpperBound& of_shard) const {
    return sole_owner() ? Hlc{UINT64_MAX} : of_shard.durable();
  }
  PeerContext peer_context(const Configuration& configuration) const {
    return {roles, durable.status.fence, configuration};
  }
  // What it tells of itself.
  PeerView own_view(const Configuration& configuration) const;
  // As far as this owner knows, all owners hold the same data, and it waits for no stable time.
  bool settled(const Configuration& configuration) const;
  // How many of the dots held here each receiver has not announced yet.
  std::vector<std::pair<NodeNumber, uint64_t>> unacknowledged_dots() const;
  // The vnode's record on the disk. If the vnode `drops` its data, only the replica id is left.
  pb::VnodeState record(bool drops) const;

  void take_roles(const Configuration& configuration);
  // Adds all state that decides future behavior: no metrics, and operation ids only relative to the
  // next one, since equal states differ in them.
  void add_to(Fingerprint& fingerprint) const;
  // Asserts what holds between two steps.
  void check() const;
  VORDB_FIELDS(State, id, self, roles, clock, status, time, unstripped, log, lifecycle, durable,
               peers, stable, announced, progress, catch_up, reception, snapshot_sessions,
               uncommitted, tasks, scans, requests, scrub)
};

}  // namespace vordb::vnode

// The state that is private to the components of core/vnode/replication. Owners send each other
// announcements of the dots that they have merged. Gossip (anti-entropy) resends the missing ones
// from the dot log, a record of recent mutations, and a snapshot (a full copy) supplies older ones.
// Rules such as D18 are in docs/internals/replication.md, and those such as C12 in membership.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "core/vnode/peers/roles.h"
#include "core/vnode/replication/announcement_schedule.h"
#include "core/vnode/replication/causal_delta.h"
#include "core/vnode/replication/convergence_probe.h"
#include "core/vnode/replication/gossip_progress.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/task_table.h"

namespace vordb::vnode {

// A round of gossip (anti-entropy) to one peer.
struct GossipRound {
  NodeNumber to = 0;
  // The peer has no full copy of the partition. The round then stops at the first dot that is not
  // in the dot log, because the peer needs a snapshot anyway.
  bool is_peer_incomplete = false;
  std::optional<crdt::Dot> last;  // the round's last dot, if the round reached its dot limit
  bool is_requested = false;      // the peer requested this round to fetch its backlog
  VORDB_FIELDS(GossipRound, to, is_peer_incomplete, last, is_requested)
};

// Describes where to send new mutations that must arrive together with the mutations that they
// depend on. For example, a write must not arrive before the removal of its key's expired data.
struct DeltaWithDependencies {
  NodeNumber to = 0;
  std::vector<Origin> origins;  // coordinators waiting for acknowledgements
  VORDB_FIELDS(DeltaWithDependencies, to, origins)
};

// Reads mutations and their dependencies from disk, to send them to other owners. A KeyPush is a
// repair that a coordinator has requested.
struct CollectTask {
  static constexpr TaskKind kKind = TaskKind::kCausalDelta;
  bool is_background() const { return std::holds_alternative<GossipRound>(purpose); }

  std::variant<GossipRound, DeltaWithDependencies, KeyPush> purpose;
  CausalDelta causal_delta;
  VORDB_FIELDS(CollectTask, purpose, causal_delta)
};

// Holds the tasks that wait for a disk read. Also counts the entries that the tasks for clients'
// requests hold, which share a budget.
class ParkedCollectTasks {
 public:
  void park(OpId read, CollectTask&& task) {
    foreground_entries_ += count_entries(task);
    tasks_.park(read, std::move(task));
  }
  CollectTask unpark(OpId read) {
    CollectTask task = tasks_.unpark(read);
    foreground_entries_ -= count_entries(task);
    return task;
  }
  size_t foreground_entries() const { return foreground_entries_; }

 private:
  static size_t count_entries(const CollectTask& task) {
    return task.is_background() ? 0 : task.causal_delta.entry_count();
  }

  ParkedTasks<CollectTask> tasks_;
  size_t foreground_entries_ = 0;
  VORDB_FIELDS(ParkedCollectTasks, tasks_, foreground_entries_)
};

// A catch-up fetches a backlog of missed mutations from one peer in batches (D18).
struct CatchUpState {
  enum class Phase : uint8_t {
    kIdle,
    kQueued,     // waiting for the shard's concurrency or rate limit
    kRequested,  // waiting for the next batch of mutations
    kMerging,    // waiting for the received mutations to become durable
  };
  struct Session {
    Phase phase = Phase::kIdle;
    NodeNumber source = 0;      // the peer that sends the mutations
    uint64_t deadline_us = 0;   // monotonic time at which the current phase times out
    crdt::VnodeClock batch;     // in kMerging: the mutations being merged
    uint64_t requested_us = 0;  // in kRequested: when the request was sent
    VORDB_FIELDS(Session, phase, source, deadline_us, batch, requested_us)
  };

  bool is_active() const { return session.phase != Phase::kIdle; }

  Session session;
  // For each peer, the first mutation in its last report that this vnode lacked. If it is still
  // missing at the next report, a catch-up begins.
  std::map<NodeNumber, crdt::Dot> first_missing;
  VORDB_FIELDS(CatchUpState, session, first_missing)
};

class ReplicationState {
 public:
  bool is_catching_up() const { return catch_up_.is_active(); }
  bool is_catching_up_from(std::span<const NodeNumber> sources) const {
    return is_catching_up() && contains(sources, catch_up_.session.source);
  }
  // Whether an announcement is due because the vnode has just started or the owners have changed.
  bool has_urgent_announcement() const { return announcements_.is_urgent(); }
  // Whether all peers have been sent an announcement with this hash.
  bool has_broadcast(uint32_t content_hash) const {
    return !announcements_.is_first_broadcast_pending() &&
           announcements_.is_last_broadcast(content_hash);
  }
  // Whether DeltaSender::run_queued_tasks() has work.
  bool has_queued_tasks() const { return !queued_tasks_.empty(); }
  // Whether a message for a peer is about to be read from disk.
  bool is_sending() const { return has_queued_tasks() || gossip_.in_any_round(); }

  // Adapts to new roles. `old_partition_version` is the version of the previous ones.
  void update_roles(const Roles& roles, uint64_t old_partition_version) {
    // A move of the partition to new owners counts only announcements made under its version.
    if (roles.partition_version != old_partition_version) announcements_.mark_urgent();
    gossip_.retain_peers(roles.peers);
    std::erase_if(catch_up_.first_missing,
                  [&](const auto& peer) { return !contains(roles.peers, peer.first); });
  }

 private:
  friend class AckSender;
  friend class Announcer;
  friend class CatchUp;
  friend class CausalDeltaReader;
  friend class DeltaSender;
  friend class Gossip;

  AnnouncementSchedule announcements_;
  GossipProgress gossip_;
  CatchUpState catch_up_;
  ConvergenceProbe probe_;
  TaskQueue<CollectTask> queued_tasks_;  // they run once the current event has been handled
  ParkedCollectTasks parked_tasks_;
  std::vector<AckWaiter> delayed_acks_;  // they wait for a newer configuration (C12)
  VORDB_FIELDS(ReplicationState, announcements_, gossip_, catch_up_, probe_, queued_tasks_,
               parked_tasks_, delayed_acks_)
};

}  // namespace vordb::vnode

// A vnode (virtual node) stores one node's replica of a partition. It applies mutations, serves
// reads, replicates and collects garbage according to rules D1 to D27 of
// docs/internals/replication.md. Buckets with different replication factors use separate vnodes, so
// a vnode is identified by a *placement*: a partition and a replication factor. The nodes that
// store a placement are its *owners*. Each owner regularly sends the others an *announcement*,
// which lists the mutations that it has.
//
// A vnode is a deterministic state machine that can be copied and hashed. It runs on one shard
// (thread) and keeps no references to it. Instead, most methods take a Turn, which provides the
// disk, network, clock and configuration for one iteration of the shard's event loop. Changes are
// collected in a write batch, and clients and other nodes see them only once they are durable (D1).
//
// The code is organized by feature. Each feature has private state, and components that operate on
// it and on the state that all features share. dispatcher.h connects them.
//
//   write/        executes clients' mutations
//   read/         serves reads and key listings
//   replication/  exchanges deltas, announcements and gossip (repairs) with the other owners
//   home/         decides which owner executes Redis commands
//   snapshot/     transfers a full copy where gossip is insufficient
//   gc/           deletes data that no owner needs any more
//   scrub/        compares entries with the other owners, and repairs them
//   handoff.h     joins and leaves the placement's owners
//   recovery.h    restores the state at startup
//
//   common/       the code that the features share: loading a key and committing its changes
//   state/        the shared state: the vnode clock, the log, tasks and writes in progress
//   peers/        the shared knowledge of the other owners
// Rules such as D1 are in docs/internals/replication.md, and those such as C19 in membership.md.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "core/api/cached_read.h"
#include "core/api/messages.h"
#include "core/api/receiver_state.h"
#include "core/base/fields.h"
#include "core/vnode/common/turn.h"
#include "core/vnode/dispatcher.h"
#include "core/vnode/state/shared_state.h"

namespace vordb {
namespace pb {
class PeerMessage;
}  // namespace pb
}  // namespace vordb

namespace vordb::vnode {

struct StoredVnode;

class Vnode {
 public:
  Vnode();  // for decoding a checkpoint
  // Creates an empty vnode. If an earlier vnode of the placement was dropped, `init.generation`
  // must be higher than that vnode's.
  Vnode(PlacementId id, const VnodeInit& init, const Configuration& configuration);
  // These are not inline, so that the code of the state's containers is compiled only once.
  Vnode(const Vnode&);
  Vnode(Vnode&&) noexcept;
  Vnode& operator=(const Vnode&) = default;
  Vnode& operator=(Vnode&&) = default;
  ~Vnode();

  // Restores the state that was stored before the restart, using blocking reads. Call only at
  // startup. Returns Unavailable on an I/O error; a corrupt index only marks the vnode as corrupt.
  absl::Status recover(const StoredVnode& stored, Turn& turn);

  // Each step() overload handles one event: a request from a coordinator, a message from another
  // owner, or the completion of a disk operation. Replies are added to `turn.outbox`.
  void step(KeyMutation&& mutation, Turn& turn);
  void step(KeyRead&& read, Turn& turn);
  void step(KeyList list, Turn& turn);
  void step(KeyPush push, Turn& turn);
  void step(const HomeProbe& probe, Turn& turn);
  void step(HomeStatus&& status, Turn& turn);
  void step(const pb::PeerMessage& message, Turn& turn);
  void step(DiskEvent event, Turn& turn);
  // Serves a read from the cache. Returns nullopt if the caller must send a KeyRead instead.
  std::optional<CachedKey> find_cached(const CachedRead& read, Turn& turn);
  // Classifies the state in which this vnode would receive `message`, such as dropped or corrupt.
  ReceiverState state_for(const pb::PeerMessage& message, const Configuration& configuration) const;
  // Updates the owners from the new configuration and erases the data of dropped buckets.
  void on_configuration_change(Turn& turn);
  // Called every sync interval to announce changes, collect garbage and check replica consistency.
  void tick(Turn& turn);
  // Sends an announcement to all peers and requests theirs.
  void announce_to_all(Turn& turn);
  // Returns a hash of the last announcement with the current timestamps, which the shard includes
  // in its heartbeat. Returns nullopt if the vnode has changed and must send a full announcement.
  std::optional<VnodeHeartbeat> make_heartbeat(Turn& turn) const;
  // Makes a home fetch the writes of its peers before it executes further Redis commands (H2).
  void repeat_home_barrier(Turn& turn) { dispatcher(turn).home().repeat(); }
  // Begins a scrub now: compares the data with that of every other owner, using hashes.
  // See ScrubCommand for `trusted_node`.
  void scrub(NodeNumber trusted_node, Turn& turn);
  // Records that `hlc` was announced, so that later mutations get a higher timestamp.
  void record_announced(Hlc hlc, const Instant& now) { state_.time.record_announced(hlc, now); }
  // Handles the make_heartbeat() of the peer `from`. Updates the peer's timestamps, or requests a
  // full announcement if the hash differs from that of the last one received.
  void on_vnode_heartbeat(NodeNumber from, const VnodeHeartbeat& digest, uint64_t epoch,
                          Turn& turn);
  // Called every sweep interval. Begins garbage-collecting expired and deleted entries, and old
  // results of idempotent requests.
  void sweep(Turn& turn);
  // Does work that cannot wait for tick(). Called every kPollIntervalUs while needs_poll() is true.
  void poll(Turn& turn);
  bool needs_poll() const;
  // Continues background work that the shard's BackgroundLimits may have throttled: fetching missed
  // mutations, or a garbage collection scan that has fallen behind.
  void resume_backlog(Turn& turn);
  bool has_backlog() const { return is_catching_up() || features_.gc.has_backlog(); }
  // Makes the previous segment of the shard's journal unnecessary. Call before flush().
  void checkpoint(Turn& turn);
  bool needs_checkpoint(uint64_t segment) const {
    return state_.journaled.has_records_before(segment) ||
           state_.journaled.has_stale_clock_before(segment);
  }
  // Has flush() commit a batch even if the vnode has no changes, to carry the journal's writes.
  void request_flush(Turn& turn) { Component(state_, turn).open_group(); }
  // Submits the current write batch to the disk. Called at the end of the event loop iteration.
  void flush(Turn& turn);

  PlacementId id() const { return state_.id; }
  const crdt::ReplicaId& self() const { return state_.self; }
  const Roles& roles() const { return state_.roles; }
  // Whether this future owner has copied enough data for the change of owners to complete (C19).
  bool is_caught_up() const { return state_.lifecycle.is_caught_up(roles().move_epoch); }
  // Whether all data was handed off and durably erased. The vnode may then be replaced.
  bool is_dropped() const { return state_.lifecycle.is_dropped(); }
  // Whether the vnode has neither data nor a role in the configuration.
  bool is_unused() const {
    return !roles().is_serving() && !roles().is_draining && !has_data() && !is_dropped() &&
           is_idle() && !state_.durable.has_batch;
  }
  bool has_data() const { return !state_.durable.clock.empty(); }
  const crdt::VnodeClock& durable_clock() const { return state_.durable.clock; }
  Hlc highest_hlc() const { return state_.time.last(); }
  // The timestamp up to which this vnode has merged all mutations of all owners (D10).
  Hlc stable_time() const { return state_.stable_time.local; }
  bool is_corrupt() const { return state_.is_corrupt(); }
  // Whether the vnode has learned each node's latest replica ID. It needs them to reject messages
  // from earlier processes, so it accepts no data until then (D8).
  bool is_activated() const { return state_.status.is_activated; }
  // Whether the vnode has received enough data from the other owners to serve single-replica reads.
  bool can_serve_reads() const { return state_.status.can_serve_reads; }
  // The number of entries with causality metadata that garbage collection has yet to remove (D6).
  // Entries beyond the memory limit of the index count as one.
  size_t unstripped_entries() const { return state_.unstripped_entries.size(); }
  // Whether all owners have announced the same mutations, and neither garbage collection nor a
  // scrub on this vnode is waiting for the stable time to advance.
  bool is_converged(const Configuration& configuration) const {
    return state_.is_converged(configuration);
  }
  bool is_fetching_snapshot() const { return features_.snapshot.is_fetching(); }
  bool is_catching_up() const { return features_.replication.is_catching_up(); }
  // Whether the vnode may lack many writes of its own site: it knows of them, or cannot know yet
  // which it has missed. Any single peer may be the only one that has a write, so it needs an
  // announcement from each that is not `suspected`.
  bool lags_behind_site(std::span<const NodeNumber> suspected) const;
  // An upper bound on the number of replication log records. It is too high after a restart.
  uint64_t dot_log_records() const;
  bool is_scrubbing() const { return features_.scrub.in_progress(); }
  // For each node that this vnode replicates to, the number of mutations that it has not confirmed.
  std::vector<std::pair<NodeNumber, uint64_t>> unacknowledged_dots() const {
    return state_.unacknowledged_dots();
  }
  // The number of garbage collection candidates that the last complete scan found.
  uint64_t due_entries() const { return features_.gc.due_entries(); }
  bool is_idle() const { return state_.is_idle() && features_.gate.is_idle(); }
  const SharedState& state() const { return state_; }
  const FeatureStates& features() const { return features_; }

 private:
  Dispatcher dispatcher(Turn& turn) { return {state_, features_, turn}; }
  // Calls `handle` with a Dispatcher, and then runs all tasks that it has started.
  template <typename Handle>
  void run_event(Turn& turn, Handle&& handle);

  SharedState state_;
  FeatureStates features_;
  VORDB_FIELDS(Vnode, state_, features_)
};

}  // namespace vordb::vnode

// Passes each event of a vnode to the features that it concerns, and runs the tasks that they
// start. This is the only code that connects all features: it gives each component the state of its
// own feature, and the few facts that it needs about the others.
//
// Owners exchange *announcements*, which list the mutations that they have, and a *fence*, the
// latest replica ID of each node. An owner that lacks mutations receives them by *gossip*
// (anti-entropy), requests them in batches (*catch-up*), or fetches a full copy (*snapshot*).
// Rules such as D1 are in docs/internals/replication.md.
#pragma once

#include "core/vnode/gc/garbage_collector.h"
#include "core/vnode/handoff.h"
#include "core/vnode/home/home_barrier.h"
#include "core/vnode/home/quorum_gate.h"
#include "core/vnode/read/key_lister.h"
#include "core/vnode/read/reader.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/replication/announcer.h"
#include "core/vnode/replication/catch_up.h"
#include "core/vnode/replication/delta_sender.h"
#include "core/vnode/replication/gossip.h"
#include "core/vnode/replication/merger.h"
#include "core/vnode/scrub/scrubber.h"
#include "core/vnode/snapshot/snapshot_receiver.h"
#include "core/vnode/snapshot/snapshot_sender.h"
#include "core/vnode/write/writer.h"

namespace vordb::vnode {

struct FeatureStates {
  WriteState write;
  ReadState read;
  ReplicationState replication;
  SnapshotState snapshot;
  GarbageState gc;
  ScrubState scrub;
  HomeState home;
  GateState gate;
  VORDB_FIELDS(FeatureStates, write, read, replication, snapshot, gc, scrub, home, gate)
};

class Dispatcher : Component {
 public:
  Dispatcher(SharedState& shared, FeatureStates& features, Turn& current_turn)
      : Component(shared, current_turn), features_(features) {}

  // These functions implement those of Vnode (vnode.h). Call finish_event() afterwards.
  void on_mutation(KeyMutation&& mutation);
  void on_peer_message(const pb::PeerMessage& message);
  void on_heartbeat(NodeNumber from, const VnodeHeartbeat& digest, uint64_t epoch);
  void on_quorum_status(HomeStatus&& status);
  void on_disk_event(DiskEvent&& event);
  void on_configuration_change();
  void tick();
  void sweep();
  void poll();
  void resume_backlog();
  // Runs the tasks that the event has started, and checks the invariants.
  void finish_event();

  // A component must not be kept, because the facts that it was given may change.
  Reader reader() { return {*this, features_.read, home(), gate(), is_stale()}; }
  KeyLister lister() { return {*this, features_.read, home(), gate()}; }
  HomeBarrier home() { return {*this, features_.home, is_stale()}; }
  QuorumGate gate() { return {*this, features_.gate}; }
  Announcer announcer() { return {*this, features_.replication}; }
  DeltaSender delta_sender() { return {*this, features_.replication}; }
  Scrubber scrubber() { return {*this, features_.scrub, features_.snapshot.is_fetching()}; }

 private:
  Writer writer() { return {*this, features_.write, home(), gate(), is_stale()}; }
  AckSender ack_sender() { return {*this, features_.replication}; }
  Gossip gossip() { return {*this, features_.replication}; }
  CatchUp catch_up() {
    return {*this, features_.replication,
            features_.snapshot.is_fetching() || features_.snapshot.is_fetch_queued(),
            features_.home.is_waiting()};
  }
  Merger merger() {
    return {*this, features_.replication, features_.snapshot.merges(), collector()};
  }
  SnapshotSender snapshot_sender() { return {*this, features_.snapshot}; }
  SnapshotReceiver snapshot_receiver() {
    return {*this, features_.snapshot, merger(), collector()};
  }
  GarbageCollector collector() { return {*this, features_.gc}; }
  Handoff handoff() {
    return {*this, features_.snapshot, snapshot_receiver(), features_.replication.is_sending()};
  }

  // Whether this owner may lack many writes, because it is still fetching missed mutations or has
  // received no announcement since it started (D18). Lag behind other sites does not count (S9).
  bool is_stale() const {
    const std::vector<NodeNumber>& peers = vnode.roles.site_peers;
    return !peers.empty() && (features_.replication.is_catching_up_from(peers) ||
                              !vnode.peers.has_site_peer(vnode.roles));
  }

  void run_queued_tasks();
  void execute(std::vector<GatedRequest>&& requests);
  void poll_gate();
  // Runs a key task, and then those that have waited for its key, until one has to wait.
  void run_key_tasks(KeyTask& task, ReadResult* read_result);
  TaskStatus run_key_task(KeyTask& task, TaskInput input);
  void on_read_complete(OpId op, ReadResult& result);
  void on_durable(CommitGroup& group);

  void on_announcement(const pb::PeerMessage& message, const crdt::ReplicaId& from);
  void on_updates(const pb::PeerMessage& message, const crdt::ReplicaId& from);
  // Runs the work that depends on a peer's state. `update` only guides the repair of missing
  // mutations.
  void on_peer_update(NodeNumber from, const Announcer::PeerUpdate& update);

  FeatureStates& features_;
};

}  // namespace vordb::vnode

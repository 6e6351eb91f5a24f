// A vnode: one placement's state machine on one node. It mutates, merges, replicates, purges and
// answers reads for the keys of its partition by the rules D1 to D18 of docs/protocol.md.
//
// An actor is a value: copyable, comparable by fingerprint, changed only in its step functions.
// Only durable data leaves a vnode (D1). Until then a mutation is in a commit group, where only
// later mutations see it.
//
// The state of a vnode is in state.h. Its behavior is in the parts, which read and change that
// state within a turn:
//
//   tasks        task_runner          starts tasks, loads what they need, applies them
//                loads                reads what a task that changes a key needs
//                writes               adds changes to the open commit group
//   clients      mutations            checks a mutation and plans its reads
//                effects              applies it to its key
//                reads                answers reads of keys, and listings
//                acknowledgements     answers coordinators once data is durable
//   replication  deltas               sends each durable mutation at once, and repairs
//                gossip               sends what a peer lacks
//                causal_delta_reader  reads the causal deltas for these two
//                catch_up             requests a large backlog from one peer
//                merges               merges what other owners send
//                announcements        tells the other owners this one's clock and times
//                agreement            fence, seals and stable time, which follow from announcements
//                scrubbing            compares entries with those of the other owners
//   cleaning     garbage_collector    deletes what no owner will need again
//   moves        handover             joins and leaves the owners of the placement
//                snapshot_sender      sends snapshots to owners that lack too much for gossip
//                snapshot_receiver    requests and merges them
//   disk         commits              group commit
//                recovery             reads the state at start
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "core/api/cached_read.h"
#include "core/api/messages.h"
#include "core/api/receiver_state.h"
#include "core/base/fields.h"
#include "core/vnode/state.h"
#include "core/vnode/turn.h"

namespace vordb {
namespace pb {
class PeerMessage;
}  // namespace pb
}  // namespace vordb

namespace vordb::vnode {

struct Part;
struct StoredVnode;

class Vnode {
 public:
  // An empty vnode. If an earlier one of the placement was dropped, `birth.life` is above that
  // one's.
  Vnode(PlacementId id, const Birth& birth, const Configuration& configuration)
      : state_(id, birth, configuration) {}

  // Loads what an earlier life left on the disk, by reads that are allowed only at start.
  absl::Status recover(const StoredVnode& stored, Turn& turn);

  void step(KeyMutation&& mutation, Turn& turn);
  void step(KeyRead&& read, Turn& turn);
  std::optional<CachedKey> find_cached(const CachedRead& read, Turn& turn);
  void step(KeyList list, Turn& turn);
  void step(KeyPush push, Turn& turn);
  void step(const pb::PeerMessage& message, Turn& turn);
  // The state of this vnode with regard to this message, which comes from another vnode or a
  // coordinator.
  ReceiverState state_for(const pb::PeerMessage& message, const Configuration& configuration) const;
  void step(DiskEvent event, Turn& turn);
  // The configuration has changed: takes up the new roles, and erases the data of dropped buckets.
  void configuration_changed(Turn& turn);
  // Every sync interval: announces what has changed, collects garbage, and scrubs.
  void tick(Turn& turn);
  // Announces everything to all other owners, and asks for their announcements.
  void announce_to_all(Turn& turn);
  // This vnode's line in the shard's digest; nullopt if more than times has changed since the last
  // announcement.
  std::optional<IdleDigest> idle_digest(Turn& turn) const;
  // Begins a scrub with every other owner now.
  void scrub(Turn& turn);
  // `hlc` was announced: later mutations get a higher time.
  void told(Hlc hlc, const Instant& now) { state_.time.promise(hlc, now); }
  // The last announcement of `from` still holds, with the times of `word`. If its content was
  // another one, a new announcement is requested.
  void on_idle_digest(NodeNumber from, const IdleDigest& word, uint64_t epoch, Turn& turn);
  // Every sweep interval: begins to collect entries that are due, and old answers.
  void sweep(Turn& turn);
  // Every tick of the shard, while has_pulse(): work that does not wait for the sync interval.
  void pulse(Turn& turn);
  bool has_pulse() const;
  // Continues a catch-up or a garbage collection that may be waiting for the shard's limits.
  void resume_backlog(Turn& turn);
  bool has_backlog() const { return catching_up() || state_.scans.any_behind(); }
  // Commits the open commit group.
  void flush(Turn& turn);

  PlacementId id() const { return state_.id; }
  const crdt::ReplicaId& self() const { return state_.self; }
  const Roles& roles() const { return state_.roles; }
  // It holds enough data to count for the placement's move (C19).
  bool counts() const { return state_.lifecycle.counts_for(roles().move); }
  // All data was handed over and erased, durably: the vnode takes part in nothing and may be
  // replaced.
  bool dropped() const { return state_.lifecycle.dropped(); }
  // It holds nothing, and has no role in the configuration.
  bool stranger() const {
    return !roles().serves() && !roles().draining && !has_data() && !dropped() && idle() &&
           !state_.durable.any;
  }
  bool has_data() const { return !state_.durable.clock.empty(); }
  const crdt::VnodeClock& durable_clock() const { return state_.durable.clock; }
  Hlc highest_hlc() const { return state_.time.last(); }
  Hlc stable_time() const { return state_.stable.stable; }
  bool corrupt() const { return state_.corrupt(); }
  bool fenced() const { return state_.status.fenced; }
  bool synced() const { return state_.status.synced; }
  size_t unstripped_entries() const { return state_.unstripped.size(); }
  size_t waiting() const { return state_.waiting(); }
  // As far as this vnode knows, all owners hold the same data, and it waits for no stable time.
  bool settled(const Configuration& configuration) const { return state_.settled(configuration); }
  bool fetching() const { return state_.reception.under_way(); }
  bool catching_up() const { return state_.catch_up.active(); }
  // An upper bound: after a start, old dots count until all receivers have announced them.
  uint64_t dot_log_records() const;
  bool scrubbing() const { return state_.scrub.under_way(); }
  std::vector<std::pair<NodeNumber, uint64_t>> unacknowledged_dots() const {
    return state_.unacknowledged_dots();
  }
  // Entries that were due at the last complete scan. They are deleted once every owner knows of
  // them.
  uint64_t due_entries() const { return state_.scans.due_entries(); }
  bool idle() const { return state_.idle(); }
  // The complete state, for comparisons.
  const State& state() const { return state_; }

 private:
  template <typename Step>
  void act(Turn& turn, Step&& step);
  void receive(const pb::PeerMessage& message, const Part& part);

  State state_;
  VORDB_FIELDS(Vnode, state_)
};

}  // namespace vordb::vnode

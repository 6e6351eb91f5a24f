// Sends and receives announcements, the status messages between the owners of a partition. An
// announcement describes the sender as of one durable write batch (D2):
// - Its vnode clock, the set of dots that it has merged. Peers resend the mutations that it lacks.
//   This anti-entropy is called gossip.
// - Its timestamps, from which peers derive the stable time: the time up to which all mutations are
//   merged, so that older garbage may be collected (D10).
// - Its fence, the latest replica ID that it knows for each node. A vnode takes a new ID whenever
//   it starts, and messages from earlier (retired) IDs are rejected (D8).
//
// If only the timestamps have changed, the shard instead sends them with a hash of the announcement
// (VnodeHeartbeat), in one message for all its vnodes (core/shard/digest_sender.h).
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "core/crdt/dot.h"
#include "core/vnode/common/component.h"
#include "core/vnode/replication/replication_state.h"

namespace vordb::pb {
class PeerMessage;
}

namespace vordb::vnode {

class Announcer : Component {
 public:
  Announcer(const Component& component, ReplicationState& state)
      : Component(component), state_(state) {}

  // Called every sync interval. Announces if anything but the timestamps has changed. An inactive
  // vnode, which has yet to learn the fence from a peer, announces and requests replies every time.
  void tick();
  // Announces if the vnode has just started or the owners have changed.
  void announce_if_urgent();
  // Announces to all peers and requests their announcements.
  void announce_to_all();
  // Requests the peer's announcement, unless a request of this sync interval is unanswered.
  void request_announcement(NodeNumber peer);
  // Asks `source` for the next batch of mutations that this vnode has missed (catch_up.h).
  void request_catch_up(NodeNumber source) {
    announce({&source, 1}, /*request_reply=*/false, /*request_catch_up=*/true);
  }
  // Acknowledges the mutations that a peer has resent, if any. Call when a batch becomes durable.
  void acknowledge_gossip();
  // Returns a hash of the last announcement with the current timestamps, or nullopt if the vnode
  // has changed and must send a full announcement.
  static std::optional<VnodeHeartbeat> make_heartbeat(const SharedState& vnode,
                                                      const ReplicationState& state,
                                                      const Turn& turn);

  // What an announcement has revealed.
  struct PeerUpdate {
    PeerView view;
    bool is_first = false;       // no announcement had arrived since this vnode started
    bool is_merging = false;     // the peer has received mutations that are not in its clock yet
    bool has_restarted = false;  // the peer's previous announcement had another replica ID
    // The replicas from which the peer has received mutations since its previous announcement.
    std::vector<crdt::ReplicaId> active_replicas;
  };
  // Records a peer's announcement. Returns nullopt if it is outdated.
  std::optional<PeerUpdate> receive(const pb::PeerMessage& message, const crdt::ReplicaId& from);
  // Handles a heartbeat, and returns whether it has updated the peer's timestamps. If its hash
  // differs from that of the last announcement, requests a full announcement instead. `epoch` is
  // the sequence number of the sender's cluster configuration.
  bool try_apply_heartbeat(NodeNumber from, const VnodeHeartbeat& heartbeat, uint64_t epoch);

 private:
  // `request_reply` asks the recipients for their announcements.
  void announce(std::span<const NodeNumber> to, bool request_reply, bool request_catch_up = false);

  ReplicationState& state_;
};

}  // namespace vordb::vnode

// Sends and receives announcements, the status messages that drive anti-entropy between the owners
// of a partition. An announcement lists the mutations that the sender has merged, its timestamps,
// and the latest replica ID that it knows for each node, all as of one durable write batch (D2). If
// only the timestamps have changed, the shard sends a hash of the announcement (VnodeHeartbeat) in
// one heartbeat for all its vnodes instead (core/shard/digest_sender.h). Labels such as D2 refer to
// rules in docs/internals/replication.md.
#pragma once

#include <span>
#include <vector>

#include "core/crdt/dot.h"
#include "core/vnode/common/component.h"

namespace vordb::pb {
class PeerMessage;
}

namespace vordb::vnode {

class AnnouncementHandler : Component {
 public:
  explicit AnnouncementHandler(const Component& component) : Component(component) {}

  // Sends an announcement. `request_reply` asks the recipients for their announcements.
  // `request_catch_up` asks for the next batch of mutations that this vnode has missed
  // (catch_up.h).
  void announce(std::span<const NodeNumber> to, bool request_reply, bool request_catch_up = false);
  // Requests the next batch of missed mutations, if the vnode is ready for it.
  void continue_catch_up();
  // Called every sync interval. Announces if anything but the timestamps has changed.
  void tick();
  // Announces if the vnode has just started or the owners have changed.
  void announce_if_urgent();
  // Announces to all peers and requests their announcements.
  void announce_to_all();
  void receive(const pb::PeerMessage& message, const crdt::ReplicaId& from);
  // Handles a heartbeat from the peer `from`. Updates the peer's timestamps, or requests a full
  // announcement if the hash differs from that of the last one received.
  void on_vnode_heartbeat(NodeNumber from, const VnodeHeartbeat& digest, uint64_t epoch);

 private:
  // Runs the work that depends on a peer's state, such as anti-entropy and handoff. For the
  // arguments, see CatchUp::maybe_queue() and Gossip::maybe_begin_round().
  void on_peer_update(NodeNumber from, bool is_first,
                      const std::vector<crdt::ReplicaId>& active_replicas);
};

}  // namespace vordb::vnode

// Sends and receives announcements, the messages that drive anti-entropy. An announcement contains
// an owner's vnode clock (the set of merged mutation IDs), timestamps and fence (latest replica ID
// per node), all as of one durable batch (D2). If only the timestamps have changed, the shard sends
// one digest (combined heartbeat) for all its vnodes instead (core/shard/digest_sender.h).
// Rule numbers refer to docs/internals/replication.md.
#pragma once

#include <span>
#include <vector>

#include "core/crdt/dot.h"
#include "core/vnode/component.h"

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
  // Requests the next batch of a catch-up, if the vnode is ready for it.
  void continue_catch_up();
  // Called every sync interval. Announces if anything but the timestamps has changed.
  void tick();
  // Announces immediately after the vnode starts or the owners change.
  void announce_if_urgent();
  // Announces to all peers and requests their announcements.
  void announce_to_all();
  void receive(const pb::PeerMessage& message, const crdt::ReplicaId& from);
  // Refreshes the timestamps of the last announcement of `from`, or requests a new announcement if
  // the digest's hash does not match it.
  void on_idle_digest(NodeNumber from, const IdleDigest& digest, uint64_t epoch);

 private:
  void on_peer_update(NodeNumber from, bool is_first,
                      const std::vector<crdt::ReplicaId>& active_replicas);
};

}  // namespace vordb::vnode

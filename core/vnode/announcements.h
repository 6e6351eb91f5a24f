// Sends and receives announcements, the messages that drive anti-entropy. An announcement contains
// an owner's vnode clock, timestamps and fence, all as of one durable batch (D2). If only the
// timestamps have changed, the shard sends one digest for all its vnodes instead
// (core/shard/digests.h).
#pragma once

#include <span>
#include <vector>

#include "core/crdt/dot.h"
#include "core/vnode/part.h"

namespace vordb::pb {
class PeerMessage;
}

namespace vordb::vnode {

class Announcements : Part {
 public:
  explicit Announcements(const Part& part) : Part(part) {}

  // `request_reply` requests the peers' announcements, and `catch_up` the next batch of a backlog.
  void tell(std::span<const NodeNumber> to, bool ask, bool catch_up = false);
  // Requests the next batch of a catch-up, if one is due.
  void continue_catch_up();
  // Called every sync interval. Announces if anything but the timestamps has changed.
  void tick();
  // Announces immediately after a start or a change of owners.
  void tell_if_due();
  // Announces to all peers and requests their announcements.
  void tell_all();
  void take_in(const pb::PeerMessage& message, const crdt::ReplicaId& from);
  // Refreshes the timestamps of the last announcement of `from`, or requests a new announcement if
  // the digest's hash does not match it.
  void on_idle_digest(NodeNumber from, const IdleDigest& word, uint64_t epoch);

 private:
  void heard_from(NodeNumber from, bool first, const std::vector<crdt::ReplicaId>& streaming);
};

}  // namespace vordb::vnode

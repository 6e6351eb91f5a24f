// Announcements: each owner tells the others its clock, its times and its fence, as of one durable
// batch (D2). If only times have changed, the shard sends one digest for all its vnodes instead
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

  void tell(std::span<const NodeNumber> to, bool ask, bool catch_up = false);
  // Requests the next batch of a catch-up, if one is due.
  void continue_catch_up();
  // Every sync interval: announces what has changed.
  void tick();
  // Announces at once after a start or a change of owners, without waiting for the interval.
  void tell_if_due();
  // Announces everything to all other owners, and asks for their announcements.
  void tell_all();
  void take_in(const pb::PeerMessage& message, const crdt::ReplicaId& from);
  // The last announcement of `from` still holds, with the times of `word`. If its content was
  // another one, a new announcement is requested.
  void on_idle_digest(NodeNumber from, const IdleDigest& word, uint64_t epoch);

 private:
  void heard_from(NodeNumber from, bool first, const std::vector<crdt::ReplicaId>& streaming);
};

}  // namespace vordb::vnode

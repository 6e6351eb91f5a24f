#include "core/vnode/peers/unissued_dots.h"

#include <algorithm>

#include "core/storage/codec.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

namespace {

// Searches each kind of message field for a dot of `self` with a counter above `highest`.
struct UnissuedDots {
  crdt::ReplicaId self;
  uint64_t highest = 0;

  bool is_self(const pb::ReplicaId& id) const {
    return id.generation() == self.generation && id.node() == self.node &&
           id.incarnation() == self.incarnation;
  }

  bool found_in(const pb::Dot& dot) const {
    return dot.counter() > highest && is_self(dot.replica());
  }

  // A set of one replica's counters: all up to `base`, plus single values and bounds of ranges.
  bool found_in(const pb::ReplicaClock& replica) const {
    if (!is_self(replica.replica())) return false;
    const auto is_unissued = [&](uint64_t counter) { return counter > highest; };
    return is_unissued(replica.base()) ||
           std::any_of(replica.above().begin(), replica.above().end(), is_unissued) ||
           std::any_of(replica.ranges().begin(), replica.ranges().end(), is_unissued);
  }

  bool found_in(const pb::Entry& entry) const {
    return found_in(entry.context()) ||
           std::any_of(entry.live().begin(), entry.live().end(),
                       [&](const auto& live) { return found_in(live.dot()); });
  }

  bool found_in(const pb::KeyEntry& entry) const { return found_in(entry.entry()); }
  bool found_in(const pb::LoggedDot& logged) const { return found_in(logged.dot()); }
  bool found_in(const pb::KeyedResult& answer) const { return found_in(answer.result().dot()); }
  bool found_in(const pb::KeyUpdate& key) const {
    return found_in(key.entries()) || found_in(key.dots()) || found_in(key.results());
  }
  bool found_in(const pb::Updates& updates) const {
    return found_in(updates.base()) || found_in(updates.keys()) || found_in(updates.voids());
  }

  template <typename Item>
  bool found_in(const google::protobuf::RepeatedPtrField<Item>& items) const {
    return std::any_of(items.begin(), items.end(),
                       [&](const Item& item) { return found_in(item); });
  }
};

}  // namespace

bool has_unissued_dots(const crdt::ReplicaId& self, uint64_t highest,
                       const pb::PeerMessage& message) {
  const UnissuedDots unissued{self, highest};
  switch (message.body_case()) {
    case pb::PeerMessage::kDelta:
      return unissued.found_in(message.delta());
    case pb::PeerMessage::kGossip:
      return unissued.found_in(message.gossip());
    case pb::PeerMessage::kPush:
      return unissued.found_in(message.push());
    case pb::PeerMessage::kAnnouncement:
      return unissued.found_in(message.announcement().clock()) ||
             unissued.found_in(message.announcement().contexts()) ||
             unissued.found_in(message.announcement().sealed());
    case pb::PeerMessage::kSnapshotPart:
      return unissued.found_in(message.snapshot_part().clock()) ||
             unissued.found_in(message.snapshot_part().updates()) ||
             unissued.found_in(message.snapshot_part().results()) ||
             unissued.found_in(message.snapshot_part().log()) ||
             unissued.found_in(message.snapshot_part().voids());
    default:
      return false;
  }
}

}  // namespace vordb::vnode

// Converts the messages between coordinators and vnodes (core/api/messages.h) to and from
// pb::PeerMessage. Vnode-to-vnode and membership messages use pb::PeerMessage directly and need no
// conversion.
//
// Node number 0 means "this node", so from_peer() replaces it with the sender's number in a
// request's `from`, an acknowledgement's `source` and a push's `targets`. Other numbers are kept,
// including the receiver's own. A reply's `node` is not transmitted and always becomes the sender.
//
// The key hash is recomputed instead of transmitted. Entries remain sorted by subkey.
#pragma once

#include "absl/status/statusor.h"
#include "core/api/messages.h"

namespace vordb {

namespace pb {
class PeerMessage;
}

// Fills the body and the routing fields; the caller adds the sender. Returns false if the message
// type is node-local.
bool to_peer(const Message& message, const ActorId& to, pb::PeerMessage* out);

// Decodes `message`, which must have passed check_peer_message(). Returns InvalidArgument if it is
// malformed in a way that the schema constraints do not cover.
absl::StatusOr<Envelope> from_peer(const pb::PeerMessage& message);

// Returns the kind of actor that receives the message.
ActorKind peer_target(const pb::PeerMessage& message);

// The shards from `begin` up to, but not including, `end`.
struct ShardRange {
  uint16_t begin = 0;
  uint16_t end = 0;
  bool empty() const { return begin == end; }
};

// Returns the shards that receive the message on a node with `shards` shards: that of a vnode's
// partition, that of a coordinator, or shard 0 for the membership. A digest goes to all shards,
// because its sender may have another number of them. The range is empty if the coordinator does
// not exist. The server and the simulator must both route with this function.
ShardRange destination_shards(const pb::PeerMessage& message, uint16_t shards);

// Whether the message is from one vnode to another. False for an anti-entropy digest, which shards
// exchange.
bool is_between_vnodes(const pb::PeerMessage& message);

}  // namespace vordb

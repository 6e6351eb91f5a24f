// The interface for sending messages to other actors and replies to clients.
//
// Each Network belongs to one shard and is called only by its thread. Messages to other nodes may
// be lost, delayed, duplicated and reordered. Messages between shards of one node arrive exactly
// once and in order. No call blocks: if the send queue to a peer is full, the message is dropped,
// and anti-entropy repairs the loss.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/ids.h"

namespace vordb {

struct Broadcast;
struct ClientReply;
struct ClusterChangeReply;
struct Envelope;

namespace pb {
class PeerMessage;
}

// This node's identity in the cluster, and the address of each member.
struct PeerDirectory {
  uint64_t cluster = 0;  // hash of the cluster ID; 0: not in a cluster
  uint64_t epoch = 0;
  NodeNumber self = 0;
  uint64_t incarnation = 0;  // the epoch at which this disk was admitted
  uint64_t start_id = 0;     // random ID of this process
  // Includes removed members, which must be notified of their removal and may still have data to
  // hand off.
  std::map<NodeNumber, std::string> addresses;
  // The members in other sites or with a long round trip, whose links may be slow (S8).
  std::vector<NodeNumber> distant_nodes;
  VORDB_FIELDS(PeerDirectory, cluster, epoch, self, incarnation, start_id, addresses, distant_nodes)
};

class Network {
 public:
  virtual ~Network() = default;

  // Sends to another member. The message is dropped if the member's address is unknown.
  virtual void send(NodeNumber to, const pb::PeerMessage& message) = 0;
  // Sends the same message to several members.
  virtual void send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) {
    for (const NodeNumber node : to) send(node, message);
  }

  // Sends to a peer address (host:port), for nodes that are not members, such as a seed or a
  // joining node.
  virtual void send_to(std::string_view address, const pb::PeerMessage& message) = 0;

  // Sets the identity and addresses for all later messages.
  virtual void set_peers(const PeerDirectory& peers) = 0;

  // Sends to an actor on another shard of this node.
  virtual void send_local(Envelope&& envelope) = 0;

  // Replies to the client request `client`. Must be called exactly once per request.
  virtual void reply(ClientId client, ClientReply&& reply) = 0;

  // Passes another member's broadcast to this node's Redis sessions. For a query, the result must
  // later arrive at this shard as the message make_reply(), unless the query is dropped.
  virtual void deliver_broadcast(const Broadcast& message) = 0;

  // Replies to an operator's ClusterChange. Must be called exactly once per change, on shard 0.
  virtual void reply_to_operator(ClusterChangeReply&& reply) = 0;
};

}  // namespace vordb

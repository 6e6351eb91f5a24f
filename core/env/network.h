// The interface to other actors and to clients.
//
// One Network belongs to one shard and is called by its thread only. Messages to other nodes may be
// lost, delayed, duplicated and reordered; between shards of one node they arrive once and in
// order. No call blocks: a message that does not fit into the queue to a peer is dropped, and
// anti-entropy repeats its content.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "core/base/ids.h"

namespace vordb {

struct ClientReply;
struct ClusterChangeReply;
struct Envelope;

namespace pb {
class PeerMessage;
}

// This node's identity in the cluster, and the address of each member.
struct Peers {
  uint64_t cluster = 0;  // hash of the cluster's id; 0: the node is in none
  uint64_t epoch = 0;
  NodeNumber self = 0;
  uint64_t incarnation = 0;
  uint64_t life = 0;  // of this start (core/cluster/lives.h)
  // Removed members too: they are told that they were removed, and may still have data for others.
  std::map<NodeNumber, std::string> addresses;
};

class Network {
 public:
  virtual ~Network() = default;

  // To another member. Dropped when no address of it is known.
  virtual void send(NodeNumber to, const pb::PeerMessage& message) = 0;
  // The same message to several members.
  virtual void send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) {
    for (const NodeNumber node : to) send(node, message);
  }

  // To the node that listens for peers at this host:port, such as a seed that is no member yet, or
  // a joiner.
  virtual void send_to(std::string_view address, const pb::PeerMessage& message) = 0;

  // For all messages from now on.
  virtual void set_peers(const Peers& peers) = 0;

  // To an actor of this node that lives on another shard.
  virtual void send_local(Envelope&& envelope) = 0;

  // To the client that sent the request `client`; exactly once for each request.
  virtual void reply(ClientId client, ClientReply&& reply) = 0;

  // The result of an operator's change of the cluster; exactly once for each change, on shard 0.
  virtual void reply_to_operator(ClusterChangeReply&& reply) = 0;
};

}  // namespace vordb

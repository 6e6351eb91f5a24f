// The implementation of Network, through which a shard (event loop thread) sends to
// other shards, other nodes and clients.
//
// Messages to shards and nodes are buffered and flushed once per turn (event loop iteration), so
// each destination costs one wake-up or write per turn. Client replies are delivered immediately.
// Deferrable deltas (H10) stay in the buffer until another message follows, or flush_deferred().
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/api/messages.h"
#include "core/env/network.h"

namespace vordb {

class PeerLink;
class PeerLinkPool;

class ShardNetwork final : public Network {
 public:
  struct Routes {
    // Delivers messages to a shard, in order and on that shard's thread.
    std::function<void(uint16_t shard, std::vector<Envelope> messages)> to_shard;
    // Delivers a reply to a client of this shard.
    std::function<void(ClientId client, ClientReply&& reply)> to_client;
    // Delivers the reply to an admin command. Shard 0 only.
    std::function<void(ClusterChangeReply reply)> to_operator = {};
    // The connections to other nodes. If null, messages to other nodes are dropped.
    PeerLinkPool* peers = nullptr;
    // Implements deliver_broadcast(). Shard 0 only.
    std::function<void(const Broadcast& message)> to_sessions = {};
  };

  ShardNetwork(uint16_t shards, Routes routes) : routes_(std::move(routes)), outboxes_(shards) {}

  void send(NodeNumber to, const pb::PeerMessage& message) override;
  void send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) override;
  void send_to(std::string_view address, const pb::PeerMessage& message) override;
  void set_peers(const PeerDirectory& peers) override;
  void send_local(Envelope&& envelope) override;
  void reply(ClientId client, ClientReply&& reply) override;
  void deliver_broadcast(const Broadcast& message) override;
  void reply_to_operator(ClusterChangeReply&& reply) override;

  // Whether flush() has anything to send.
  bool has_messages() const {
    return has_local_messages_ || std::ranges::any_of(peers_to_flush_, &Peer::is_due);
  }
  // Sends the buffered messages to other shards and nodes. Called at the end of a turn.
  void flush();
  // After flush(), these concern the deltas that it has left.
  bool has_deferred() const { return !peers_to_flush_.empty(); }
  void flush_deferred();

 private:
  // The send buffer for one member or address.
  struct Peer {
    std::string address;
    NodeNumber node = 0;
    bool is_distant_data = false;  // see LinkRole
    PeerLink* link = nullptr;      // created on first use
    std::string payload;
    uint32_t messages = 0;
    bool is_due = false;  // `payload` has a message that is not deferrable
  };

  void encode(const pb::PeerMessage& message);
  void append_encoded(Peer& peer, const pb::PeerMessage& message);
  void flush_peer(Peer& peer);

  Routes routes_;
  std::vector<std::vector<Envelope>> outboxes_;  // indexed by destination shard
  bool has_local_messages_ = false;
  std::map<NodeNumber, Peer> members_;
  std::map<NodeNumber, Peer> distant_members_;  // their buffers for everything but membership
  std::map<std::string, Peer, std::less<>> non_members_;  // keyed by address
  std::vector<Peer*> peers_to_flush_;
  std::string encoded_message_;  // length-prefixed; empty if it is too large
};

}  // namespace vordb

// The simulated implementation of Network, one per shard. Messages between the shards of a node
// arrive exactly once and in order, after a short delay. Responses go to the client's connection.
// Messages for other nodes are serialized here, sent over a link (sim/machine/link_matrix.h), and
// parsed by the receiver.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/api/addressing.h"
#include "core/env/network.h"
#include "core/wire/traffic_class.h"
#include "sim/random/bound_ref.h"

namespace vordb::sim {

class Chooser;

// A serialized peer message in transit.
struct PeerBytes {
  Addressing addressing;
  std::string bytes;
  TrafficClass traffic = TrafficClass::kAwaited;
};

// Delivers the messages that a SimNetwork sends.
class SimNetworkHost {
 public:
  virtual ~SimNetworkHost() = default;
  virtual Chooser& chooser() = 0;
  virtual const uint64_t& now_us() const = 0;
  // Delivers to a shard of this node at `at_us`. Calls with equal times keep their order.
  virtual void deliver_local(Envelope&& envelope, uint64_t at_us) = 0;
  virtual void deliver_reply(ClientId client, ClientReply reply) = 0;
  virtual void deliver_operator_reply(ClusterChangeReply&& reply) = 0;
  virtual void deliver_broadcast(const Broadcast& /*message*/) {}
  // Observer hook, called before a peer message is sent.
  virtual void on_send(const pb::PeerMessage& /*message*/) {}
  // `address` is host:port.
  virtual void deliver_remote(const std::string& address, PeerBytes message) = 0;
};

class SimNetwork : public Network {
 public:
  static constexpr uint64_t kMaxLocalDelayUs = 20;

  // `stream` is the index of the random stream for delays between shards.
  SimNetwork(SimNetworkHost& host, uint16_t shards, uint32_t stream = 0)
      : host_(host), stream_(stream), last_arrival_us_(shards, 0) {}

  // Rebinds the references after the simulation has been copied (see BoundRef).
  void attach(SimNetworkHost& host) { host_.bind(host); }

  uint64_t start_id() const { return start_id_; }

  void send(NodeNumber to, const pb::PeerMessage& message) override;
  void send_to(std::string_view address, const pb::PeerMessage& message) override;
  void set_peers(const PeerDirectory& peers) override {
    addresses_ = peers.addresses;
    start_id_ = peers.start_id;
  }
  void send_local(Envelope&& envelope) override;
  void reply(ClientId client, ClientReply&& reply) override;
  void deliver_broadcast(const Broadcast& message) override;
  void reply_to_operator(ClusterChangeReply&& reply) override;

 private:
  BoundRef<SimNetworkHost> host_;
  uint32_t stream_;
  std::vector<uint64_t> last_arrival_us_;  // by receiving shard
  std::map<NodeNumber, std::string> addresses_;
  uint64_t start_id_ = 0;  // identifies the node's current process
};

}  // namespace vordb::sim

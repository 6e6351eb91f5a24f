// A Network that drops all messages to other nodes. A node's vnodes (partition replicas) use it
// after startup, until two checks have passed. The first is that the disk is not a stale clone,
// whose messages would make peers reject the original node's vnodes (C24). The second is that the
// node's timestamps are not too far ahead, which would expire keys early on other nodes (C35).
#pragma once

#include <string_view>
#include <utility>

#include "core/env/env.h"

namespace vordb {

class MutedNetwork final : public Network {
 public:
  explicit MutedNetwork(Network& base) : base_(base) {}

  void send(NodeNumber, const pb::PeerMessage&) override {}
  void send_to(std::string_view, const pb::PeerMessage&) override {}
  void set_peers(const PeerDirectory& peers) override { base_.set_peers(peers); }
  void send_local(Envelope&& envelope) override { base_.send_local(std::move(envelope)); }
  void reply(ClientId client, ClientReply&& reply) override {
    base_.reply(client, std::move(reply));
  }
  void deliver_broadcast(const Broadcast& message) override { base_.deliver_broadcast(message); }
  void reply_to_operator(ClusterChangeReply&& reply) override {
    base_.reply_to_operator(std::move(reply));
  }

 private:
  Network& base_;
};

// An Env that equals `base` except that its network is a MutedNetwork.
struct MutedEnv {
  explicit MutedEnv(const Env& base)
      : network(base.network), env{base.clock,     network,    base.disk,        base.random,
                                   base.telemetry, base.knobs, base.fault_points} {}
  MutedEnv(const MutedEnv&) = delete;
  MutedEnv& operator=(const MutedEnv&) = delete;

  MutedNetwork network;
  Env env;
};

}  // namespace vordb

// A Network and a Telemetry that ignore every call. A fake derives from them and overrides only the
// calls that it observes.
#pragma once

#include "core/env/network.h"
#include "core/env/telemetry.h"

namespace vordb {

class NullNetwork : public Network {
 public:
  void send(NodeNumber, const pb::PeerMessage&) override {}
  void send_to(std::string_view, const pb::PeerMessage&) override {}
  void set_peers(const PeerDirectory&) override {}
  void send_local(Envelope&&) override {}
  void reply(ClientId, ClientReply&&) override {}
  void deliver_broadcast(const Broadcast&) override {}
  void reply_to_operator(ClusterChangeReply&&) override {}
};

class NullTelemetry : public Telemetry {
 public:
  void record_received(ActorKind, uint8_t) override {}
  void record_sent(ActorKind, uint8_t) override {}
  void record_transition(ActorKind, uint8_t) override {}
  void record_violation(std::string_view) override {}
  void record_fallback(uint64_t) override {}
  void log(LogLevel, std::string_view) override {}
};

}  // namespace vordb

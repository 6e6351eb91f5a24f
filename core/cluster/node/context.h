// The context in which a feature of the membership actor handles one event: the environment, the
// state of this node, and the other features. Features store no references, so that the actor
// remains a value. A feature may use only those that core/cluster/membership.h lists before it, or
// in the same directory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/messages.h"
#include "core/api/service_level.h"
#include "core/cluster/node/clone_detector.h"
#include "core/cluster/node/local_node.h"
#include "core/cluster/node/rebuild_controller.h"
#include "core/env/env.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::cluster {

class BootstrapDriver;
class ClockCheck;
class ConfigLog;
class Handshakes;
class JoinDriver;
class Liveness;
class Outsiders;

struct Context {
  Env& env;
  std::vector<Envelope>& outbox;  // messages that the shard delivers after the event
  LocalNode& node;
  CloneDetector& clone_detector;
  RebuildController& rebuild;
  Liveness& liveness;
  ClockCheck& clock_check;
  ConfigLog& config_log;
  Handshakes& handshakes;
  const Outsiders& outsiders;
  JoinDriver& join;
  const BootstrapDriver& bootstrap;

  const NodeOptions& options() const { return node.options(); }
  NodeNumber self() const { return node.number(); }
  const Configuration& config() const { return *node.configuration(); }
  uint64_t now_us() const { return env.clock.monotonic_us(); }
  Timeouts timeouts() const;
  void log(LogLevel level, std::string_view text) const { env.telemetry.log(level, text); }

  // The service level, without the restrictions of LocalNode::restricted().
  ServiceLevel service() const { return clone_detector.service(); }
  // Sets the service level, and sends its restricted form to the shards.
  void set_service(ServiceLevel service);
  void notify_shards(const Message& message);

  // Sends a message to another member, or to an address. It may be lost.
  void send(NodeNumber to, pb::ClusterMessage body);
  void send_to(const std::string& address, pb::ClusterMessage body);
  // Returns a message that carries the current configuration.
  pb::ClusterMessage config_update() const;

  // Returns the identity record of this node, which callers extend and store.
  pb::NodeRecord node_record() const;
};

}  // namespace vordb::cluster

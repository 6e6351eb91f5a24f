#include "core/cluster/node/context.h"

#include <utility>

#include "core/cluster/node/records.h"
#include "core/env/membership_knobs.h"

namespace vordb::cluster {

namespace {

pb::PeerMessage with_header(pb::ClusterMessage body, const LocalNode& sender) {
  pb::PeerMessage message;
  message.set_from_node(sender.number());
  message.set_cluster(sender.configuration()->cluster_hash());
  message.set_epoch(sender.configuration()->epoch);
  *message.mutable_cluster_message() = std::move(body);
  return message;
}

}  // namespace

Timeouts Context::timeouts() const {
  const MembershipKnobs& knobs = env.knobs.membership;
  // At most one heartbeat is sent per tick.
  const uint64_t heartbeat_us = std::max(options().heartbeat_us(), kTickMs * 1000);
  const uint64_t silence_us = knobs.max_missed_heartbeats * heartbeat_us;
  return {heartbeat_us, silence_us, silence_us + knobs.start_wait_intervals * heartbeat_us,
          options().pause_us()};
}

void Context::set_service(ServiceLevel service) {
  clone_detector.set_service(service);
  notify_shards(ServiceLevelChanged{node.restricted(service)});
}

void Context::notify_shards(const Message& message) {
  for (uint16_t shard = 0; shard < options().shards; ++shard) {
    outbox.push_back(Envelope{ActorId{ActorKind::kCoordinator, shard, {}}, message});
  }
}

void Context::send(NodeNumber to, pb::ClusterMessage body) {
  env.network.send(to, with_header(std::move(body), node));
}

void Context::send_to(const std::string& address, pb::ClusterMessage body) {
  if (!address.empty()) env.network.send_to(address, with_header(std::move(body), node));
}

pb::ClusterMessage Context::config_update() const {
  pb::ClusterMessage body;
  to_pb(config(), body.mutable_config_update()->mutable_configuration());
  return body;
}

pb::NodeRecord Context::node_record() const {
  pb::NodeRecord record =
      cluster::node_record(options(), clone_detector.history().current.boot, node.nonce());
  record.set_node(self());
  return record;
}

}  // namespace vordb::cluster

// Routes peer messages to the shards of a SimNode and checks them against the message table.
#include "core/cluster/configuration.h"
#include "core/wire/message_table.h"
#include "core/wire/peer_codec.h"
#include "core/wire/peer_wire.h"
#include "proto/peer.pb.h"
#include "sim/machine/node.h"

namespace vordb::sim {

// A vnode message goes to the shard of its placement, a response to its coordinator's shard, a
// digest to all shards, and any other message to membership on shard 0.
void SimNode::handle_peer_message(const Event& event) {
  const std::optional<PeerBytes> arrived = host_->take_peer_message(event);
  pb::PeerMessage message;
  if (!arrived) return;
  if (const absl::Status read = read_peer_message(arrived->bytes, &message); !read.ok()) {
    return host_->findings().record_violation(Property::kMessagesExpected,
                                              name_ + ": " + std::string(read.message()));
  }
  const ActorKind kind = peer_target(message);
  uint32_t first = 0;
  uint32_t shards = 1;
  if (message.has_digest()) {
    shards = options_.shards;
  } else if (kind == ActorKind::kVnode) {
    first = message.partition() % options_.shards;
  } else if (kind == ActorKind::kCoordinator) {
    first = message.shard();
  }
  if (first + shards > options_.shards) return record_coverage(message, ReceiverState::kMisplaced);
  const uint32_t start_id = start_id_;
  for (uint32_t shard = first; shard < first + shards && start_id == start_id_; ++shard) {
    deliver_to_shard(arrived->by, message, uint16_t(shard));
    after_call(uint16_t(shard));
  }
}

void SimNode::deliver_to_shard(const Addressing& by, const pb::PeerMessage& message,
                               uint16_t shard) {
  const ReceiverState before = shards_[shard].receiver_state(by, message);
  const uint64_t violations_before = telemetry_stats_.violated;
  call(shard, [&](Shard& target, Env& env) { target.on_peer_message(by, message, env); });
  const bool rejected = telemetry_stats_.violated != violations_before;
  record_coverage(message, receiver_state_after(message, before, rejected));
}

void SimNode::record_coverage(const pb::PeerMessage& message, ReceiverState state) {
  const size_t row = message_row(message);
  const MessageRow& entry = message_table()[row];
  messages_.count(row, state);
  host_->findings().record_check(Property::kMessagesExpected, true);
  if (entry.possible(state)) return;
  host_->findings().record_violation(
      Property::kMessagesExpected,
      name_ + " received " + entry.name() + " in an impossible receiver state: " + to_string(state));
}

}  // namespace vordb::sim

#include "sim/machine/sim_network.h"

#include <algorithm>
#include <utility>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "core/base/assert.h"
#include "proto/peer.pb.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

void SimNetwork::send(NodeNumber to, const pb::PeerMessage& message) {
  host_->on_send(message);
  const auto found = addresses_.find(to);
  if (found != addresses_.end())
    host_->deliver_remote(found->second,
                          {{to, start_id_}, message.SerializeAsString(), traffic_class(message)});
}

void SimNetwork::send_to(std::string_view address, const pb::PeerMessage& message) {
  host_->on_send(message);
  host_->deliver_remote(std::string(address),
                        {{0, start_id_}, message.SerializeAsString(), traffic_class(message)});
}

void SimNetwork::send_local(Envelope&& envelope) {
  VORDB_ASSERT(envelope.to.shard < last_arrival_us_.size(), "destination shard is out of range");
  uint64_t& last_us = last_arrival_us_[envelope.to.shard];
  const uint64_t delay_us = 1 + host_->chooser()
                                    .stream(StreamKind::kShard, stream_)
                                    .below(Decision::kLocalDelay, kMaxLocalDelayUs);
  last_us = std::max(last_us, host_->now_us() + delay_us);
  host_->deliver_local(std::move(envelope), last_us);
}

void SimNetwork::reply(ClientId client, ClientReply&& reply) {
  host_->deliver_reply(client, std::move(reply));
}

void SimNetwork::deliver_broadcast(const Broadcast& message) { host_->deliver_broadcast(message); }

void SimNetwork::reply_to_operator(ClusterChangeReply&& reply) {
  host_->deliver_operator_reply(std::move(reply));
}

}  // namespace vordb::sim

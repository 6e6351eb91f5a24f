#include "core/node/runtime/shard_network.h"

#include <utility>

#include "core/node/peer/peer_frames.h"
#include "core/node/peer/peer_link_pool.h"
#include "core/wire/traffic_class.h"
#include "proto/peer.pb.h"

namespace vordb {
namespace {

// A peer's buffer is flushed before the end of the turn once it reaches this size.
constexpr size_t kPeerFlushBytes = 256u << 10;
// Smaller for a link that may be slow, because urgent messages wait for the current chunk.
constexpr size_t kDistantFlushBytes = 16u << 10;
// The limit on cached non-member addresses.
constexpr size_t kMaxNonMembers = 64;

}  // namespace

void ShardNetwork::send(NodeNumber to, const pb::PeerMessage& message) {
  send_all({&to, 1}, message);
}

void ShardNetwork::send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) {
  if (!routes_.peers) return;
  encode(message);
  for (const NodeNumber node : to) {
    const auto distant = distant_members_.find(node);
    if (distant != distant_members_.end() && !message.has_cluster_message()) {
      append_encoded(distant->second, message);
    } else if (const auto found = members_.find(node); found != members_.end()) {
      append_encoded(found->second, message);
    } else {
      ++routes_.peers->shared().counters.dropped_unreachable;
    }
  }
}

void ShardNetwork::send_to(std::string_view address, const pb::PeerMessage& message) {
  if (!routes_.peers) return;
  auto found = non_members_.find(address);
  if (found == non_members_.end()) {
    if (non_members_.size() >= kMaxNonMembers) {
      flush_deferred();
      non_members_.clear();
    }
    found = non_members_.emplace(std::string(address), Peer{}).first;
    found->second.address = std::string(address);
  }
  encode(message);
  append_encoded(found->second, message);
}

void ShardNetwork::encode(const pb::PeerMessage& message) {
  if (encoded_message_.capacity() > kPeerFlushBytes) std::string().swap(encoded_message_);
  encoded_message_.clear();
  append_message(message, &encoded_message_, routes_.peers->shared().options.max_message_bytes);
}

void ShardNetwork::append_encoded(Peer& peer, const pb::PeerMessage& message) {
  if (!peer.link)
    peer.link = routes_.peers->link(
        peer.address, peer.is_distant_data ? LinkRole::kDistantData : LinkRole::kPrimary);
  if (!peer.link) return;
  const Congestion congestion = peer.link->congestion();
  const TrafficClass traffic =
      congestion == Congestion::kNone ? TrafficClass::kTransfer : traffic_class(message);
  if (encoded_message_.empty() ||
      (congestion == Congestion::kOverdue && traffic == TrafficClass::kRepairable) ||
      !peer.link->has_capacity(peer.payload.size() + encoded_message_.size())) {
    ++routes_.peers->shared().counters.dropped_queue_full;
    peer.link->record_queue_full_drop();
    return;
  }
  if (traffic == TrafficClass::kMembership || traffic == TrafficClass::kAwaited)
    return peer.link->send(peer.node, encoded_message_, 1, /*is_urgent=*/true);
  if (peer.messages == 0) peers_to_flush_.push_back(&peer);
  peer.payload += encoded_message_;
  ++peer.messages;
  if (!message.delta().is_deferrable()) peer.is_due = true;
  if (peer.payload.size() >= (peer.is_distant_data ? kDistantFlushBytes : kPeerFlushBytes)) {
    flush_peer(peer);
    std::erase(peers_to_flush_, &peer);
  }
}

void ShardNetwork::flush_peer(Peer& peer) {
  peer.is_due = false;
  peer.link->send(peer.node, std::exchange(peer.payload, {}), std::exchange(peer.messages, 0));
}

void ShardNetwork::set_peers(const PeerDirectory& peers) {
  if (!routes_.peers) return;
  flush();
  flush_deferred();
  members_.clear();
  distant_members_.clear();
  for (const auto& [node, address] : peers.addresses) {
    members_[node].address = address;
    members_[node].node = node;
    if (!contains(peers.distant_nodes, node)) continue;
    distant_members_[node] = members_[node];
    distant_members_[node].is_distant_data = true;
  }
  PeerIdentity identity = routes_.peers->shared().identity();
  identity.cluster = peers.cluster;
  identity.epoch = peers.epoch;
  identity.node = peers.self;
  identity.incarnation = peers.incarnation;
  identity.start_id = peers.start_id;
  routes_.peers->shared().set_identity(std::move(identity));
}

void ShardNetwork::send_local(Envelope&& envelope) {
  outboxes_[envelope.to.shard].push_back(std::move(envelope));
  has_local_messages_ = true;
}

void ShardNetwork::reply(ClientId client, ClientReply&& reply) {
  routes_.to_client(client, std::move(reply));
}

void ShardNetwork::deliver_broadcast(const Broadcast& message) { routes_.to_sessions(message); }

void ShardNetwork::reply_to_operator(ClusterChangeReply&& reply) {
  routes_.to_operator(std::move(reply));
}

void ShardNetwork::flush_deferred() {
  for (Peer* peer : peers_to_flush_) flush_peer(*peer);
  peers_to_flush_.clear();
}

void ShardNetwork::flush() {
  for (Peer* peer : peers_to_flush_) {
    if (peer->is_due) flush_peer(*peer);
  }
  std::erase_if(peers_to_flush_, [](const Peer* peer) { return peer->messages == 0; });
  if (!has_local_messages_) return;
  has_local_messages_ = false;
  for (size_t shard = 0; shard < outboxes_.size(); ++shard) {
    if (!outboxes_[shard].empty())
      routes_.to_shard(uint16_t(shard), std::exchange(outboxes_[shard], {}));
  }
}

}  // namespace vordb

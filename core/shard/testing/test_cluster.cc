#include "core/shard/testing/test_cluster.h"

#include <utility>

#include "core/base/assert.h"
#include "core/wire/peer_codec.h"
#include "core/wire/testing/full_form.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

TestCluster::NodeEnv::NodeEnv(TestCluster& cluster, size_t node)
    : cluster_(cluster),
      index_(node),
      node_(cluster.edit(node)),
      env_{*this, *this, node_.disk, *this, *this, *cluster.knobs_} {}

void TestCluster::NodeEnv::send(NodeNumber to, const pb::PeerMessage& message) {
  const auto known = node_.peers.addresses.find(to);
  const std::optional<size_t> receiver =
      known == node_.peers.addresses.end() ? std::nullopt : cluster_.find_node(known->second);
  cluster_.on_send(index_, receiver, {to, node_.peers.start_id}, in_full_form(message));
}

void TestCluster::NodeEnv::send_to(std::string_view address, const pb::PeerMessage& message) {
  cluster_.on_send(index_, cluster_.find_node(address), {0, node_.peers.start_id}, message);
}

void TestCluster::NodeEnv::send_local(Envelope&& envelope) {
  VORDB_ASSERT(node_.options->shards > 1, "a single-shard node sent a cross-shard message");
  node_.local_messages.push_back(std::move(envelope));
}

void TestCluster::NodeEnv::reply(ClientId client, ClientReply&& reply) {
  const bool was_pending = cluster_.pending_clients_.erase(client) == 1;
  VORDB_ASSERT(was_pending, "duplicate reply, or reply to an unknown request");
  cluster_.replies_.emplace(client, std::move(reply));
}

void TestCluster::NodeEnv::deliver_broadcast(const Broadcast& message) {
  node_.broadcasts.push_back(message);
  if (message.query != 0) node_.local_messages.push_back(make_reply(message, "result"));
}

void TestCluster::NodeEnv::reply_to_operator(ClusterChangeReply&& reply) {
  cluster_.on_change_reply(std::move(reply));
}

NodeOptions TestCluster::small_node_options(uint16_t shards) {
  NodeOptions options;
  options.default_quorums = {1, 1};  // the tests choose other quorums by bucket
  options.ring_size = 8;
  options.column_families = 4;
  options.shards = shards;
  options.sync_interval_ms = 100;
  options.ttl_sweep_interval_ms = 200;
  return options;
}

size_t TestCluster::create_node(NodeOptions options) {
  const size_t index = nodes_.size();
  Node& node = nodes_.emplace_back().edit();
  node.options.edit() = std::move(options);
  node.random = uint64_t(index) << 32;  // each node has its own sequence
  return index;
}

absl::Status TestCluster::restart(size_t node) {
  stop(node);
  const NodeOptions& options = *at(node).options;
  for (uint16_t index = 0; index < options.shards; ++index) {
    Shard& shard = edit(node).shards.emplace_back(index, options);
    if (absl::Status status = shard.start(env(node)); !status.ok()) return status;
  }
  return absl::OkStatus();
}

void TestCluster::stop(size_t node) {
  edit(node).shards.clear();
  edit(node).local_messages.clear();
  edit(node).disk.crash();
}

ClientId TestCluster::submit(size_t node, ClientRequest request, uint16_t shard) {
  request.client = ++last_client_;
  pending_clients_.insert(last_client_);
  if (is_up(node)) this->shard(node, shard).submit(std::move(request), env(node));
  return last_client_;
}

ClientId TestCluster::submit_exit(size_t node) {
  pending_clients_.insert(++last_client_);
  edit(node).local_messages.push_back(
      {{ActorKind::kCoordinator, 0, {}}, Broadcast{.is_last = true, .client = last_client_}});
  return last_client_;
}

const ClientReply* TestCluster::reply(ClientId client) const {
  const auto found = replies_.find(client);
  return found == replies_.end() ? nullptr : &found->second;
}

void TestCluster::tick(size_t node) {
  for (Shard& shard : edit(node).shards) shard.tick(env(node));
}

void TestCluster::end_turn(size_t node) {
  for (Shard& shard : edit(node).shards) shard.end_turn(env(node));
}

bool TestCluster::deliver(size_t node, const Addressing& addressing,
                          const pb::PeerMessage& message) {
  if (!is_up(node)) return false;
  std::vector<Shard>& shards = edit(node).shards;
  const ShardRange to = destination_shards(message, uint16_t(shards.size()));
  for (uint16_t shard = to.begin; shard < to.end; ++shard)
    shards[shard].on_peer_message(addressing, message, env(node));
  return !to.empty();
}

void TestCluster::deliver(size_t node, DiskEvent event) {
  Shard& shard = shard_of(node, event.actor);
  shard.on_disk(std::move(event), env(node));
}

bool TestCluster::deliver_local(size_t node) {
  std::list<Envelope>& messages = edit(node).local_messages;
  if (messages.empty()) return false;
  Envelope envelope = std::move(messages.front());
  messages.pop_front();
  // The shard in the reply to a query is one of the other node.
  const auto* reply = std::get_if<BroadcastReply>(&envelope.message);
  const bool is_reply = reply != nullptr && !reply->client;
  Shard& shard = shard_of(node, is_reply ? ActorId{ActorKind::kCoordinator, 0, {}} : envelope.to);
  shard.on_message(std::move(envelope), env(node));
  return true;
}

// The shards of a node share the disk and the queue of local messages.
Shard& TestCluster::shard_of(size_t node, const ActorId& actor) {
  if (actor.kind == ActorKind::kVnode)
    return shard(node, uint16_t(actor.placement.partition % at(node).options->shards));
  return shard(node, actor.kind == ActorKind::kCoordinator ? actor.shard : 0);
}

std::optional<size_t> TestCluster::find_node(std::string_view address) const {
  for (size_t node = 0; node < nodes_.size(); ++node) {
    if (at(node).options->address == address) return node;
  }
  return std::nullopt;
}

}  // namespace vordb::sim

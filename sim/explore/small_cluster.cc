#include "sim/explore/small_cluster.h"

#include <utility>

#include "core/api/messages.h"
#include "core/base/assert.h"
#include "core/env/knobs.h"
#include "core/storage/record_keys.h"
#include "core/wire/testing/full_form.h"

namespace vordb::sim::explore {

namespace {

// Far more rounds than any model needs. Exceeding it indicates a livelock.
constexpr size_t kMaxSettleRounds = 100'000;
constexpr int kBootstrapTicks = 200;

std::string address_of(size_t node) { return SmallCluster::name(node) + ":1"; }

// Nodes report move progress immediately, and always to node 0. A starting node serves without
// delay, because its disk is never a stale clone.
Knobs eager_knobs() {
  Knobs knobs;
  knobs.report_ticks = knobs.report_check_ticks = 1;
  knobs.move_report_us = 0;
  knobs.start_wait_intervals = 0;
  knobs.move_failover_us = UINT64_MAX;
  return knobs;
}

const Knobs kKnobs = eager_knobs();

}  // namespace

// A node's environment, except for its disk, for the duration of one call.
class SmallCluster::NodeEnvironment final : public Clock,
                                            public Network,
                                            public Random,
                                            public Telemetry {
 public:
  NodeEnvironment(SmallCluster& cluster, size_t node) : cluster_(cluster), node_(node) {}

  Env env() { return {*this, *this, cluster_.nodes_[node_].edit().disk, *this, *this, kKnobs}; }

  uint64_t wall_ms() override { return cluster_.now_ms_; }
  uint64_t monotonic_us() override { return cluster_.now_ms_ * 1000; }
  uint64_t next() override { return cluster_.nodes_[node_].edit().random += 0x9e3779b97f4a7c15; }

  void send(NodeNumber to, const pb::PeerMessage& message) override {
    const auto& addresses = cluster_.nodes_[node_]->addresses;
    const auto at = addresses.find(to);
    if (at != addresses.end()) cluster_.enqueue(node_, at->second, to, in_full_form(message));
  }
  void send_to(std::string_view address, const pb::PeerMessage& message) override {
    cluster_.enqueue(node_, address, 0, message);
  }
  void set_peers(const PeerDirectory& peers) override {
    cluster_.nodes_[node_].edit().addresses = peers.addresses;
  }
  void send_local(Envelope&&) override {
    VORDB_ASSERT(false, "a single-shard node sent a cross-shard message");
  }
  void reply(ClientId client, ClientReply&& reply) override {
    VORDB_ASSERT(std::erase(cluster_.pending_clients_, client) == 1,
                 "reply to a request that is not pending");
    cluster_.replies_.emplace(client, std::move(reply));
  }
  void reply_to_operator(ClusterChangeReply&& reply) override {
    const bool first =
        cluster_.change_results_.emplace(reply.request, std::move(reply.error)).second;
    VORDB_ASSERT(first, "duplicate reply to an admin request");
  }

  void record_received(ActorKind, uint8_t) override {}
  void record_sent(ActorKind, uint8_t) override {}
  void record_transition(ActorKind, uint8_t) override {}
  void record_violation(std::string_view) override {
    VORDB_ASSERT(false, "a node received a malformed peer message");
  }
  void log(LogLevel, std::string_view) override {}

 private:
  SmallCluster& cluster_;
  size_t node_;
};

template <typename Callback>
void SmallCluster::with_shard(size_t node, Callback callback) {
  if (!is_up(node)) return;
  NodeEnvironment interfaces(*this, node);
  Env env = interfaces.env();
  callback(*nodes_[node].edit().shard, env);
  nodes_[node].edit().shard->end_turn(env);
}

SmallCluster::SmallCluster(size_t nodes, uint64_t timeout_ms) : timeout_ms_(timeout_ms) {
  std::vector<std::string> members;
  for (size_t i = 0; i < nodes; ++i) {
    members.push_back(name(i) + "=" + address_of(i));
  }
  for (size_t i = 0; i < nodes; ++i) create_node(members, {});
  run(kBootstrapTicks);
  for (size_t i = 0; i < nodes; ++i) {
    VORDB_ASSERT(config_of(i).members.size() == nodes,
                 "the initial members did not bootstrap a cluster");
  }
}

void SmallCluster::add_node(size_t seed) { create_node({}, {address_of(seed)}); }

void SmallCluster::create_node(std::vector<std::string> members, std::vector<std::string> seeds) {
  const size_t index = nodes_.size();
  Node& node = nodes_.emplace_back().edit();
  NodeOptions& options = node.options.edit();
  options.node_id = name(index);
  options.address = address_of(index);
  options.initial_members = std::move(members);
  options.seed_nodes = std::move(seeds);
  options.ring_size = 1;
  options.column_families = 1;
  options.cache_bytes = 0;  // cache contents would multiply the states
  options.sync_interval_ms = 100;
  options.ttl_sweep_interval_ms = 200;
  options.ring_gossip_interval_ms = 2500;
  options.write_quorum_timeout_ms = options.read_quorum_timeout_ms = timeout_ms_;
  node.random = uint64_t(index) << 32;
  start(index);
}

void SmallCluster::start(size_t node) {
  nodes_[node].edit().shard.emplace(0, *nodes_[node]->options);
  NodeEnvironment interfaces(*this, node);
  Env env = interfaces.env();
  const absl::Status started = nodes_[node].edit().shard->start(env);
  VORDB_ASSERT(started.ok(), "a node failed to start from its own disk");
}

void SmallCluster::restart(size_t node, size_t surviving_batches, bool loses_packets) {
  if (!is_up(node)) return;
  for (; surviving_batches > 0; --surviving_batches) nodes_[node].edit().disk.make_durable();
  if (loses_packets)
    std::erase_if(packets_, [&](const Packet& l) { return l.from == node || l.to == node; });
  nodes_[node].edit().disk.crash();
  start(node);
}

void SmallCluster::destroy(size_t node) {
  nodes_[node].edit().shard.reset();
  nodes_[node].edit().disk.wipe();
}

uint64_t SmallCluster::draining_vnodes(size_t node) const {
  return is_up(node) ? nodes_[node]->shard->stats(now_ms_).draining_vnodes : 0;
}

std::string SmallCluster::owner_difference(const Configuration& configuration) const {
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    const bool in_use = configuration.replication_since[n - 1] != 0;
    if (in_use && !are_owners_identical(configuration, {n, 0}))
      return "owners hold different entries";
  }
  return "";
}

bool SmallCluster::are_owners_identical(const Configuration& configuration,
                                        PlacementId placement) const {
  const std::string begin = vnode::table_begin(placement, vnode::Table::kEntries);
  const std::string end = vnode::table_end(placement, vnode::Table::kEntries);
  const MemoryDisk::Records* first = nullptr;
  for (const NodeNumber owner : configuration.owners(placement)) {
    if (!is_up(owner - 1)) continue;
    const MemoryDisk::Records& records = nodes_[owner - 1]->disk.records();
    if (!first) first = &records;
    constexpr Family kData = kMetaFamily + 1;
    if (!std::equal(first->lower_bound({kData, begin}), first->lower_bound({kData, end}),
                    records.lower_bound({kData, begin}), records.lower_bound({kData, end})))
      return false;
  }
  return true;
}

void SmallCluster::enqueue(size_t from, std::string_view address, NodeNumber member,
                           const pb::PeerMessage& message) {
  size_t to = 0;
  while (to < nodes_.size() && address_of(to) != address) ++to;
  if (to == nodes_.size()) return;
  if (external_config_log_ && message.has_cluster_message()) {
    const pb::ClusterMessage& body = message.cluster_message();
    if (body.has_moves()) move_reports_.edit()[from] = body.moves();
    if (!body.has_heartbeat()) return;
  }
  Fingerprint digest;
  digest.add(message.SerializeAsString());
  packets_.push_back(
      {from, to, member, std::make_shared<const pb::PeerMessage>(message), digest.digest()});
}

void SmallCluster::deliver(size_t packet) {
  const Packet taken = std::move(packets_[packet]);
  drop(packet);
  with_shard(taken.to, [&](Shard& shard, Env& env) {
    shard.on_peer_message({taken.member}, *taken.message, env);
  });
}

void SmallCluster::make_durable(size_t node) {
  const DiskEvent event = nodes_[node].edit().disk.make_durable();
  with_shard(node, [&](Shard& shard, Env& env) { shard.on_disk(event, env); });
}

void SmallCluster::tick() {
  now_ms_ += kTickMs;
  for (size_t node = 0; node < nodes_.size(); ++node) {
    with_shard(node, [](Shard& shard, Env& env) { shard.tick(env); });
  }
  for (size_t i = 0; i < packets_.size();) {
    if (packets_[i].message->cluster_message().has_heartbeat()) {
      deliver(i);
    } else {
      ++i;
    }
  }
}

void SmallCluster::send_config(size_t node, const Configuration& configuration) {
  pb::PeerMessage message;
  message.set_from_node(number((node + 1) % nodes()));
  message.set_cluster(configuration.cluster_hash());
  message.set_epoch(configuration.epoch);
  to_pb(configuration,
        message.mutable_cluster_message()->mutable_config_update()->mutable_configuration());
  with_shard(node,
             [&](Shard& shard, Env& env) { shard.on_peer_message({number(node)}, message, env); });
}

std::pair<uint64_t, uint64_t> SmallCluster::fingerprint(PacketOrder order) const {
  Fingerprint all;
  const auto add = [&](const std::pair<uint64_t, uint64_t>& digest) {
    all.add(digest.first);
    all.add(digest.second);
  };
  all.add(now_ms_);
  for (const Cow<Node>& node : nodes_) add(node.digest(digest_of));
  add(move_reports_.digest([](const auto& reports) { return digest_of_fields(reports); }));
  std::vector<const Packet*> sorted;
  for (const Packet& packet : packets_) sorted.push_back(&packet);
  if (order != PacketOrder::kTotal) {
    std::stable_sort(sorted.begin(), sorted.end(), [&](const Packet* a, const Packet* b) {
      if (std::pair(a->from, a->to) != std::pair(b->from, b->to))
        return std::pair(a->from, a->to) < std::pair(b->from, b->to);
      return order == PacketOrder::kIgnored && a->digest < b->digest;
    });
  }
  for (const Packet* packet : sorted) {
    all.add(packet->from << 8 | packet->to);
    add(packet->digest);
  }
  return all.digest();
}

std::pair<uint64_t, uint64_t> SmallCluster::digest_of(const Node& node) {
  Fingerprint all;
  if (node.shard) {
    const auto [high, low] = node.shard->fingerprint();
    all.add(high);
    all.add(low);
  }
  node.disk.add_to(all);
  all.add(node.random);
  add_fields(node.addresses, all);
  return all.digest();
}

void SmallCluster::settle() {
  for (size_t rounds = 0;; ++rounds) {
    VORDB_ASSERT(rounds < kMaxSettleRounds, "livelock: the cluster does not quiesce");
    bool progressed = false;
    for (size_t node = 0; node < nodes_.size(); ++node) {
      for (; pending_batches(node) > 0; progressed = true) make_durable(node);
    }
    for (; !packets_.empty(); progressed = true) deliver(0);
    if (!progressed) return;
  }
}

void SmallCluster::run(int ticks) {
  for (; ticks > 0; --ticks) {
    tick();
    settle();
  }
}

ClientId SmallCluster::submit(size_t node, ClientRequest request) {
  request.client = next_client_++;
  const ClientId client = request.client;
  pending_clients_.push_back(client);
  with_shard(node, [&](Shard& shard, Env& env) { shard.submit(std::move(request), env); });
  return client;
}

uint64_t SmallCluster::submit_change(size_t node, ClusterChange change) {
  change.request = ++last_request_;
  with_shard(node, [&](Shard& shard, Env& env) { shard.change_cluster(change, env); });
  return last_request_;
}

const std::optional<ClientError>* SmallCluster::change_result(uint64_t request) const {
  const auto at = change_results_.find(request);
  return at == change_results_.end() ? nullptr : &at->second;
}

const ClientReply* SmallCluster::reply(ClientId client) const {
  const auto at = replies_.find(client);
  return at == replies_.end() ? nullptr : &at->second;
}

const ClientReply* SmallCluster::await(ClientId client, int ticks) {
  settle();
  for (; ticks > 0 && !reply(client); --ticks) run(1);
  return reply(client);
}

}  // namespace vordb::sim::explore

#include "sim/explore/small_cluster.h"

#include <utility>

#include "core/api/messages.h"
#include "core/base/assert.h"
#include "core/env/knobs.h"
#include "core/storage/record_keys.h"
#include "core/types/redis/testing/redis_test_support.h"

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
  knobs.initial_reads = UINT64_MAX;  // otherwise a first read queries only a minimal quorum
  knobs.comparison_wait_us = 0;      // no disk of a model loses single records
  return knobs;
}

const Knobs kKnobs = eager_knobs();

}  // namespace

SmallCluster::SmallCluster(size_t nodes, uint64_t timeout_ms, size_t remote_nodes)
    : TestCluster(kKnobs), timeout_ms_(timeout_ms) {
  std::vector<std::string> members;
  members.reserve(nodes);
  for (size_t i = 0; i < nodes; ++i) {
    members.push_back(name(i) + "=" + address_of(i));
  }
  for (size_t i = 0; i < nodes; ++i) start_node(members, {}, i + remote_nodes >= nodes);
  run(kBootstrapTicks);
  for (size_t i = 0; i < nodes; ++i) {
    VORDB_ASSERT(config_of(i).members.size() == nodes,
                 "the initial members did not bootstrap a cluster");
  }
}

void SmallCluster::add_node(size_t seed) { start_node({}, {address_of(seed)}); }

void SmallCluster::start_node(std::vector<std::string> members, std::vector<std::string> seeds,
                              bool is_remote) {
  NodeOptions options = small_node_options();
  options.node_id = name(nodes());
  options.address = address_of(nodes());
  options.initial_members = std::move(members);
  options.seed_nodes = std::move(seeds);
  options.site = is_remote ? "remote" : "local";
  options.ring_size = 1;
  options.column_families = 1;
  options.cache_bytes = 0;  // cache contents would multiply the states
  options.ring_gossip_interval_ms = 2500;
  options.write_quorum_timeout_ms = options.read_quorum_timeout_ms = timeout_ms_;
  const absl::Status started = TestCluster::restart(create_node(std::move(options)));
  VORDB_ASSERT(started.ok(), "a node failed to start on an empty disk");
}

void SmallCluster::restart(size_t node, size_t surviving_batches, bool loses_packets) {
  if (!is_up(node)) return;
  for (; surviving_batches > 0; --surviving_batches) disk(node).make_durable();
  if (loses_packets)
    std::erase_if(packets_, [&](const Packet& l) { return l.from == node || l.to == node; });
  const absl::Status started = TestCluster::restart(node);
  VORDB_ASSERT(started.ok(), "a node failed to start from its own disk");
}

void SmallCluster::destroy(size_t node) {
  stop(node);
  disk(node).wipe();
}

uint64_t SmallCluster::draining_vnodes(size_t node) const {
  return is_up(node) ? shard(node)->stats(now_ms()).draining_vnodes : 0;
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
  for (NodeNumber owner = 1; owner <= nodes(); ++owner) {
    if (!is_up(owner - 1) ||
        !contains(configuration.owners(placement, configuration.site_of(owner)), owner))
      continue;
    const MemoryDisk::Records& records = at(owner - 1).disk.records();
    if (!first) first = &records;
    constexpr Family kData = kMetaFamily + 1;
    if (!std::equal(first->lower_bound({kData, begin}), first->lower_bound({kData, end}),
                    records.lower_bound({kData, begin}), records.lower_bound({kData, end}),
                    [](const auto& a, const auto& b) {
                      return a.first == b.first &&
                             are_replicas_equal(a.first.second, a.second, b.second);
                    }))
      return false;
  }
  return true;
}

void SmallCluster::on_send(size_t from, std::optional<size_t> to, const Addressing& addressing,
                           const pb::PeerMessage& message) {
  if (!to) return;
  if (external_config_log_ && message.has_cluster_message()) {
    const pb::ClusterMessage& body = message.cluster_message();
    if (body.has_moves()) move_reports_.edit()[from] = body.moves();
    if (!body.has_heartbeat()) return;
  }
  Fingerprint digest;
  digest.add(message.SerializeAsString());
  packets_.push_back({from, *to, addressing.to, std::make_shared<const pb::PeerMessage>(message),
                      digest.digest()});
}

void SmallCluster::on_change_reply(ClusterChangeReply&& reply) {
  const bool first = change_results_.emplace(reply.request, std::move(reply.error)).second;
  VORDB_ASSERT(first, "duplicate reply to an admin request");
}

void SmallCluster::on_violation(size_t, std::string_view) {
  VORDB_ASSERT(false, "a node received a malformed peer message");
}

void SmallCluster::receive(size_t node, NodeNumber member, const pb::PeerMessage& message) {
  if (TestCluster::deliver(node, {member}, message)) end_turn(node);
}

void SmallCluster::deliver(size_t packet) {
  const Packet taken = std::move(packets_[packet]);
  drop(packet);
  receive(taken.to, taken.member, *taken.message);
}

void SmallCluster::make_durable(size_t node) {
  TestCluster::deliver(node, disk(node).make_durable());
  end_turn(node);
}

void SmallCluster::tick() {
  advance(kTickMs);
  for (size_t node = 0; node < nodes(); ++node) {
    TestCluster::tick(node);
    end_turn(node);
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
  receive(node, number(node), message);
}

std::pair<uint64_t, uint64_t> SmallCluster::fingerprint(PacketOrder order) const {
  Fingerprint all;
  const auto add = [&](const std::pair<uint64_t, uint64_t>& digest) {
    all.add(digest.first);
    all.add(digest.second);
  };
  all.add(now_ms());
  for (const Cow<Node>& node : shared_nodes()) add(node.digest(digest_of));
  add(move_reports_.digest([](const auto& reports) { return digest_of_fields(reports); }));
  std::vector<const Packet*> sorted;
  sorted.reserve(packets_.size());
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
  for (const Shard& shard : node.shards) {
    const auto [high, low] = shard.fingerprint();
    all.add(high);
    all.add(low);
  }
  node.disk.add_to(all);
  all.add(node.random);
  add_fields(node.peers.addresses, all);
  return all.digest();
}

void SmallCluster::settle() {
  for (size_t rounds = 0;; ++rounds) {
    VORDB_ASSERT(rounds < kMaxSettleRounds, "livelock: the cluster does not quiesce");
    bool progressed = false;
    for (size_t node = 0; node < nodes(); ++node) {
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
  const ClientId client = TestCluster::submit(node, std::move(request));
  end_turn(node);
  return client;
}

uint64_t SmallCluster::submit_change(size_t node, ClusterChange change) {
  change.request = ++last_request_;
  if (is_up(node)) TestCluster::shard(node).change_cluster(change, env(node));
  end_turn(node);
  return last_request_;
}

const std::optional<ClientError>* SmallCluster::change_result(uint64_t request) const {
  const auto found = change_results_.find(request);
  return found == change_results_.end() ? nullptr : &found->second;
}

const ClientReply* SmallCluster::await(ClientId client, int ticks) {
  settle();
  for (; ticks > 0 && !reply(client); --ticks) run(1);
  return reply(client);
}

}  // namespace vordb::sim::explore

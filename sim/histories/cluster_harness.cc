#include "sim/histories/cluster_harness.h"

#include <utility>

#include "core/base/assert.h"
#include "core/cluster/config/configuration.h"
#include "core/wire/peer_codec.h"
#include "core/wire/testing/full_form.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

namespace {

// Far more deliveries than any test needs. Exceeding it indicates a livelock.
constexpr size_t kMaxSettleDeliveries = 200'000;

std::string address_of_node(size_t index) { return "n" + std::to_string(index + 1) + ":7001"; }

}  // namespace

// The environment that the shards of one node share, except for the disk.
class ClusterHarness::NodeEnvironment : public Clock,
                                        public Network,
                                        public Random,
                                        public Telemetry {
 public:
  NodeEnvironment(ClusterHarness& harness, Node& node);

  uint64_t wall_ms() override { return harness_.now_ms_; }
  uint64_t monotonic_us() override { return harness_.now_ms_ * 1000; }

  void send(NodeNumber to, const pb::PeerMessage& message) override;
  void send_to(std::string_view address, const pb::PeerMessage& message) override;
  void set_peers(const PeerDirectory& peers) override { addresses_ = peers.addresses; }
  void reply_to_operator(ClusterChangeReply&&) override {}
  void send_local(Envelope&& envelope) override;
  void reply(ClientId client, ClientReply&& reply) override {
    const bool first = harness_.replies_.emplace(client, std::move(reply)).second;
    VORDB_ASSERT(first && client < harness_.next_client_,
                 "duplicate reply, or reply to an unknown request");
  }

  uint64_t next() override { return last_ += 0x9e3779b97f4a7c15; }

  void record_received(ActorKind, uint8_t) override {}
  void record_sent(ActorKind, uint8_t) override {}
  void record_transition(ActorKind, uint8_t) override {}
  void record_violation(std::string_view constraint) override;
  void log(LogLevel, std::string_view) override {}

 private:
  ClusterHarness& harness_;
  Node& node_;
  std::map<NodeNumber, std::string> addresses_;
  uint64_t last_;
};

struct ClusterHarness::Node {
  size_t index = 0;
  NodeOptions options;
  MemoryDisk disk;
  std::unique_ptr<NodeEnvironment> interfaces;
  std::vector<Shard> shards;
  std::deque<Envelope> local;
  uint64_t rejected = 0;
  std::string last_rejection;

  Env env() { return {*interfaces, *interfaces, disk, *interfaces, *interfaces}; }

  // Returns the shard that hosts `actor`. The shards share the disk and the local queue.
  Shard& shard_of(const ActorId& actor) {
    switch (actor.kind) {
      case ActorKind::kCoordinator:
        return shards.at(actor.shard);
      case ActorKind::kVnode:
        return shards.at(actor.placement.partition % kShards);
      default:
        return shards.at(0);
    }
  }
};

// Each node has its own random sequence.
ClusterHarness::NodeEnvironment::NodeEnvironment(ClusterHarness& harness, Node& node)
    : harness_(harness), node_(node), last_(uint64_t(node.index) << 32) {}

void ClusterHarness::NodeEnvironment::send(NodeNumber to, const pb::PeerMessage& message) {
  const auto at = addresses_.find(to);
  if (at != addresses_.end()) harness_.send(node_.index, at->second, to, in_full_form(message));
}

void ClusterHarness::NodeEnvironment::send_to(std::string_view address,
                                              const pb::PeerMessage& message) {
  harness_.send(node_.index, std::string(address), 0, message);
}

void ClusterHarness::NodeEnvironment::send_local(Envelope&& envelope) {
  node_.local.push_back(std::move(envelope));
}

void ClusterHarness::NodeEnvironment::record_violation(std::string_view constraint) {
  ++node_.rejected;
  node_.last_rejection = constraint;
}

ClusterHarness::ClusterHarness() {
  options.ring_size = 8;
  options.column_families = 4;
  options.shards = kShards;
  options.sync_interval_ms = 100;
  options.ttl_sweep_interval_ms = 200;
  options.ring_gossip_interval_ms = 500;
}

ClusterHarness::~ClusterHarness() = default;

void ClusterHarness::add_node() {
  auto node = std::make_unique<Node>();
  node->index = nodes_.size();
  node->interfaces = std::make_unique<NodeEnvironment>(*this, *node);
  node->options = options;
  NodeOptions& own = node->options;
  own.node_id = "n" + std::to_string(node->index + 1);
  own.address = address_of_node(node->index);
  if (node->index > 0) own.seed_nodes = {address_of_node(node->index - 1)};
  nodes_.push_back(std::move(node));
  const absl::Status started = start(*nodes_.back());
  VORDB_ASSERT(started.ok(), "a node failed to start on an empty disk");
}

absl::Status ClusterHarness::start(Node& node) {
  node.shards.clear();
  node.local.clear();
  Env env = node.env();
  for (uint16_t index = 0; index < kShards; ++index) {
    Shard& shard = node.shards.emplace_back(index, node.options);
    if (absl::Status status = shard.start(env); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status ClusterHarness::restart(size_t node) {
  nodes_.at(node)->disk.crash();
  return start(*nodes_.at(node));
}

Shard& ClusterHarness::shard(size_t node, uint16_t index) {
  return nodes_.at(node)->shards.at(index);
}
MemoryDisk& ClusterHarness::disk(size_t node) { return nodes_.at(node)->disk; }
uint64_t ClusterHarness::rejected_messages(size_t node) const { return nodes_.at(node)->rejected; }
const std::string& ClusterHarness::last_rejection(size_t node) const {
  return nodes_.at(node)->last_rejection;
}

ClientId ClusterHarness::submit(size_t node, ClientRequest request, uint16_t shard) {
  request.client = next_client_++;
  const ClientId client = request.client;
  Env env = nodes_.at(node)->env();
  nodes_.at(node)->shards.at(shard).submit(std::move(request), env);
  return client;
}

const ClientReply* ClusterHarness::reply(ClientId client) const {
  const auto at = replies_.find(client);
  return at == replies_.end() ? nullptr : &at->second;
}

const ClientReply* ClusterHarness::execute(size_t node, ClientRequest request) {
  const ClientId client = submit(node, std::move(request));
  settle();
  return reply(client);
}

void ClusterHarness::start_scrub(size_t node) {
  Env env = nodes_.at(node)->env();
  for (Shard& shard : nodes_.at(node)->shards) shard.start_scrub(env);
  settle();
}

void ClusterHarness::change_cluster(size_t node, const ClusterChange& change) {
  Env env = nodes_.at(node)->env();
  nodes_.at(node)->shards[0].change_cluster(change, env);
  settle();
}

void ClusterHarness::send(size_t from, const std::string& address, NodeNumber member,
                          const pb::PeerMessage& message) {
  for (size_t to = 0; to < nodes_.size(); ++to) {
    if (address_of_node(to) != address) continue;
    sent_messages.push_back({from, to, message.SerializeAsString(), member});
    if (!drop_filter || !drop_filter(message)) in_flight_.push_back(sent_messages.back());
  }
}

void ClusterHarness::drop_data_from(size_t node) {
  drop_filter = [from = number(node)](const pb::PeerMessage& message) {
    const bool data = message.has_delta() || message.has_gossip() || message.has_push() ||
                      message.has_snapshot_part();
    return data && message.from_node() == from;
  };
}

bool ClusterHarness::inject(size_t node, NodeNumber to, const pb::PeerMessage& message) {
  auto& shards = nodes_.at(node)->shards;
  Env env = nodes_.at(node)->env();
  if (message.has_digest()) {
    for (Shard& shard : shards) shard.on_peer_message({to}, message, env);
    return true;
  }
  const ActorKind kind = peer_target(message);
  const uint32_t at = kind == ActorKind::kVnode         ? message.partition() % kShards
                      : kind == ActorKind::kCoordinator ? message.shard()
                                                        : 0;
  if (at >= kShards) return false;
  shards[at].on_peer_message({to}, message, env);
  return true;
}

bool ClusterHarness::settle(Node& node) {
  bool progressed = false;
  Env env = node.env();
  for (;;) {
    for (Shard& shard : node.shards) shard.end_turn(env);
    std::vector<DiskEvent> events = node.disk.take_reads();
    while (node.disk.pending_batches() > 0) events.push_back(node.disk.make_durable());
    if (events.empty() && node.local.empty()) return progressed;
    progressed = true;
    for (DiskEvent& event : events) {
      Shard& shard = node.shard_of(event.actor);
      shard.on_disk(std::move(event), env);
    }
    while (!node.local.empty()) {
      Envelope envelope = std::move(node.local.front());
      node.local.pop_front();
      Shard& shard = node.shard_of(envelope.to);
      shard.on_message(std::move(envelope), env);
    }
  }
}

void ClusterHarness::settle() {
  size_t deliveries = 0;
  for (bool progressed = true; progressed;) {
    progressed = false;
    for (const auto& node : nodes_) progressed |= settle(*node);
    for (; !in_flight_.empty(); progressed = true) {
      const SentMessage next = std::move(in_flight_.front());
      in_flight_.pop_front();
      pb::PeerMessage message;
      VORDB_ASSERT(message.ParseFromString(next.bytes), "an encoded peer message failed to decode");
      inject(next.to, next.member, message);
      VORDB_ASSERT(++deliveries < kMaxSettleDeliveries, "livelock: the cluster does not quiesce");
    }
  }
}

void ClusterHarness::run_for(uint64_t ms) {
  for (uint64_t passed = 0; passed < ms; passed += kTickMs) {
    now_ms_ += kTickMs;
    for (const auto& node : nodes_) {
      Env env = node->env();
      for (Shard& shard : node->shards) shard.tick(env);
    }
    settle();
  }
}

}  // namespace vordb::sim

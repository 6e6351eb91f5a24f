// A cluster of nodes that run real shards, each node on a MemoryDisk. It provides their
// environment, routes events to the right shard, and checks that no request gets a second reply.
//
// Nothing happens by itself. A subclass transports the peer messages, and chooses the order of
// events: ShardHarness for one node, ClusterHarness for scripted histories, and SmallCluster for
// the model checker.
//
// A copy evolves independently of the original. Copying is cheap, because nodes are copy-on-write,
// but it invalidates references into the nodes.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "core/api/messages.h"
#include "core/base/cow.h"
#include "core/env/testing/null_env.h"
#include "core/shard/shard.h"
#include "core/vnode/testing/memory_disk.h"

namespace vordb::sim {

class TestCluster {
 public:
  // Options with a small ring and short background intervals.
  static NodeOptions small_node_options(uint16_t shards = 1);

  virtual ~TestCluster() = default;

  size_t nodes() const { return nodes_.size(); }
  bool is_up(size_t node) const { return !at(node).shards.empty(); }
  Shard& shard(size_t node, uint16_t index = 0) { return edit(node).shards.at(index); }
  MemoryDisk& disk(size_t node) { return edit(node).disk; }
  // The arguments of Network::deliver_broadcast() on this node.
  const std::vector<Broadcast>& broadcasts(size_t node) const { return at(node).broadcasts; }
  // The number of Redis commands that any node has counted as a fallback.
  uint64_t fallbacks() const { return fallbacks_; }
  uint64_t now_ms() const { return now_ms_; }

  // Crashes the process if it is running, and starts it from its durable state.
  absl::Status restart(size_t node);
  // Crashes the process.
  void stop(size_t node);

  // Submits the request without running anything else. A node that is down never replies.
  ClientId submit(size_t node, ClientRequest request, uint16_t shard = 0);
  // Like submit(), for the end of the node's publications, which precedes a planned exit.
  ClientId submit_exit(size_t node);
  // Returns null while the request is pending.
  const ClientReply* reply(ClientId client) const;
  void forget_reply(ClientId client) { replies_.erase(client); }

 protected:
  struct Node {
    Cow<NodeOptions> options;
    std::vector<Shard> shards;  // empty while the node is down
    MemoryDisk disk;
    std::list<Envelope> local_messages;  // between its shards
    PeerDirectory peers;
    std::vector<Broadcast> broadcasts;
    uint64_t random = 0;
    int64_t clock_error_ms = 0;  // of the wall clock
  };

  // The Env of a node. It must not be kept beyond a call into a shard.
  class NodeEnv final : Clock, Network, Random, NullTelemetry {
   public:
    NodeEnv(TestCluster& cluster, size_t node);
    NodeEnv(const NodeEnv&) = delete;
    NodeEnv& operator=(const NodeEnv&) = delete;
    // NOLINTNEXTLINE(google-explicit-constructor): a temporary is passed to Shard's methods
    operator Env&() { return env_; }

   private:
    uint64_t wall_ms() override { return cluster_.now_ms_ + uint64_t(node_.clock_error_ms); }
    uint64_t monotonic_us() override { return cluster_.now_ms_ * 1000; }
    uint64_t next() override { return node_.random += 0x9e3779b97f4a7c15; }
    void send(NodeNumber to, const pb::PeerMessage& message) override;
    void send_to(std::string_view address, const pb::PeerMessage& message) override;
    void set_peers(const PeerDirectory& peers) override { node_.peers = peers; }
    void send_local(Envelope&& envelope) override;
    void reply(ClientId client, ClientReply&& reply) override;
    void deliver_broadcast(const Broadcast& message) override;
    void reply_to_operator(ClusterChangeReply&& reply) override;
    void record_violation(std::string_view text) override { cluster_.on_violation(index_, text); }
    void record_fallback(uint64_t) override { ++cluster_.fallbacks_; }
    void log(LogLevel, std::string_view text) override { cluster_.on_log(index_, text); }

    TestCluster& cluster_;
    size_t index_;
    Node& node_;
    Env env_;
  };

  // `knobs` must outlive the cluster and its copies.
  explicit TestCluster(const Knobs& knobs = kDefaultKnobs) : knobs_(&knobs) {}
  TestCluster(const TestCluster&) = default;
  TestCluster(TestCluster&&) = default;
  TestCluster& operator=(const TestCluster&) = default;
  TestCluster& operator=(TestCluster&&) = default;

  // Called for each peer message that a node sends. `to` is nullopt if no node has the address.
  virtual void on_send(size_t from, std::optional<size_t> to, const Addressing& addressing,
                       const pb::PeerMessage& message) = 0;
  virtual void on_change_reply(ClusterChangeReply&&) {}
  // Called when a node rejects a malformed peer message.
  virtual void on_violation(size_t /*node*/, std::string_view /*constraint*/) {}
  virtual void on_log(size_t /*node*/, std::string_view /*text*/) {}

  // Adds a node with an empty disk, without starting it, and returns its index.
  size_t create_node(NodeOptions options);
  const Node& at(size_t node) const { return *nodes_.at(node); }
  Node& edit(size_t node) { return nodes_.at(node).edit(); }
  const std::vector<Cow<Node>>& shared_nodes() const { return nodes_; }
  NodeEnv env(size_t node) { return {*this, node}; }

  void advance(uint64_t ms) { now_ms_ += ms; }
  // These two call the method of the same name on each shard of the node.
  void tick(size_t node);
  void end_turn(size_t node);
  // Returns false if the node is down or does not have the addressed shard.
  bool deliver(size_t node, const Addressing& addressing, const pb::PeerMessage& message);
  void deliver(size_t node, DiskEvent event);
  // Delivers the oldest message between the node's shards. Returns false if there is none.
  bool deliver_local(size_t node);

 private:
  Shard& shard_of(size_t node, const ActorId& actor);
  std::optional<size_t> find_node(std::string_view address) const;

  const Knobs* knobs_;
  std::vector<Cow<Node>> nodes_;
  uint64_t now_ms_ = 1'700'000'000'000;
  uint64_t fallbacks_ = 0;
  ClientId last_client_ = 0;
  std::set<ClientId> pending_clients_;
  std::map<ClientId, ClientReply> replies_;
};

}  // namespace vordb::sim

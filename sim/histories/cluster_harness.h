// A test harness for a cluster of nodes, each with several real shards on an in-memory disk. All
// nodes share one clock, and the network drops only the messages that a test selects. Every peer
// message is recorded in its encoded form, and a test can inject arbitrary messages into any node.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/shard/shard.h"
#include "core/vnode/testing/memory_disk.h"

namespace vordb::sim {

class ClusterHarness {
 public:
  static constexpr uint16_t kShards = 2;

  ClusterHarness();
  ~ClusterHarness();
  ClusterHarness(const ClusterHarness&) = delete;
  ClusterHarness& operator=(const ClusterHarness&) = delete;

  // Options for nodes added from now on; the name, address and seed nodes are set per node. The
  // background intervals default to short values.
  NodeOptions options;

  // Adds a node. The first node bootstraps the cluster; later nodes join via the previous node.
  void add_node();
  size_t nodes() const { return nodes_.size(); }
  NodeNumber number(size_t node) const { return NodeNumber(node + 1); }
  Shard& shard(size_t node, uint16_t index = 0);
  MemoryDisk& disk(size_t node);
  // Crashes the process and restarts it from its durable state.
  absl::Status restart(size_t node);

  // ---- clients
  ClientId submit(size_t node, ClientRequest request, uint16_t shard = 0);
  // Returns null while the request is pending.
  const ClientReply* reply(ClientId client) const;
  // Submits the request, calls settle(), and returns reply().
  const ClientReply* execute(size_t node, ClientRequest request);

  // Admin requests. Both call settle() afterwards. The result of a membership change is discarded.
  void start_scrub(size_t node);
  void change_cluster(size_t node, const ClusterChange& change);

  // ---- peers
  struct SentMessage {
    size_t from = 0;
    size_t to = 0;
    std::string bytes;
    NodeNumber member = 0;  // the addressee; 0: any node at the destination address
  };
  std::vector<SentMessage> sent_messages;  // all peer messages since a test last cleared it
  // If set, messages for which it returns true are dropped.
  std::function<bool(const pb::PeerMessage&)> drop_filter;
  uint64_t now_ms() const { return now_ms_; }

  // From now on, drops all data-carrying messages from this node.
  void drop_data_from(size_t node);
  // Injects a message as if it had arrived from the network. Returns false if it addresses a shard
  // that the node does not have.
  bool inject(size_t node, const pb::PeerMessage& message) {
    return inject(node, number(node), message);
  }
  // Returns the number of messages that the node's shards rejected as malformed.
  uint64_t rejected_messages(size_t node) const;
  // Returns the error text of the latest rejection.
  const std::string& last_rejection(size_t node) const;

  // ---- time
  // Delivers all messages and makes all batches durable, until the cluster is quiescent.
  void settle();
  // Ticks every shard for `ms` milliseconds and settles after each tick.
  void run_for(uint64_t ms);

 private:
  struct Node;
  class NodeEnvironment;

  absl::Status start(Node& node);
  bool settle(Node& node);
  void send(size_t from, const std::string& address, NodeNumber member,
            const pb::PeerMessage& message);
  bool inject(size_t node, NodeNumber to, const pb::PeerMessage& message);

  uint64_t now_ms_ = 1'700'000'000'000;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::deque<SentMessage> in_flight_;
  std::map<ClientId, ClientReply> replies_;
  ClientId next_client_ = 1;
};

}  // namespace vordb::sim

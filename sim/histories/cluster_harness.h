// A test harness for a cluster of nodes, each with several real shards on an in-memory disk. All
// nodes share one clock, and the network drops only the messages that a test selects. Every peer
// message is recorded in its encoded form, and a test can inject arbitrary messages into any node.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/shard/testing/test_cluster.h"

namespace vordb::sim {

// Whether the message has entries of keys.
bool carries_data(const pb::PeerMessage& m);

class ClusterHarness : public TestCluster {
 public:
  static constexpr uint16_t kShards = 2;

  ClusterHarness();

  // Options for nodes added from now on; the name and address are set per node. The background
  // intervals default to short values.
  NodeOptions options = small_node_options(kShards);

  // Adds a node. The first node bootstraps the cluster; later nodes join via the seed nodes in
  // `options`, or else via the previous node.
  void add_node();
  // Restarts a node at another address.
  void move_node(size_t node, std::string address);
  NodeNumber number(size_t node) const { return NodeNumber(node + 1); }

  // ---- clients
  // Submits the request, calls settle(), and returns reply().
  const ClientReply* execute(size_t node, ClientRequest request);

  // Admin requests. Both call settle() afterwards.
  void start_scrub(size_t node, NodeNumber trusted_node = 0);
  void change_cluster(size_t node, const ClusterChange& change);
  std::map<uint64_t, std::optional<ClientError>> change_replies;  // by request

  // ---- peers
  struct SentMessage {
    size_t from = 0;
    size_t to = 0;
    std::string bytes;
    NodeNumber member = 0;  // the addressee; 0: any node at the destination address
    uint64_t start_id = 0;  // the sender's process
  };
  std::vector<SentMessage> sent_messages;  // all peer messages since a test last cleared it
  // If set, messages for which it returns true are dropped.
  std::function<bool(const pb::PeerMessage&)> drop_filter;

  // Like `drop_filter`, for a test that needs the sender and the receiver.
  std::function<bool(size_t from, size_t to, const pb::PeerMessage&)> link_filter;

  // Notifies `node` of the state of its connection to `peer`.
  void report_link(size_t node, size_t peer, bool is_open);
  // From now on, drops all data-carrying messages from this node.
  void drop_data_from(size_t node);
  // Injects a message as if it had arrived from the network. Returns false if it addresses a shard
  // that the node does not have.
  bool inject(size_t node, const pb::PeerMessage& message) {
    return deliver(node, {number(node)}, message);
  }
  // Delivers a message from the node's driver, and calls settle().
  void send_local(size_t node, Envelope envelope) {
    edit(node).local_messages.push_back(std::move(envelope));
    settle();
  }
  // Returns the number of messages that the node's shards rejected as malformed.
  uint64_t rejected_messages(size_t node) const { return rejections_.at(node).count; }
  // Returns the error text of the latest rejection.
  const std::string& last_rejection(size_t node) const { return rejections_.at(node).last; }

  // ---- time
  // Shifts the wall clock of a node.
  void set_clock_error(size_t node, int64_t ms) { edit(node).clock_error_ms = ms; }
  // The node that gets no ticks and no messages, as if its process were suspended.
  std::optional<size_t> paused_node;
  // While this is set, the reads of disks with `async_reads` do not complete.
  bool stalls_reads = false;
  // The node whose batches do not become durable.
  std::optional<size_t> stalled_node;
  // Delivers all messages and makes all batches durable, until the cluster is quiescent.
  void settle();
  // Ticks every shard for `ms` milliseconds and settles after each tick.
  void run_for(uint64_t ms);

 private:
  struct Rejections {
    uint64_t count = 0;
    std::string last;
  };

  void on_send(size_t from, std::optional<size_t> to, const Addressing& addressing,
               const pb::PeerMessage& message) override;
  void on_violation(size_t node, std::string_view constraint) override;
  void on_change_reply(ClusterChangeReply&& reply) override {
    change_replies[reply.request] = std::move(reply.error);
  }
  bool settle(size_t node);

  std::deque<SentMessage> in_flight_;
  std::vector<Rejections> rejections_;  // per node
};

}  // namespace vordb::sim

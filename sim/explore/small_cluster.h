// A copyable cluster of a few nodes with one partition, on which the model checker runs. The nodes
// run the real shard code, but do nothing by themselves: the caller delivers messages, makes
// batches durable, advances time and distributes configurations, one step at a time and in any
// order. A copy evolves independently of the original.
//
// By default the nodes agree on configurations with Paxos. With an external ConfigLog, a node
// learns of a configuration only through send_config(), so the caller can keep a node's
// configuration stale indefinitely.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/cow.h"
#include "core/cluster/config/configuration.h"
#include "core/shard/testing/test_cluster.h"
#include "proto/peer.pb.h"

namespace vordb::sim::explore {

class SmallCluster final : private TestCluster {
 public:
  // Bootstraps a cluster of nodes 0 to `nodes` - 1. Requests time out after `timeout_ms`. The last
  // `remote_nodes` form a second site.
  explicit SmallCluster(size_t nodes, uint64_t timeout_ms = 1000, size_t remote_nodes = 0);
  // From now on, drops all membership messages except heartbeats. Node 0 must not own the
  // partition, because it receives the progress reports of partition moves.
  void use_external_config_log() { external_config_log_ = true; }
  // Starts one more node, which joins through `seed`.
  void add_node(size_t seed);

  using TestCluster::fallbacks;
  using TestCluster::is_up;
  using TestCluster::nodes;
  static NodeNumber number(size_t node) { return NodeNumber(node + 1); }
  static std::string name(size_t node) { return "n" + std::to_string(node); }
  // Returns null if the node was destroyed.
  const Shard* shard(size_t node) const { return is_up(node) ? &at(node).shards[0] : nullptr; }
  // The configuration that the node currently uses.
  const Configuration& config_of(size_t node) const { return *shard(node)->configuration(); }
  // The number of partition replicas that the node is handing off to new owners.
  uint64_t draining_vnodes(size_t node) const;
  // Describes how the owners' data differs, or returns an empty string if it is byte-identical.
  std::string owner_difference(const Configuration& configuration) const;

  // ---- transitions
  struct Packet {
    size_t from = 0;
    size_t to = 0;
    NodeNumber member = 0;  // the addressee; 0: any node at the destination address
    std::shared_ptr<const pb::PeerMessage> message;
    std::pair<uint64_t, uint64_t> digest;  // 128-bit hash of `message`
  };
  const std::vector<Packet>& packets() const { return packets_; }
  void deliver(size_t packet);
  void drop(size_t packet) { packets_.erase(packets_.begin() + ptrdiff_t(packet)); }
  // Moves the message behind all other in-flight messages.
  void delay(size_t packet) {
    std::rotate(packets_.begin() + ptrdiff_t(packet), packets_.begin() + ptrdiff_t(packet) + 1,
                packets_.end());
  }
  size_t pending_batches(size_t node) const { return at(node).disk.pending_batches(); }
  // Makes the node's oldest pending batch durable.
  void make_durable(size_t node);
  // Advances all nodes by one timer tick and delivers heartbeats immediately, so that no node is
  // suspected of having failed.
  void tick();
  // Delivers a configuration as if a member had sent it. The node persists it before using it.
  void send_config(size_t node, const Configuration& configuration);
  // Crashes the node and restarts it from its durable state, keeping the oldest `surviving_batches`
  // pending batches. If `loses_packets`, drops the in-flight messages to and from the node.
  void restart(size_t node, size_t surviving_batches = 0, bool loses_packets = false);
  // Permanently stops the node and wipes its disk.
  void destroy(size_t node);
  // Runs until no message is in flight and all batches are durable.
  void settle();
  // Runs `ticks` ticks and settles after each.
  void run(int ticks);

  // How the order of in-flight messages affects the fingerprint: globally, per link, or not at all.
  enum class PacketOrder : uint8_t { kTotal, kPerLink, kIgnored };
  // A hash of all state that affects future behavior.
  std::pair<uint64_t, uint64_t> fingerprint(PacketOrder order) const;

  // ---- clients
  ClientId submit(size_t node, ClientRequest request);
  using TestCluster::forget_reply;
  using TestCluster::reply;
  // Like reply(), but first runs for up to `ticks` ticks.
  const ClientReply* await(ClientId client, int ticks);
  // Submits an admin request and returns its ID.
  uint64_t submit_change(size_t node, ClusterChange change);
  // Returns null while the request is pending, and then its error (nullopt on success).
  const std::optional<ClientError>* change_result(uint64_t request) const;

  // Returns each node's latest progress report on partition moves (external ConfigLog only).
  const std::map<size_t, pb::MoveReport>& move_reports() const { return *move_reports_; }

 private:
  void on_send(size_t from, std::optional<size_t> to, const Addressing& addressing,
               const pb::PeerMessage& message) override;
  void on_change_reply(ClusterChangeReply&& reply) override;
  void on_violation(size_t node, std::string_view constraint) override;

  bool are_owners_identical(const Configuration& configuration, PlacementId placement) const;
  static std::pair<uint64_t, uint64_t> digest_of(const Node& node);
  void start_node(std::vector<std::string> members, std::vector<std::string> seeds,
                  bool is_remote = false);
  void receive(size_t node, NodeNumber member, const pb::PeerMessage& message);

  std::vector<Packet> packets_;
  Cow<std::map<size_t, pb::MoveReport>> move_reports_;
  std::map<uint64_t, std::optional<ClientError>> change_results_;
  uint64_t last_request_ = 0;
  uint64_t timeout_ms_;
  bool external_config_log_ = false;
};

}  // namespace vordb::sim::explore

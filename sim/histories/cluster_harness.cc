#include "sim/histories/cluster_harness.h"

#include <utility>

#include "core/base/assert.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

namespace {

// Far more deliveries than any test needs. Exceeding it indicates a livelock.
constexpr size_t kMaxSettleDeliveries = 200'000;

std::string address_of_node(size_t index) { return "n" + std::to_string(index + 1) + ":7001"; }

}  // namespace

ClusterHarness::ClusterHarness() { options.ring_gossip_interval_ms = 500; }

void ClusterHarness::add_node() {
  const size_t node = nodes();
  NodeOptions own = options;
  own.node_id = "n" + std::to_string(node + 1);
  own.address = address_of_node(node);
  if (node > 0 && own.seed_nodes.empty()) own.seed_nodes = {address_of_node(node - 1)};
  rejections_.emplace_back();
  const absl::Status started = restart(create_node(std::move(own)));
  VORDB_ASSERT(started.ok(), "a node failed to start on an empty disk");
}

void ClusterHarness::move_node(size_t node, std::string address) {
  stop(node);
  edit(node).options.edit().address = std::move(address);
  const absl::Status started = restart(node);
  VORDB_ASSERT(started.ok(), "a node failed to start at its new address");
}

const ClientReply* ClusterHarness::execute(size_t node, ClientRequest request) {
  const ClientId client = submit(node, std::move(request));
  settle();
  return reply(client);
}

void ClusterHarness::start_scrub(size_t node, NodeNumber trusted_node) {
  for (uint16_t shard = 0; shard < kShards; ++shard) {
    edit(node).shards[shard].on_message(
        {{ActorKind::kCoordinator, shard, {}}, ScrubCommand{trusted_node}}, env(node));
  }
  settle();
}

void ClusterHarness::change_cluster(size_t node, const ClusterChange& change) {
  shard(node).change_cluster(change, env(node));
  settle();
}

void ClusterHarness::on_send(size_t from, std::optional<size_t> to, const Addressing& addressing,
                             const pb::PeerMessage& message) {
  if (!to || to == paused_node) return;
  sent_messages.push_back(
      {from, *to, message.SerializeAsString(), addressing.to, addressing.start_id});
  if (link_filter && link_filter(from, *to, message)) return;
  if (!drop_filter || !drop_filter(message)) in_flight_.push_back(sent_messages.back());
}

void ClusterHarness::on_violation(size_t node, std::string_view constraint) {
  ++rejections_[node].count;
  rejections_[node].last = constraint;
}

void ClusterHarness::report_link(size_t node, size_t peer, bool is_open) {
  const LinkChanged link{address_of_node(peer), is_open, at(peer).peers.start_id};
  shard(node).on_message({{ActorKind::kMembership, 0, {}}, link}, env(node));
  settle();
}

bool carries_data(const pb::PeerMessage& m) {
  return m.has_delta() || m.has_gossip() || m.has_push() || m.has_snapshot_part();
}

void ClusterHarness::drop_data_from(size_t node) {
  drop_filter = [from = number(node)](const pb::PeerMessage& message) {
    return carries_data(message) && message.from_node() == from;
  };
}

// Returns whether the node had anything to do.
bool ClusterHarness::settle(size_t node) {
  for (bool progressed = false;; progressed = true) {
    end_turn(node);
    std::vector<DiskEvent> events;
    if (!stalls_reads) events = disk(node).take_reads();
    while (node != stalled_node && disk(node).pending_batches() > 0)
      events.push_back(disk(node).make_durable());
    if (events.empty() && at(node).local_messages.empty()) return progressed;
    for (DiskEvent& event : events) deliver(node, std::move(event));
    while (deliver_local(node)) {
    }
  }
}

void ClusterHarness::settle() {
  size_t deliveries = 0;
  for (bool progressed = true; progressed;) {
    progressed = false;
    for (size_t node = 0; node < nodes(); ++node) progressed |= settle(node);
    for (; !in_flight_.empty(); progressed = true) {
      const SentMessage next = std::move(in_flight_.front());
      in_flight_.pop_front();
      pb::PeerMessage message;
      VORDB_ASSERT(message.ParseFromString(next.bytes), "an encoded peer message failed to decode");
      deliver(next.to, {next.member, next.start_id}, message);
      VORDB_ASSERT(++deliveries < kMaxSettleDeliveries, "livelock: the cluster does not quiesce");
    }
  }
}

void ClusterHarness::run_for(uint64_t ms) {
  for (uint64_t passed = 0; passed < ms; passed += kTickMs) {
    advance(kTickMs);
    for (size_t node = 0; node < nodes(); ++node) {
      if (node != paused_node) tick(node);
    }
    settle();
  }
}

}  // namespace vordb::sim

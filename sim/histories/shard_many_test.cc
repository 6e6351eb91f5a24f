// A large cluster with the default ring size converges on one configuration and serves requests.
// Apart from heartbeats, an idle node sends no more than in a small cluster. The test uses 30 nodes
// unless VORDB_NODES is set (`make nightly STEP=many` uses 100).
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "core/cluster/config/configuration.h"
#include "sim/histories/cluster_harness.h"
#include "sim/replay/seed_test.h"

namespace shard_many_test {

using namespace vordb;
using vordb::sim::ClusterHarness;

namespace {

constexpr size_t kSmallClusterNodes = 10;
constexpr uint64_t kHeartbeatBytes = 89;  // per peer and second

size_t large_cluster_nodes() {
  return vordb::sim::number_from_environment("VORDB_NODES", 30, kSmallClusterNodes + 1);
}

bool is_stable(ClusterHarness& harness) {
  const Configuration& first = *harness.shard(0).configuration();
  for (size_t node = 0; node < harness.nodes(); ++node) {
    if (harness.shard(node).configuration()->epoch != first.epoch) return false;
  }
  return first.members.size() == harness.nodes() &&
         std::all_of(first.partitions.begin(), first.partitions.end(), [](const Partition& p) {
           return p.sites[0].move_epoch == 0 && p.draining_owners.empty();
         });
}

void grow(ClusterHarness& harness, size_t nodes) {
  while (harness.nodes() < nodes) harness.add_node();
  uint64_t waited_ms = 0;
  for (; waited_ms < 120'000 && !is_stable(harness); waited_ms += 1000) harness.run_for(1000);
  REQUIRE(is_stable(harness));
  MESSAGE(nodes, " nodes stable after ", waited_ms, " ms, ",
          harness.shard(0).configuration()->epoch, " configuration log entries");
}

uint64_t idle_bytes_per_s(ClusterHarness& harness) {
  harness.run_for(5'000);
  harness.sent_messages.clear();
  harness.run_for(10'000);
  uint64_t bytes = 0;
  for (const ClusterHarness::SentMessage& sent : harness.sent_messages) bytes += sent.bytes.size();
  harness.sent_messages.clear();
  return bytes / harness.nodes() / 10;
}

ClientReply::Kind execute(ClusterHarness& harness, size_t node, Operation operation, int key) {
  ClientRequest request;
  request.operation = operation;
  request.key = "k" + std::to_string(key);
  request.value = "v";
  const ClientReply* reply = harness.execute(node, request);
  REQUIRE(reply);
  return reply->kind;
}

}  // namespace

TEST_CASE("many nodes: they converge and serve, and only heartbeats add to the idle traffic" *
          doctest::test_suite("long")) {
  ClusterHarness harness;
  const NodeOptions defaults;
  harness.options.ring_size = defaults.ring_size;
  harness.options.sync_interval_ms = defaults.sync_interval_ms;
  harness.options.ring_gossip_interval_ms = defaults.ring_gossip_interval_ms;
  harness.options.ttl_sweep_interval_ms = defaults.ttl_sweep_interval_ms;
  grow(harness, kSmallClusterNodes);
  const uint64_t baseline = idle_bytes_per_s(harness);
  grow(harness, large_cluster_nodes());
  const uint64_t idle = idle_bytes_per_s(harness);
  MESSAGE("idle bytes per second per node: ", baseline, " at cluster size ", kSmallClusterNodes,
          ", ", idle, " at cluster size ", harness.nodes());
  CHECK(baseline > 0);
  CHECK(idle < baseline + kHeartbeatBytes * (harness.nodes() - kSmallClusterNodes));
  for (size_t node = 0; node < harness.nodes(); ++node) {
    CHECK(execute(harness, node, Operation::kPut, int(node)) == ClientReply::Kind::kOk);
    CHECK(execute(harness, harness.nodes() - 1 - node, Operation::kGet, int(node)) ==
          ClientReply::Kind::kValue);
  }
}

}  // namespace shard_many_test

// A large cluster with the default ring size converges on one configuration and serves requests.
// Apart from heartbeats, an idle node sends no more than in a small cluster. The test uses 30 nodes
// unless VORDB_NODES is set (`make nightly STEP=many` uses 100).
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "core/cluster/configuration.h"
#include "sim/histories/cluster_lab.h"
#include "sim/replay/fresh_seed_test.h"

namespace shard_many_test {

using namespace vordb;
using vordb::sim::ClusterLab;

namespace {

constexpr size_t kFew = 10;
constexpr uint64_t kSignOfLifeBytes = 85;  // per peer and second

size_t many() { return vordb::sim::number_from_environment("VORDB_NODES", 30, kFew + 1); }

bool at_rest(ClusterLab& lab) {
  const Configuration& first = *lab.shard(0).configuration();
  for (size_t node = 0; node < lab.nodes(); ++node) {
    if (lab.shard(node).configuration()->epoch != first.epoch) return false;
  }
  return first.members.size() == lab.nodes() &&
         std::all_of(first.partitions.begin(), first.partitions.end(),
                     [](const Partition& p) { return p.move == 0 && p.draining.empty(); });
}

void grow(ClusterLab& lab, size_t nodes) {
  while (lab.nodes() < nodes) lab.add();
  uint64_t waited_ms = 0;
  for (; waited_ms < 120'000 && !at_rest(lab); waited_ms += 1000) lab.run_for(1000);
  REQUIRE(at_rest(lab));
  MESSAGE(nodes, " nodes stable after ", waited_ms, " ms, ", lab.shard(0).configuration()->epoch,
          " configuration log entries");
}

uint64_t idle_bytes_a_second(ClusterLab& lab) {
  lab.run_for(5'000);
  lab.sent.clear();
  lab.run_for(10'000);
  uint64_t bytes = 0;
  for (const ClusterLab::Sent& sent : lab.sent) bytes += sent.bytes.size();
  lab.sent.clear();
  return bytes / lab.nodes() / 10;
}

ClientReply::Kind ask(ClusterLab& lab, size_t node, Operation operation, int key) {
  ClientRequest request;
  request.operation = operation;
  request.key = "k" + std::to_string(key);
  request.value = "v";
  const ClientReply* reply = lab.ask(node, request);
  REQUIRE(reply);
  return reply->kind;
}

}  // namespace

TEST_CASE("many nodes: they converge and serve, and only heartbeats add to the idle traffic") {
  ClusterLab lab;
  const NodeOptions defaults;
  lab.options.ring_size = defaults.ring_size;
  lab.options.sync_interval_ms = defaults.sync_interval_ms;
  lab.options.ring_gossip_interval_ms = defaults.ring_gossip_interval_ms;
  lab.options.ttl_sweep_interval_ms = defaults.ttl_sweep_interval_ms;
  grow(lab, kFew);
  const uint64_t few = idle_bytes_a_second(lab);
  grow(lab, many());
  const uint64_t idle = idle_bytes_a_second(lab);
  MESSAGE("idle bytes per second per node: ", few, " at cluster size ", kFew, ", ", idle,
          " at cluster size ", lab.nodes());
  CHECK(few > 0);
  CHECK(idle < few + kSignOfLifeBytes * (lab.nodes() - kFew));
  for (size_t node = 0; node < lab.nodes(); ++node) {
    CHECK(ask(lab, node, Operation::kPut, int(node)) == ClientReply::Kind::kOk);
    CHECK(ask(lab, lab.nodes() - 1 - node, Operation::kGet, int(node)) ==
          ClientReply::Kind::kValue);
  }
}

}  // namespace shard_many_test

// The cost of an idle cluster: it commits nothing and sends few bytes, but still collects garbage
// and retransmits lost updates.
#include <doctest/doctest.h>

#include <algorithm>
#include <numeric>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "core/vnode/testing/corrupt_register_test.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace shard_idle_test {

using namespace vordb;
using vordb::sim::ClusterHarness;
using Kind = ClientReply::Kind;

namespace {

constexpr size_t kNodes = 3;
constexpr uint64_t kLaterMs = 2'000'000'000'000;  // later than any time in these tests

// A cluster with the default intervals and ring size.
struct Idle {
  explicit Idle(size_t nodes = kNodes) {
    const NodeOptions defaults;
    harness.options.ring_size = defaults.ring_size;
    harness.options.sync_interval_ms = defaults.sync_interval_ms;
    harness.options.ring_gossip_interval_ms = defaults.ring_gossip_interval_ms;
    harness.options.ttl_sweep_interval_ms = defaults.ttl_sweep_interval_ms;
    harness.options.scrub_interval_ms = 0;  // each scrub commits the time of its verification
    for (size_t i = 0; i < nodes; ++i) harness.add_node();
    harness.run_for(30'000);
    REQUIRE(harness.shard(0).configuration()->members.size() == nodes);
  }

  void execute(size_t node, Operation operation, const std::string& key, const char* bucket = "") {
    ClientRequest request;
    request.bucket = bucket;
    request.operation = operation;
    request.key = key;
    request.value = "value";
    const ClientReply* reply = harness.execute(node, request);
    REQUIRE(reply);
    REQUIRE(reply->kind != Kind::kError);
  }

  template <typename Stat>
  uint64_t sum(size_t node, Stat stat) {
    uint64_t total = 0;
    for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard)
      total += harness.shard(node, shard).stats(kLaterMs).*stat;
    return total;
  }

  template <typename Stat>
  uint64_t sum(Stat stat) {
    uint64_t total = 0;
    for (size_t node = 0; node < harness.nodes(); ++node) total += sum(node, stat);
    return total;
  }

  // The replication lag of the sampled mutations, over all nodes.
  LagHistogram convergence() {
    LagHistogram sum;
    for (size_t node = 0; node < kNodes; ++node) {
      for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard)
        sum.add(harness.shard(node, shard).stats(kLaterMs).convergence);
    }
    return sum;
  }

  uint64_t bytes_sent() const {
    uint64_t bytes = 0;
    for (const ClusterHarness::SentMessage& sent : harness.sent_messages)
      bytes += sent.bytes.size();
    return bytes;
  }

  ClusterHarness harness;
};

}  // namespace

TEST_CASE("idle: three nodes commit nothing and each send less than 2 KB per second") {
  Idle idle;
  for (int key = 0; key < 40; ++key) {
    idle.execute(size_t(key) % kNodes, Operation::kPut, "k" + std::to_string(key));
  }
  idle.harness.run_for(10'000);
  const uint64_t commits = idle.sum(&ShardStats::commits);
  REQUIRE(commits > 0);
  const LagHistogram lags = idle.convergence();
  const uint64_t sampled = std::accumulate(lags.buckets.begin(), lags.buckets.end(), uint64_t{0});
  CHECK(sampled > 20);
  CHECK(lags.sum_ms < sampled * 2500);
  idle.harness.sent_messages.clear();
  idle.harness.run_for(120'000);
  CHECK(idle.sum(&ShardStats::commits) == commits);
  CHECK(idle.sum(&ShardStats::stable_lag_ms) == 0);
  const uint64_t bytes_per_s = idle.bytes_sent() / kNodes / 120;
  CHECK(bytes_per_s < 1000);
  CHECK(bytes_per_s > 10);
}

TEST_CASE("idle: the replication lag of a write does not include the idle time before it") {
  Idle idle;
  idle.execute(0, Operation::kPut, "k");
  idle.harness.run_for(120'000);
  idle.harness.drop_filter = [](const pb::PeerMessage& message) {
    return !message.has_cluster_message();
  };
  idle.execute(0, Operation::kPut, "k");
  idle.harness.run_for(3000);
  uint64_t lag_ms = 0;
  for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard)
    lag_ms =
        std::max(lag_ms, idle.harness.shard(0, shard).stats(idle.harness.now_ms()).stable_lag_ms);
  CHECK(lag_ms >= 3000);
  CHECK(lag_ms < 5000);
}

TEST_CASE("idle: a restarted vnode counts as unsynchronized while it lacks even one write") {
  Idle idle;
  idle.harness.drop_filter = [](const pb::PeerMessage& message) {
    return message.has_delta() || message.has_gossip() || message.has_push();
  };
  idle.execute(1, Operation::kPut, "k");
  idle.harness.run_for(3000);
  CHECK(idle.sum(&ShardStats::unsynchronized_vnodes) == 0);
  REQUIRE(idle.harness.restart(0).ok());
  // No catch-up is active between one that has timed out and the next.
  int steps_without_catch_up = 0;
  for (int step = 0; step < 100; ++step) {
    idle.harness.run_for(100);
    if (!idle.harness.shard(0).is_ready()) continue;
    CHECK(idle.sum(0, &ShardStats::unsynchronized_vnodes) > 0);
    steps_without_catch_up += idle.sum(0, &ShardStats::catching_up_vnodes) == 0;
  }
  CHECK(steps_without_catch_up > 0);

  idle.harness.drop_filter = nullptr;
  idle.harness.run_for(15'000);
  CHECK(idle.sum(&ShardStats::unsynchronized_vnodes) == 0);
}

TEST_CASE("idle: a restarted vnode counts as catching up until its reachable peers have answered") {
  Idle idle;
  idle.execute(0, Operation::kPut, "k");
  idle.harness.run_for(10'000);
  REQUIRE(idle.sum(&ShardStats::catching_up_vnodes) == 0);
  const NodeNumber silent = idle.harness.number(2);
  idle.harness.drop_filter = [&](const pb::PeerMessage& message) {
    return message.from_node() == silent && !message.has_cluster_message();
  };
  REQUIRE(idle.harness.restart(0).ok());
  idle.harness.run_for(3000);
  REQUIRE(idle.harness.shard(0).is_ready());
  CHECK(idle.harness.shard(0).stats(kLaterMs).catching_up_vnodes > 0);

  SUBCASE("the peer answers") { idle.harness.drop_filter = nullptr; }
  SUBCASE("the peer fails") {
    idle.harness.drop_filter = [&](const pb::PeerMessage& message) {
      return message.from_node() == silent;
    };
  }
  idle.harness.run_for(15'000);
  CHECK(idle.sum(&ShardStats::catching_up_vnodes) == 0);
}

TEST_CASE("idle: all owners purge a deleted key and then stop writing") {
  Idle idle;
  for (int key = 0; key < 10; ++key) {
    const std::string name = "k" + std::to_string(key);
    idle.execute(0, Operation::kPut, name);
    idle.execute(1, Operation::kDelete, name);
  }
  CHECK(idle.sum(&ShardStats::keys_purged) == 0);
  idle.harness.run_for(65'000);
  CHECK(idle.sum(&ShardStats::uncollected_entries) == 10 * kNodes);
  idle.harness.run_for(65'000);
  CHECK(idle.sum(&ShardStats::keys_purged) == 10 * kNodes);
  idle.harness.run_for(65'000);
  CHECK(idle.sum(&ShardStats::uncollected_entries) == 0);
  const uint64_t commits = idle.sum(&ShardStats::commits);
  idle.harness.run_for(120'000);
  CHECK(idle.sum(&ShardStats::commits) == commits);
}

// Counters are purged based on the stable time of all their owners.
TEST_CASE("idle: an unreachable owner delays garbage collection only in its own partitions") {
  Idle idle(kNodes + 1);
  ClusterHarness& harness = idle.harness;
  const NodeNumber unreachable = harness.number(kNodes);
  const Configuration& configuration = *harness.shard(0).configuration();
  std::vector<std::string> unaffected_keys;
  for (int key = 0; unaffected_keys.size() < 5; ++key) {
    const std::string name = "k" + std::to_string(key);
    const uint64_t hash = cluster::ring_hash(default_bucket(BucketType::kPnCounter), name);
    const uint16_t partition = cluster::partition_of(hash, configuration.ring_size);
    const auto owners = configuration.owners(PlacementId{3, partition}, 0);
    if (std::ranges::contains(owners, unreachable)) continue;
    unaffected_keys.push_back(name);
    idle.execute(0, Operation::kCounterIncrement, name);
  }
  harness.drop_filter = [&](const pb::PeerMessage& message) {
    return message.from_node() == unreachable && !message.has_cluster_message();
  };
  const char* bucket = row_of(BucketType::kPnCounter).default_bucket;
  for (const std::string& name : unaffected_keys) idle.execute(0, Operation::kDelete, name, bucket);
  harness.run_for(200'000);
  CHECK(idle.sum(&ShardStats::keys_purged) == unaffected_keys.size() * kNodes);
}

// Idle digests are five seconds apart, so end the message loss at each offset within that period.
TEST_CASE("idle: a lost update is retransmitted promptly because the owners disagree") {
  for (const uint64_t outage_ms : {30'000, 31'000, 32'000, 33'000, 34'000}) {
    CAPTURE(outage_ms);
    Idle idle;
    idle.harness.run_for(10'000);
    // Drop the mutation and all later announcements.
    idle.harness.drop_filter = [](const pb::PeerMessage& message) {
      return !message.has_cluster_message();
    };
    idle.execute(0, Operation::kPut, "k");
    idle.harness.run_for(outage_ms);
    CHECK(idle.sum(&ShardStats::unacknowledged_dots) > 0);
    idle.harness.drop_filter = nullptr;
    idle.harness.run_for(2500);
    CHECK(idle.sum(&ShardStats::unacknowledged_dots) == 0);
  }
}

// Only the node that suspects a mismatch waits for a stable time. It requests that time from the
// other owners.
TEST_CASE("idle: divergence between two owners is detected without any traffic") {
  Idle idle;
  idle.execute(0, Operation::kPut, "k");
  idle.harness.run_for(30'000);
  sim::corrupt_register(idle.harness.disk(1), "value", "eulav");
  idle.harness.start_scrub(0);
  CHECK(idle.sum(&ShardStats::scrub_differences) == 0);
  idle.harness.run_for(15'000);
  CHECK(idle.sum(&ShardStats::scrub_repairs) == 1);
}

TEST_CASE("idle: vnodes that were handed off count neither as replicas nor as lag") {
  Idle idle;
  for (int i = 0; i < 50; ++i) idle.execute(0, Operation::kPut, "k" + std::to_string(i));
  idle.harness.add_node();
  idle.harness.run_for(90'000);
  REQUIRE(idle.sum(&ShardStats::moving_vnodes) + idle.sum(&ShardStats::draining_vnodes) == 0);
  CHECK(idle.sum(&ShardStats::vnodes) == 3 * idle.harness.options.ring_size);
  for (size_t node = 0; node < idle.harness.nodes(); ++node)
    CHECK(idle.harness.shard(node).stats(idle.harness.now_ms()).stable_lag_ms < 5000);
}

TEST_CASE("idle: a wrong clock changes neither the convergence lag nor the scrub age") {
  int64_t error_ms = 0;
  SUBCASE("it is ahead") { error_ms = 3'600'000; }
  SUBCASE("it is behind") { error_ms = -3'600'000; }
  Idle idle;
  idle.harness.start_scrub(0);
  idle.harness.run_for(10'000);
  idle.harness.set_clock_error(0, error_ms);
  idle.harness.stop(2);
  idle.execute(1, Operation::kPut, "k");
  idle.harness.run_for(30'000);
  ShardStats highest;
  for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard) {
    const ShardStats stats = idle.harness.shard(0, shard).stats(idle.harness.now_ms() + error_ms);
    highest.stable_lag_ms = std::max(highest.stable_lag_ms, stats.stable_lag_ms);
    highest.scrub_age_ms = std::max(highest.scrub_age_ms, stats.scrub_age_ms);
  }
  CHECK(highest.stable_lag_ms > 25'000);
  CHECK(highest.stable_lag_ms < 35'000);
  CHECK(highest.scrub_age_ms > 30'000);
  CHECK(highest.scrub_age_ms < 45'000);
}

TEST_CASE("idle: a scrub is not dated before its start, whatever the clock of its node") {
  int64_t error_ms = 0;
  SUBCASE("it is ahead") { error_ms = 3'600'000; }
  SUBCASE("it is slightly behind") { error_ms = -3000; }
  Idle idle;
  idle.harness.set_clock_error(0, error_ms);
  idle.harness.run_for(10'000);
  const uint64_t start_ms = idle.harness.shard(0).scrub_time_ms(idle.harness.now_ms() + error_ms);
  CHECK(start_ms + 5000 > idle.harness.now_ms());
  idle.harness.start_scrub(0);
  idle.harness.run_for(10'000);
  const std::vector<ScrubReport> reports = idle.harness.shard(0).scrub_reports();
  REQUIRE(!reports.empty());
  for (const ScrubReport& report : reports) CHECK(report.verified_ms >= start_ms);
}

}  // namespace shard_idle_test

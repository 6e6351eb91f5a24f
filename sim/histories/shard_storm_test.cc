// All nodes catch up at once (hazard 32). Traffic must grow with the missing data, not with the
// total data, and few snapshots may run concurrently.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "core/cluster/config/configuration.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace shard_storm_test {

using namespace vordb;
using vordb::sim::carries_data;
using vordb::sim::ClusterHarness;

namespace {

constexpr int kKeys = 600;

struct Storm {
  Storm() {
    harness.options.ring_size = 64;
    for (int i = 0; i < 3; ++i) harness.add_node();
    harness.run_for(20'000);
    REQUIRE(harness.shard(0).configuration()->members.size() == 3);
  }

  // Each node coordinates a third of the writes.
  void write() {
    for (int key = 0; key < kKeys; ++key) {
      ClientRequest request;
      request.operation = Operation::kPut;
      request.key = "k" + std::to_string(key);
      request.value = std::string(100, 'v');
      const ClientReply* reply = harness.execute(size_t(key) % 3, request);
      REQUIRE(reply);
      REQUIRE(reply->kind == ClientReply::Kind::kOk);
    }
  }

  // The size of all messages that carried entries since `sent` was cleared.
  uint64_t data_bytes() const {
    uint64_t bytes = 0;
    for (const ClusterHarness::SentMessage& sent : harness.sent_messages) {
      pb::PeerMessage message;
      REQUIRE(message.ParseFromString(sent.bytes));
      if (carries_data(message)) bytes += sent.bytes.size();
    }
    return bytes;
  }

  ClusterHarness harness;
};

}  // namespace

TEST_CASE("storm: nodes that all restart at once exchange no data") {
  Storm storm;
  storm.write();
  storm.harness.run_for(5'000);
  CHECK(storm.data_bytes() > 0);
  storm.harness.sent_messages.clear();
  for (size_t node = 0; node < 3; ++node) REQUIRE(storm.harness.restart(node).ok());
  storm.harness.run_for(20'000);
  CHECK(storm.harness.sent_messages.size() > 0);
  CHECK(storm.data_bytes() == 0);
}

TEST_CASE("storm: owners that all miss writes receive each about once") {
  Storm quiet;
  quiet.harness.sent_messages.clear();
  quiet.write();
  quiet.harness.run_for(5'000);

  Storm storm;
  storm.harness.drop_filter = carries_data;
  storm.write();
  storm.harness.drop_filter = nullptr;
  storm.harness.sent_messages.clear();
  storm.harness.run_for(20'000);
  const uint64_t unacknowledged = storm.harness.shard(0).stats(0).unacknowledged_dots;
  CHECK(unacknowledged == 0);
  CHECK(storm.data_bytes() > quiet.data_bytes() / 2);
  CHECK(storm.data_bytes() < quiet.data_bytes() * 3 / 2);
}

TEST_CASE("storm: a shard receives eight snapshots at a time") {
  Storm storm;
  storm.write();
  storm.harness.run_for(20'000);  // the dot logs are truncated, so gossip cannot send this data
  storm.harness.options.handoff_bytes_per_s = 20'000;
  storm.harness.add_node();
  uint64_t peak = 0;
  uint64_t received = 0;
  for (int passed_ms = 0; passed_ms < 30'000; passed_ms += 100) {
    storm.harness.run_for(100);
    for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard) {
      const ShardStats stats = storm.harness.shard(3, shard).stats(0);
      peak = std::max(peak, stats.fetching_vnodes);
      received = std::max(received, stats.handoff_received_entries);
    }
  }
  CHECK(peak == 8);
  CHECK(received > 0);
  const Configuration& configuration = *storm.harness.shard(0).configuration();
  CHECK(std::all_of(
      configuration.partitions.begin(), configuration.partitions.end(),
      [](const Partition& p) { return p.sites[0].move_epoch == 0 && p.draining_owners.empty(); }));
}

}  // namespace shard_storm_test

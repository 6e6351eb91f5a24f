// All nodes catch up at once (hazard H32). Traffic must grow with the missing data, not with the
// total data, and few snapshots may run concurrently.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "core/cluster/configuration.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_lab.h"

namespace shard_storm_test {

using namespace vordb;
using vordb::sim::ClusterLab;

namespace {

constexpr int kKeys = 600;

bool carries_data(const pb::PeerMessage& message) {
  return message.has_delta() || message.has_gossip() || message.has_push() ||
         message.has_snapshot_part();
}

struct Storm {
  Storm() {
    lab.options.ring_size = 64;
    for (int i = 0; i < 3; ++i) lab.add();
    lab.run_for(20'000);
    REQUIRE(lab.shard(0).configuration()->members.size() == 3);
  }

  // Each node coordinates a third of the writes.
  void write() {
    for (int key = 0; key < kKeys; ++key) {
      ClientRequest request;
      request.operation = Operation::kPut;
      request.key = "k" + std::to_string(key);
      request.value = std::string(100, 'v');
      const ClientReply* reply = lab.ask(size_t(key) % 3, request);
      REQUIRE(reply);
      REQUIRE(reply->kind == ClientReply::Kind::kOk);
    }
  }

  // The size of all messages that carried entries since `sent` was cleared.
  uint64_t data_bytes() const {
    uint64_t bytes = 0;
    for (const ClusterLab::Sent& sent : lab.sent) {
      pb::PeerMessage message;
      REQUIRE(message.ParseFromString(sent.bytes));
      if (carries_data(message)) bytes += sent.bytes.size();
    }
    return bytes;
  }

  ClusterLab lab;
};

}  // namespace

TEST_CASE("storm: nodes that all restart at once exchange no data") {
  Storm storm;
  storm.write();
  storm.lab.run_for(5'000);
  CHECK(storm.data_bytes() > 0);
  storm.lab.sent.clear();
  for (size_t node = 0; node < 3; ++node) REQUIRE(storm.lab.restart(node).ok());
  storm.lab.run_for(20'000);
  CHECK(storm.lab.sent.size() > 0);
  CHECK(storm.data_bytes() == 0);
}

TEST_CASE("storm: owners that all miss writes receive each about once") {
  Storm quiet;
  quiet.lab.sent.clear();
  quiet.write();
  quiet.lab.run_for(5'000);

  Storm storm;
  storm.lab.loses = carries_data;
  storm.write();
  storm.lab.loses = nullptr;
  storm.lab.sent.clear();
  storm.lab.run_for(20'000);
  const uint64_t unacknowledged = storm.lab.shard(0).figures(0).unacknowledged_dots;
  CHECK(unacknowledged == 0);
  CHECK(storm.data_bytes() > quiet.data_bytes() / 2);
  CHECK(storm.data_bytes() < quiet.data_bytes() * 3 / 2);
}

TEST_CASE("storm: a shard receives eight snapshots at a time") {
  Storm storm;
  storm.write();
  storm.lab.run_for(20'000);  // the dot logs are truncated, so gossip cannot send this data
  storm.lab.options.handoff_bytes_per_s = 20'000;
  storm.lab.add();
  uint64_t most = 0;
  uint64_t received = 0;
  for (int passed_ms = 0; passed_ms < 30'000; passed_ms += 100) {
    storm.lab.run_for(100);
    for (uint16_t shard = 0; shard < ClusterLab::kShards; ++shard) {
      const ShardFigures figures = storm.lab.shard(3, shard).figures(0);
      most = std::max(most, figures.fetching_vnodes);
      received = std::max(received, figures.handoff_received_entries);
    }
  }
  CHECK(most == 8);
  CHECK(received > 0);
  const Configuration& configuration = *storm.lab.shard(0).configuration();
  CHECK(std::all_of(configuration.partitions.begin(), configuration.partitions.end(),
                    [](const Partition& p) { return p.move == 0 && p.draining.empty(); }));
}

}  // namespace shard_storm_test

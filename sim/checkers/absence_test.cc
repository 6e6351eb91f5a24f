// With W+R > N, an acknowledged removal is visible to every later read. This includes data that the
// owner had already removed for an earlier request that was never acknowledged.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace absence_test {

using namespace vordb;
using vordb::sim::ClusterHarness;
using Kind = ClientReply::Kind;

namespace {

ClientRequest make_request(Operation operation, std::vector<std::string> elements = {}) {
  ClientRequest request;
  request.operation = operation;
  request.key = "k";
  request.elements = std::move(elements);
  request.amount = 1;
  return request;
}

ClientRequest deletion_in(const char* bucket) {
  ClientRequest request = make_request(Operation::kDelete);
  request.bucket = bucket;
  return request;
}

// Three nodes, whose clients use overlapping read and write quorums.
struct StrictCluster {
  explicit StrictCluster(uint8_t default_read_quorum = 2) {
    harness.options.default_quorums.write = 2;
    harness.options.default_quorums.read = default_read_quorum;
    for (int i = 0; i < 3; ++i) harness.add_node();
    harness.run_for(20'000);
  }

  void write(size_t node, ClientRequest request) {
    const ClientReply* reply = harness.execute(node, std::move(request));
    REQUIRE(reply != nullptr);
    REQUIRE(reply->kind == Kind::kOk);
  }

  // Executes the request on node 0 but drops its replication messages, so it gets no response.
  void write_unreplicated(ClientRequest request) {
    harness.drop_data_from(0);
    REQUIRE(harness.execute(0, std::move(request)) == nullptr);
    harness.drop_filter = nullptr;
  }

  // Reads from the other two nodes only, by dropping all messages from node 0.
  const ClientReply* read_from_others(ClientRequest request) {
    harness.drop_filter = [&](const pb::PeerMessage& message) {
      return message.from_node() == harness.number(0);
    };
    request.r = 2;
    const ClientId client = harness.submit(1, std::move(request));
    harness.run_for(1'000);  // the first attempt may omit a reachable node
    return harness.reply(client);
  }

  ClusterHarness harness;
};

}  // namespace

TEST_CASE("absence: an acknowledged removal covers elements that its owner had already removed") {
  uint8_t read_quorum = 2;
  bool is_deletion = false;
  SUBCASE("after a quorum read") {}
  SUBCASE("without that read") { read_quorum = 1; }
  SUBCASE("as a deletion") { is_deletion = true; }
  StrictCluster cluster(read_quorum);
  cluster.write(0, make_request(Operation::kSetAdd, {"a", "b"}));
  cluster.harness.run_for(2'000);
  cluster.write_unreplicated(make_request(Operation::kSetRemove, {"a"}));
  cluster.write(0, is_deletion ? deletion_in("__default_set__")
                               : make_request(Operation::kSetRemove, {"a", "b"}));
  const ClientReply* members = cluster.read_from_others(make_request(Operation::kSetMembers));
  REQUIRE(members != nullptr);
  CHECK(members->items.empty());
}

TEST_CASE(
    "absence: an acknowledged delete covers a counter share that its owner had already reset") {
  StrictCluster cluster;
  cluster.write(0, make_request(Operation::kCounterIncrement));
  cluster.write(1, make_request(Operation::kCounterIncrement));
  cluster.harness.run_for(2'000);
  const ClientRequest reset = deletion_in("__default_counter__");
  cluster.write_unreplicated(reset);
  cluster.write(0, make_request(Operation::kCounterIncrement));
  cluster.write(0, reset);
  const ClientReply* value = cluster.read_from_others(make_request(Operation::kCounterValue));
  REQUIRE(value != nullptr);
  CHECK(value->kind == Kind::kNotFound);
}

// The set is too large to be removed in one batch.
TEST_CASE("absence: an acknowledged delete covers all of its batches") {
  StrictCluster cluster;
  for (const char* first : {"a", "b"}) {
    std::vector<std::string> elements;
    elements.reserve(1000);
    for (int i = 0; i < 1000; ++i) elements.push_back(first + std::to_string(i));
    cluster.write(0, make_request(Operation::kSetAdd, elements));
  }
  cluster.harness.run_for(2'000);
  int deltas = 0;
  cluster.harness.drop_filter = [&](const pb::PeerMessage& message) {
    return message.has_delta() && deltas++ < 2;
  };
  cluster.write(0, deletion_in("__default_set__"));
  CHECK(deltas > 2);
  const ClientReply* members = cluster.read_from_others(make_request(Operation::kSetMembers));
  REQUIRE(members != nullptr);
  CHECK(members->items.empty());
}

}  // namespace absence_test

// With W+R > N, an acknowledged removal is visible to every later read. This includes data that the
// owner had already removed for an earlier request that was never acknowledged.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "proto/peer.pb.h"
#include "sim/histories/cluster_lab.h"

namespace absence_test {

using namespace vordb;
using vordb::sim::ClusterLab;
using Kind = ClientReply::Kind;

namespace {

ClientRequest request_of(Operation operation, std::vector<std::string> elements = {}) {
  ClientRequest request;
  request.operation = operation;
  request.key = "k";
  request.elements = std::move(elements);
  request.amount = 1;
  return request;
}

ClientRequest deletion_in(const char* bucket) {
  ClientRequest request = request_of(Operation::kDelete);
  request.bucket = bucket;
  return request;
}

// Three nodes with overlapping read and write quorums.
struct Strict {
  Strict() {
    lab.options.default_write_quorum = lab.options.default_read_quorum = 2;
    for (int i = 0; i < 3; ++i) lab.add();
    lab.run_for(20'000);
  }

  void done(size_t node, ClientRequest request) {
    const ClientReply* reply = lab.ask(node, std::move(request));
    REQUIRE(reply != nullptr);
    REQUIRE(reply->kind == Kind::kOk);
  }

  // Executes the request on node 0 but drops its replication messages, so it gets no response.
  void done_unheard(ClientRequest request) {
    lab.lose_data_of(0);
    REQUIRE(lab.ask(0, std::move(request)) == nullptr);
    lab.loses = nullptr;
  }

  // Reads from the other two nodes only, by dropping all messages from node 0.
  const ClientReply* read_elsewhere(ClientRequest request) {
    lab.loses = [&](const pb::PeerMessage& message) {
      return message.from_node() == lab.number(0);
    };
    return lab.ask(1, std::move(request));
  }

  ClusterLab lab;
};

}  // namespace

TEST_CASE("absence: an acknowledged removal covers elements that its owner had already removed") {
  for (const bool deletes : {false, true}) {
    Strict cluster;
    cluster.done(0, request_of(Operation::kSetAdd, {"a", "b"}));
    cluster.lab.run_for(2'000);
    cluster.done_unheard(request_of(Operation::kSetRemove, {"a"}));
    cluster.done(0, deletes ? deletion_in("__default_set__")
                            : request_of(Operation::kSetRemove, {"a", "b"}));
    const ClientReply* members = cluster.read_elsewhere(request_of(Operation::kSetMembers));
    REQUIRE(members != nullptr);
    CHECK(members->items.empty());
  }
}

TEST_CASE(
    "absence: an acknowledged delete covers a counter share that its owner had already reset") {
  Strict cluster;
  cluster.done(0, request_of(Operation::kCounterIncrement));
  cluster.done(1, request_of(Operation::kCounterIncrement));
  cluster.lab.run_for(2'000);
  const ClientRequest reset = deletion_in("__default_counter__");
  cluster.done_unheard(reset);
  cluster.done(0, request_of(Operation::kCounterIncrement));
  cluster.done(0, reset);
  const ClientReply* value = cluster.read_elsewhere(request_of(Operation::kCounterValue));
  REQUIRE(value != nullptr);
  CHECK(value->kind == Kind::kNotFound);
}

// The set is too large to be removed in one batch.
TEST_CASE("absence: an acknowledged delete covers all of its batches") {
  Strict cluster;
  for (const char* first : {"a", "b"}) {
    std::vector<std::string> elements;
    for (int i = 0; i < 1000; ++i) elements.push_back(first + std::to_string(i));
    cluster.done(0, request_of(Operation::kSetAdd, elements));
  }
  cluster.lab.run_for(2'000);
  int deltas = 0;
  cluster.lab.loses = [&](const pb::PeerMessage& message) {
    return message.has_delta() && deltas++ < 2;
  };
  cluster.done(0, deletion_in("__default_set__"));
  CHECK(deltas > 2);
  const ClientReply* members = cluster.read_elsewhere(request_of(Operation::kSetMembers));
  REQUIRE(members != nullptr);
  CHECK(members->items.empty());
}

}  // namespace absence_test

// An idempotency key identifies one request, regardless of which owner handles it. An owner that
// takes over this role serves no request with such a key until it has the previous owner's results.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/cluster/configuration.h"
#include "core/cluster/ring.h"
#include "core/vnode/testing/vnode_lab.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_lab.h"

namespace request_token_test {

using namespace vordb;
using vordb::sim::ClusterLab;
using Kind = ClientReply::Kind;

namespace {

constexpr int kKeys = 40;

ClientRequest request_of(Operation operation, int key) {
  ClientRequest request;
  request.operation = operation;
  request.key = "k" + std::to_string(key);
  if (mutates(operation)) request.request_token = "token " + request.key;
  request.elements = {"e"};
  request.amount = 1;
  return request;
}

PlacementId placement_of(BucketId bucket, int key, const Configuration& configuration) {
  const uint64_t hash = cluster::ring_hash(bucket, "k" + std::to_string(key));
  return {3, cluster::partition_of(hash, configuration.ring_size)};
}

// The first of three nodes executes requests with idempotency keys while its replication messages
// are dropped. A fourth node then joins, which moves the role to other owners for some keys.
struct Takeover {
  Takeover(Operation operation, BucketId bucket) : request(operation) {
    for (int i = 0; i < 3; ++i) lab.add();
    lab.run_for(20'000);
    const auto before = lab.shard(0).configuration();
    REQUIRE(before->members.size() == 3);
    lab.lose_data_of(0);
    std::vector<int> here;
    for (int key = 0; key < kKeys; ++key) {
      if (before->answerer(placement_of(bucket, key, *before)) != lab.number(0)) continue;
      const ClientReply* done = lab.ask(0, request_of(operation, key));
      REQUIRE(done != nullptr);
      REQUIRE(done->kind == Kind::kOk);
      here.push_back(key);
    }
    lab.add();
    lab.run_for(30'000);
    const auto after = lab.shard(0).configuration();
    REQUIRE(after->members.size() == 4);
    for (const int key : here) {
      if (after->answerer(placement_of(bucket, key, *after)) != lab.number(0)) keys.push_back(key);
    }
    REQUIRE(!keys.empty());
  }

  // Retries the original request, which another owner now handles.
  const ClientReply* again(int key) {
    const ClientId client = lab.submit(1, request_of(request, key));
    lab.run_for(12'000);
    return lab.reply(client);
  }

  Operation request;
  std::vector<int> keys;  // keys whose idempotent requests another owner now handles
  ClusterLab lab;
};

}  // namespace

TEST_CASE("idempotency keys: a new owner serves retries only after it has the earlier results") {
  Takeover takeover(Operation::kCounterIncrement, kDefaultCounter);
  for (const int key : takeover.keys) {
    const ClientReply* early = takeover.again(key);
    REQUIRE(early != nullptr);
    CHECK(early->kind == Kind::kError);
    CHECK(early->error.code == ErrorCode::kUnavailable);
  }
  takeover.lab.loses = nullptr;
  takeover.lab.run_for(10'000);
  for (const int key : takeover.keys) {
    const ClientReply* late = takeover.again(key);
    REQUIRE(late != nullptr);
    CHECK(late->kind == Kind::kOk);
    const ClientReply* value = takeover.lab.ask(2, request_of(Operation::kCounterValue, key));
    REQUIRE(value != nullptr);
    CHECK(value->counter == 1);
  }
}

// The original removal found nothing. Its retry must not remove an element that was added later.
TEST_CASE("idempotency keys: a request without effect is still deduplicated after a takeover") {
  Takeover takeover(Operation::kSetRemove, kDefaultSet);
  takeover.lab.loses = nullptr;
  takeover.lab.run_for(10'000);
  for (const int key : takeover.keys) {
    ClientRequest add = request_of(Operation::kSetAdd, key);
    add.request_token.clear();
    REQUIRE(takeover.lab.ask(1, add) != nullptr);
    const ClientReply* again = takeover.again(key);
    REQUIRE(again != nullptr);
    CHECK(again->kind == Kind::kOk);
    const ClientReply* members = takeover.lab.ask(2, request_of(Operation::kSetMembers, key));
    REQUIRE(members != nullptr);
    CHECK(members->items == std::vector<std::string>{"e"});
  }
}

// Node 1 has executed the request, but its batch is not yet durable when node 2 takes over.
TEST_CASE(
    "idempotency keys: an owner replicates its last results before it completes the handoff") {
  sim::VnodeLab lab(3);
  lab.quiesce();
  lab.count_once(1, "c", "token");
  lab.flush(1);
  lab.answer_tokens_at(2);
  for (const NodeNumber node : {1, 2, 3}) {
    lab.learn_configuration(node);
    lab.pulse(node);
    lab.tick(node);
  }
  while (!lab.packets.empty()) {
    const NodeNumber to = lab.packets[0].to;
    lab.deliver(0);
    if (to != 1) lab.settle(to);
  }
  const OpId early = lab.count_once(2, "c", "token");
  lab.settle(2);
  CHECK_FALSE(lab.acknowledged(early));
  lab.quiesce();
  const OpId late = lab.count_once(2, "c", "token");
  lab.settle(2);
  CHECK(lab.acknowledged(late));
  lab.quiesce();
  for (const NodeNumber node : {1, 2, 3}) CHECK(lab.total(node, "c") == 1);
}

}  // namespace request_token_test

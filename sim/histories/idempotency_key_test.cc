// An idempotency key identifies one request, regardless of which owner handles it. An owner that
// takes over this role serves no request with such a key until it has the previous owner's results.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace idempotency_key_test {

using namespace vordb;
using vordb::sim::ClusterHarness;
using Kind = ClientReply::Kind;

namespace {

constexpr int kKeys = 40;

ClientRequest make_request(Operation operation, int key) {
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
    for (int i = 0; i < 3; ++i) harness.add_node();
    harness.run_for(20'000);
    const auto before = harness.shard(0).configuration();
    REQUIRE(before->members.size() == 3);
    harness.drop_data_from(0);
    std::vector<int> here;
    for (int key = 0; key < kKeys; ++key) {
      if (before->idempotency_owner(placement_of(bucket, key, *before), 0) != harness.number(0))
        continue;
      const ClientReply* done = harness.execute(0, make_request(operation, key));
      REQUIRE(done != nullptr);
      REQUIRE(done->kind == Kind::kOk);
      here.push_back(key);
    }
    harness.add_node();
    harness.run_for(30'000);
    const auto after = harness.shard(0).configuration();
    REQUIRE(after->members.size() == 4);
    for (const int key : here) {
      if (after->idempotency_owner(placement_of(bucket, key, *after), 0) != harness.number(0))
        keys.push_back(key);
    }
    REQUIRE(!keys.empty());
  }

  // Retries the original request, which another owner now handles.
  const ClientReply* retry(int key) {
    const ClientId client = harness.submit(1, make_request(request, key));
    harness.run_for(12'000);
    return harness.reply(client);
  }

  Operation request;
  std::vector<int> keys;  // keys whose idempotent requests another owner now handles
  ClusterHarness harness;
};

}  // namespace

TEST_CASE("idempotency keys: a retry with a write quorum waits for no timer") {
  ClusterHarness harness;
  for (int i = 0; i < 3; ++i) harness.add_node();
  harness.run_for(20'000);
  ClientRequest request = make_request(Operation::kCounterIncrement, 0);
  request.w = 3;
  for (const size_t node : {0, 0, 1, 2}) {
    const ClientReply* reply = harness.execute(node, request);
    REQUIRE(reply != nullptr);
    CHECK(reply->kind == Kind::kOk);
  }
}

TEST_CASE("idempotency keys: a new owner serves retries only after it has the earlier results") {
  Takeover takeover(Operation::kCounterIncrement, kDefaultCounter);
  for (const int key : takeover.keys) {
    const ClientReply* early = takeover.retry(key);
    REQUIRE(early != nullptr);
    CHECK(early->kind == Kind::kError);
    CHECK(early->error.code == ErrorCode::kUnavailable);
  }
  takeover.harness.drop_filter = nullptr;
  takeover.harness.run_for(10'000);
  for (const int key : takeover.keys) {
    const ClientReply* late = takeover.retry(key);
    REQUIRE(late != nullptr);
    CHECK(late->kind == Kind::kOk);
    const ClientReply* value =
        takeover.harness.execute(2, make_request(Operation::kCounterValue, key));
    REQUIRE(value != nullptr);
    CHECK(value->counter == 1);
  }
}

TEST_CASE("idempotency keys: the coordinator recovers a lost reply by resending the mutation") {
  ClusterHarness harness;
  for (int i = 0; i < 3; ++i) harness.add_node();
  harness.run_for(20'000);
  const auto configuration = harness.shard(0).configuration();
  const NodeNumber owner =
      configuration->idempotency_owner(placement_of(kDefaultCounter, 0, *configuration), 0);
  const size_t coordinator = owner == harness.number(0) ? 1 : 0;
  int replies = 0;
  harness.drop_filter = [&](const pb::PeerMessage& message) {
    return message.has_mutate_reply() && ++replies == 1;
  };
  const ClientId client =
      harness.submit(coordinator, make_request(Operation::kCounterIncrement, 0));
  harness.run_for(1'000);
  CHECK(replies == 2);
  REQUIRE(harness.reply(client) != nullptr);
  CHECK(harness.reply(client)->kind == Kind::kOk);
  const ClientReply* value = harness.execute(2, make_request(Operation::kCounterValue, 0));
  REQUIRE(value != nullptr);
  CHECK(value->counter == 1);
}

// The original removal found nothing. Its retry must not remove an element that was added later.
TEST_CASE("idempotency keys: a request without effect is still deduplicated after a takeover") {
  Takeover takeover(Operation::kSetRemove, kDefaultSet);
  takeover.harness.drop_filter = nullptr;
  takeover.harness.run_for(10'000);
  for (const int key : takeover.keys) {
    ClientRequest add = make_request(Operation::kSetAdd, key);
    add.request_token.clear();
    REQUIRE(takeover.harness.execute(1, add) != nullptr);
    const ClientReply* retried = takeover.retry(key);
    REQUIRE(retried != nullptr);
    CHECK(retried->kind == Kind::kOk);
    const ClientReply* members =
        takeover.harness.execute(2, make_request(Operation::kSetMembers, key));
    REQUIRE(members != nullptr);
    CHECK(members->items == std::vector<std::string>{"e"});
  }
}

// Node 1 has executed the request, but its batch is not yet durable when node 2 takes over.
TEST_CASE(
    "idempotency keys: an owner replicates its last results before it completes the handoff") {
  sim::VnodeHarness harness(3);
  harness.quiesce();
  harness.increment_idempotent(1, "c", "token");
  harness.flush(1);
  harness.set_idempotency_owner(2);
  for (const NodeNumber node : {1, 2, 3}) {
    harness.apply_configuration(node);
    harness.poll(node);
    harness.tick(node);
  }
  while (!harness.packets.empty()) {
    const NodeNumber to = harness.packets[0].to;
    harness.deliver(0);
    if (to != 1) harness.run_until_idle(to);
  }
  const OpId early = harness.increment_idempotent(2, "c", "token");
  harness.run_until_idle(2);
  CHECK_FALSE(harness.ack_timestamp(early));
  harness.quiesce();
  const OpId late = harness.increment_idempotent(2, "c", "token");
  harness.run_until_idle(2);
  CHECK(harness.ack_timestamp(late));
  harness.quiesce();
  for (const NodeNumber node : {1, 2, 3}) CHECK(harness.counter_value(node, "c") == 1);
}

}  // namespace idempotency_key_test

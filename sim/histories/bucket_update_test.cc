// Changes to the quorums and the TTL of a bucket (C39 and C40 in docs/internals/membership.md).
#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>

#include "core/cluster/config/configuration.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace vordb::sim::bucket_update_test {

namespace {

using Reply = ClientReply::Kind;
constexpr int kKeys = 32;  // enough for every partition

// Three nodes with the bucket "b" of registers.
struct Cluster : ClusterHarness {
  Cluster(uint8_t w, uint8_t r, uint64_t ttl_seconds = 0) {
    for (int i = 0; i < 3; ++i) add_node();
    run_for(20'000);
    ClientRequest create;
    create.operation = Operation::kCreateBucket;
    create.config = {"b", BucketType::kLww, ttl_seconds, 3, w, r};
    REQUIRE(run(0, create) == Reply::kOk);
    run_for(1000);
  }

  Reply run(size_t node, ClientRequest request) {
    const ClientId client = submit(node, std::move(request));
    for (settle(); !reply(client);) run_for(kTickMs);
    return reply(client)->kind;
  }
  Reply run(size_t node, Operation operation, int key) {
    ClientRequest request;
    request.operation = operation;
    request.bucket = "b";
    request.key = std::to_string(key);
    if (operation == Operation::kPut) request.value = "value";
    return run(node, request);
  }
  int count(size_t node, Operation operation, Reply expected) {
    int matches = 0;
    for (int key = 0; key < kKeys; ++key) matches += run(node, operation, key) == expected;
    return matches;
  }

  // Returns once the command is committed or has failed.
  std::optional<ClientError> update(BucketUpdate update, bool accept_loss = false) {
    ClusterChange change{ClusterChange::Kind::kBucket, ++last_request, "", accept_loss};
    change.bucket = std::move(update);
    for (change_cluster(0, change); !change_replies.contains(last_request);) run_for(kTickMs);
    return change_replies.at(last_request);
  }
  Bucket bucket(size_t node = 0, const std::string& name = "b") {
    return *shard(node).configuration()->bucket(name);
  }
  void isolate(size_t node) {
    link_filter = [node](size_t from, size_t to, const pb::PeerMessage&) {
      return from == node || to == node;
    };
  }

  uint64_t last_request = 0;
};

}  // namespace

TEST_CASE("bucket update: a raise completes only after earlier writes have been replicated") {
  Cluster cluster(1, 1);
  cluster.drop_filter = carries_data;
  REQUIRE(cluster.count(2, Operation::kPut, Reply::kOk) == kKeys);
  REQUIRE(!cluster.update({"b", 2, 2}));
  cluster.run_for(20'000);
  CHECK(cluster.bucket().change);

  cluster.drop_filter = nullptr;
  for (int i = 0; i < 400 && cluster.bucket().change; ++i) cluster.run_for(kTickMs);
  REQUIRE(!cluster.bucket().change);
  cluster.isolate(2);
  CHECK(cluster.count(0, Operation::kGet, Reply::kValue) == kKeys);
}

TEST_CASE("bucket update: both quorums overlap with the old ones until the change is complete") {
  Cluster cluster(1, 3);
  cluster.drop_filter = carries_data;
  REQUIRE(cluster.count(2, Operation::kPut, Reply::kOk) == kKeys);
  REQUIRE(!cluster.update({"b", 3, 1}));
  cluster.run_for(5'000);
  CHECK(cluster.bucket().quorums() == BucketQuorums{3, 3});
  cluster.drop_filter = nullptr;
  cluster.run_for(10'000);
  CHECK(cluster.bucket(1).quorums() == BucketQuorums{3, 1});
  CHECK(cluster.count(1, Operation::kGet, Reply::kValue) == kKeys);
}

TEST_CASE("bucket update: a raise without a member needs accept_loss, and can be cancelled") {
  Cluster cluster(1, 1);
  cluster.isolate(2);
  cluster.run_for(15'000);
  const std::optional<ClientError> error = cluster.update({"b", 3, 3});
  REQUIRE(error);
  CHECK(error->code == ErrorCode::kConflict);
  REQUIRE(!cluster.update({"b", 3, 3}, /*accept_loss=*/true));
  CHECK(cluster.run(0, Operation::kPut, 1) == Reply::kError);
  REQUIRE(!cluster.update({"b", 1, 1}));
  CHECK(!cluster.bucket().change);
  CHECK(cluster.run(0, Operation::kPut, 1) == Reply::kOk);
}

TEST_CASE("bucket update: a pending change survives a restart of all nodes") {
  Cluster cluster(1, 1);
  cluster.drop_filter = carries_data;
  REQUIRE(cluster.count(2, Operation::kPut, Reply::kOk) == kKeys);
  REQUIRE(!cluster.update({"b", 2, 2}));
  for (size_t node = 0; node < 3; ++node) REQUIRE(cluster.restart(node).ok());
  cluster.run_for(20'000);
  CHECK(cluster.bucket().change);
  cluster.drop_filter = nullptr;
  cluster.run_for(20'000);
  CHECK(!cluster.bucket().change);
  CHECK(cluster.bucket().quorums() == BucketQuorums{2, 2});
}

TEST_CASE("bucket update: a new TTL applies to later writes only") {
  Cluster cluster(2, 2, /*ttl_seconds=*/10);
  REQUIRE(cluster.run(1, Operation::kPut, 1) == Reply::kOk);
  REQUIRE(!cluster.update({"b", 0, 0, 100}));
  REQUIRE(cluster.run(1, Operation::kPut, 2) == Reply::kOk);
  REQUIRE(!cluster.update({"b", 0, 0, 5}));
  REQUIRE(cluster.run(1, Operation::kPut, 3) == Reply::kOk);
  cluster.run_for(7'000);
  CHECK(cluster.run(2, Operation::kGet, 1) == Reply::kValue);
  CHECK(cluster.run(2, Operation::kGet, 3) == Reply::kNotFound);
  cluster.run_for(30'000);
  CHECK(cluster.run(2, Operation::kGet, 1) == Reply::kNotFound);
  CHECK(cluster.run(2, Operation::kGet, 2) == Reply::kValue);
}

TEST_CASE("bucket update: invalid changes are rejected") {
  Cluster cluster(1, 1);
  CHECK(cluster.update({"missing", 2, 2}).value().code == ErrorCode::kBucketNotFound);
  CHECK(cluster.update({"b", 4, 1}).value().code == ErrorCode::kBadRequest);
  CHECK(cluster.update({"b", 0, 0, 60}).value().code == ErrorCode::kBadRequest);
  CHECK(cluster.bucket().quorums() == BucketQuorums{1, 1});
}

TEST_CASE("bucket update: default buckets and unused Redis databases can be changed") {
  Cluster cluster(1, 1);
  for (const char* name : {"__default_set__", "redis-3"}) {
    REQUIRE(!cluster.update({name, 2, 2}));
    cluster.run_for(10'000);
    CHECK(!cluster.bucket(2, name).change);
    CHECK(cluster.bucket(2, name).quorums() == BucketQuorums{2, 2});
  }
}

TEST_CASE("bucket update: a SCAN with a quorum waits only briefly for a silent replica") {
  Cluster cluster(1, 1);
  REQUIRE(!cluster.update({"redis-0", 2, 2}));
  cluster.run_for(10'000);
  // The replica keeps sending heartbeats, so that it is not suspected.
  cluster.link_filter = [](size_t from, size_t, const pb::PeerMessage& m) {
    return from == 2 && m.has_home_status();
  };
  ClientRequest scan;
  scan.operation = Operation::kRedisScan;
  scan.bucket = "redis-0";
  const uint64_t start_ms = cluster.now_ms();
  CHECK(cluster.run(0, scan) == Reply::kKeys);
  // A rolling restart can take two replicas away during one request.
  CHECK(cluster.now_ms() - start_ms < cluster.options.read_quorum_timeout_ms / 3);
}

}  // namespace vordb::sim::bucket_update_test

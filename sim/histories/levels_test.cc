// Consistency levels in clusters that grow and shrink (C13), and unopened databases (H9).
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <utility>

#include "core/cluster/node/records.h"
#include "core/types/redis/data/key_layout.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace vordb::sim::levels_test {

namespace {

struct Cluster : ClusterHarness {
  explicit Cluster(int size, const char* level = "consistent") {
    options.default_quorums = find_consistency(level)->quorums;
    for (int i = 0; i < size; ++i) add_node();
    run_for(15'000);
  }

  ClientReply run(size_t node, ClientRequest request) {
    const ClientId client = submit(node, std::move(request));
    for (settle(); !reply(client);) run_for(kTickMs);
    return *reply(client);
  }
  // These return the reply's value, or else the message of its error.
  std::string run(size_t node, Operation operation, int key = 0) {
    ClientRequest request;
    request.operation = operation;
    request.key = std::to_string(key);
    if (is_redis(operation)) request.bucket = "redis-0";
    if (operation == Operation::kPut) request.value = "value";
    if (operation == Operation::kRedisWrite) {
      request.value = encode_inline_commands("INCR " + request.key);
      request.key = redis::stored_key(request.key);
    }
    const ClientReply result = run(node, std::move(request));
    return result.value + result.error.message;
  }
  ClientReply list(size_t node) {
    ClientRequest request;
    request.operation = Operation::kListKeys;
    request.bucket = row_of(BucketType::kLww).default_bucket;
    return run(node, std::move(request));
  }
  // Writes to every partition, and checks that no earlier write is missing.
  void write_and_check(size_t node) {
    ++rounds;
    for (int key = 0; key < 24; ++key) {
      REQUIRE(run(node, Operation::kRedisWrite, key) == ":" + std::to_string(rounds) + "\r\n");
      REQUIRE(run(node, Operation::kPut, 100 * rounds + key) == "");
      REQUIRE(run(node, Operation::kGet, 100 + key) == "value");
    }
    REQUIRE(list(node).items.size() == size_t(24 * rounds));
  }
  void isolate(size_t node) {
    link_filter = [node](size_t from, size_t to, const pb::PeerMessage&) {
      return from == node || to == node;
    };
  }
  Configuration configuration() { return *shard(0).configuration(); }
  // Restarts all nodes with the configuration that version 0.2.0 would have stored.
  void upgrade(const std::function<void(Configuration&)>& edit_further) {
    Configuration stored = configuration();
    stored.has_unchecked_databases = true;
    edit_further(stored);
    options.default_quorums = kDefaultConsistency.quorums;
    for (size_t node = 0; node < nodes(); ++node) {
      stop(node);
      Batch batch;
      cluster::put_configuration(stored, &batch);
      REQUIRE(disk(node).commit_at_start(batch).ok());
      edit(node).options.edit().default_quorums = options.default_quorums;
    }
    for (size_t node = 0; node < nodes(); ++node) REQUIRE(restart(node).ok());
  }

  int rounds = 0;
};

}  // namespace

TEST_CASE("levels: a share follows the number of owners") {
  for (const auto& [owners, majority] : {std::pair(1U, 1U), {2, 2}, {3, 2}, {4, 3}, {5, 3}}) {
    CHECK(kMajority.of(owners) == majority);
    CHECK(kAllOwners.of(owners) == owners);
    CHECK(Quorum(2).of(owners) == 2);
  }
  CHECK(kMajority.exceeds(1, 3));
  CHECK_FALSE(kMajority.exceeds(2, 3));
  CHECK(kMajority.exceeds(2, 5));
  CHECK(Quorum(2).exceeds(kMajority, 3));
}

TEST_CASE("levels: a cluster grows from one node to three and shrinks again without an error") {
  for (const char* level : {"consistent", "paranoid"}) {
    CAPTURE(level);
    Cluster cluster(1, level);
    REQUIRE(cluster.run(0, Operation::kRedisOpen) == "");
    cluster.write_and_check(0);
    for (size_t size = 2; size <= 3; ++size) {
      // The requests must not depend on the copy, which may take hours.
      cluster.drop_filter = [](const pb::PeerMessage& m) { return m.has_snapshot_part(); };
      cluster.add_node();
      for (int step = 0; step < 12; ++step) {
        if (step == 8) cluster.drop_filter = nullptr;
        cluster.run_for(step < 8 ? 200 : 5'000);
        cluster.write_and_check(0);
      }
      REQUIRE(cluster.configuration().owners({3, 0}, 0).size() == size);
      cluster.write_and_check(size - 1);
    }
    for (const size_t node : {2U, 1U}) {
      cluster.change_cluster(node, {ClusterChange::Kind::kLeave, node, ""});
      for (; !cluster.change_replies.contains(node); cluster.run_for(500))
        cluster.write_and_check(0);
      REQUIRE_FALSE(cluster.change_replies.at(node));
    }
    cluster.write_and_check(0);
  }
}

TEST_CASE("levels: a member that is down still counts") {
  Cluster cluster(2);
  cluster.stop(1);
  cluster.run_for(5'000);
  CHECK(cluster.run(0, Operation::kPut) != "");
  CHECK(cluster.run(0, Operation::kGet) != "");
  CHECK(cluster.shard(0).is_ready());
}

TEST_CASE("levels: an isolated node is unready and lists no keys, and the majority serves") {
  Cluster cluster(3);
  cluster.isolate(2);
  cluster.run_for(5'000);
  REQUIRE(cluster.run(0, Operation::kPut) == "");
  CHECK(cluster.shard(0).is_ready());
  CHECK_FALSE(cluster.shard(2).is_ready());
  CHECK(cluster.list(2).kind == ClientReply::Kind::kError);
  // The node responds before it has caught up.
  cluster.link_filter = nullptr;
  ClientReply keys;
  while ((keys = cluster.list(2)).kind == ClientReply::Kind::kError) cluster.run_for(kTickMs);
  CHECK(keys.items.size() == 1);
  cluster.run_for(1'000);
  CHECK(cluster.shard(2).is_ready());
}

TEST_CASE("levels: an unchecked database takes the defaults once every member finds it empty") {
  Cluster cluster(3, "eventual");
  cluster.upgrade([](Configuration&) {});
  cluster.isolate(2);
  cluster.run_for(10'000);
  CHECK(cluster.run(0, Operation::kRedisOpen).contains("not every member has confirmed"));
  cluster.link_filter = nullptr;
  CHECK(cluster.run(0, Operation::kRedisOpen) == "");
  CHECK(to_string(cluster.configuration().bucket("redis-0")->quorums()) == "consistent");
  CHECK(to_string(cluster.configuration().bucket(kDefaultLww)->quorums()) == "eventual");
}

TEST_CASE("levels: an unchecked database that has data keeps its quorums") {
  Cluster cluster(2, "eventual");
  REQUIRE(cluster.run(0, Operation::kRedisOpen) == "");
  REQUIRE(cluster.run(0, Operation::kRedisWrite) == ":1\r\n");
  cluster.upgrade([](Configuration& stored) {
    stored.unopened_databases.insert(stored.buckets.extract(kFirstDatabaseId));
    stored.bucket_names.erase("redis-0");
  });
  cluster.run_for(10'000);
  const Configuration checked = cluster.configuration();
  REQUIRE(checked.bucket("redis-0"));
  CHECK(to_string(checked.bucket("redis-0")->quorums()) == "eventual");
  CHECK(to_string(checked.unopened_database("redis-1")->quorums()) == "consistent");
  CHECK(cluster.run(1, Operation::kRedisWrite) == ":2\r\n");
}

}  // namespace vordb::sim::levels_test

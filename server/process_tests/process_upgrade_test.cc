// Tests a rolling upgrade of real nodes. Until the last node runs the current version, no node may
// send messages that the old version cannot parse.
#include <doctest/doctest.h>

#include <csignal>
#include <cstdlib>
#include <memory>

#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_upgrade_test {
namespace {

constexpr int kAgreeMs = 30000;
const char* const kOff = R"("features":["calls","short-replicas"]})";
const char* const kOn = R"("features":["calls","short-replicas","users"]})";

// Processes started during the lifetime of this object emulate the old version.
class FormerVersion {
 public:
  FormerVersion() { setenv("TEST_FORMER_VORDB_VERSION", "1", 1); }
  ~FormerVersion() { unsetenv("TEST_FORMER_VORDB_VERSION"); }
  FormerVersion(const FormerVersion&) = delete;
  FormerVersion& operator=(const FormerVersion&) = delete;
};

void await_ring(NodeProcess& node, const std::string& part) {
  CHECK_MESSAGE(
      poll_until(kAgreeMs, [&] { return has(node.http("GET", "/admin/ring").body, part); }),
      node.http("GET", "/admin/ring").body);
}

void await_more(const Load& load, uint64_t operations) {
  const uint64_t from = load.acknowledged();
  REQUIRE(poll_until(30000, [&] { return load.acknowledged() >= from + operations; }));
}

// Starts the node as the old version, expects it to fail, and returns its log.
std::string refused_start(NodeProcess& node) {
  const FormerVersion former;
  node.launch();
  CHECK(node.wait(15000) != 0);
  return node.log();
}

TEST_CASE("a rolling upgrade of three nodes under load loses no acknowledged write") {
  auto former = std::make_unique<FormerVersion>();
  Cluster cluster(3);
  former.reset();
  Load load(cluster, {1, 2, 3}, "u");
  await_more(load, 200);
  for (size_t number = 1; number <= 3; ++number) {
    await_ring(cluster.node(number), kOff);
    cluster.node(number).signal(SIGTERM);
    CHECK(cluster.node(number).wait() == 0);
    await_more(load, 100);
    cluster.start(number);
    await_more(load, 100);
  }
  for (size_t number = 1; number <= 3; ++number) await_ring(cluster.node(number), kOn);
  await_more(load, 300);
  load.stop();
  cluster.settle({1, 2, 3});
  check_ledger(cluster, {1, 2, 3}, load.ledger());

  // A downgrade is rejected, and the node logs the reason.
  cluster.node(3).signal(SIGTERM);
  CHECK(cluster.node(3).wait() == 0);
  CHECK(has(refused_start(cluster.node(3)),
            "the cluster has enabled users, which this node's version does not support"));
  cluster.start(3);
  cluster.settle({1, 2, 3});
}

TEST_CASE("a node of the old version cannot join an upgraded cluster and reports the reason") {
  Cluster cluster(1);
  await_ring(cluster.node(1), kOn);
  cluster.add_node();
  {
    const FormerVersion former;
    cluster.start(2);
  }
  const io::HttpAnswer answer = cluster.node(2).http(
      "POST", "/admin/join", R"({"seed_node":")" + cluster.node(1).cluster_address() + R"("})",
      40000);
  CHECK(answer.status == 409);
  CHECK_MESSAGE(has(answer.body, "has enabled users"), answer.body);
}

}  // namespace
}  // namespace vordb::server::process_upgrade_test

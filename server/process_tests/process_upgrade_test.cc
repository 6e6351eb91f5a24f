// Tests a rolling upgrade of real nodes. Until the last node runs the current version, no node may
// send messages that the old version cannot parse.
#include <doctest/doctest.h>

#include <csignal>
#include <cstdlib>
#include <memory>

#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_upgrade_test {
namespace {

constexpr int kConvergenceTimeoutMs = 30000;
const char* const kFeaturesDisabled = R"("features":["calls","short-replicas"]})";
const char* const kFeaturesEnabled =
    R"("features":["calls","expires-at","redis","short-replicas","sized-reads","users"]})";

// Processes started during the lifetime of this object emulate the old version.
class ScopedOldVersion {
 public:
  ScopedOldVersion() { setenv("TEST_FORMER_VORDB_VERSION", "1", 1); }
  ~ScopedOldVersion() { unsetenv("TEST_FORMER_VORDB_VERSION"); }
  ScopedOldVersion(const ScopedOldVersion&) = delete;
  ScopedOldVersion& operator=(const ScopedOldVersion&) = delete;
};

void await_ring(NodeProcess& node, const std::string& part) {
  CHECK_MESSAGE(
      poll_until(kConvergenceTimeoutMs,
                 [&] { return has_substring(node.http("GET", "/admin/ring").body, part); }),
      node.http("GET", "/admin/ring").body);
}

void wait_for_writes(const LoadGenerator& load, uint64_t operations) {
  const uint64_t from = load.acknowledged_writes();
  REQUIRE(poll_until(30000, [&] { return load.acknowledged_writes() >= from + operations; }));
}

// Starts the node as the old version, expects it to fail, and returns its log.
std::string failed_start_log(NodeProcess& node) {
  const ScopedOldVersion old_version;
  node.launch();
  CHECK(node.wait(15000) != 0);
  return node.log();
}

TEST_CASE("a rolling upgrade of three nodes under load loses no acknowledged write" *
          doctest::test_suite("long")) {
  auto old_version = std::make_unique<ScopedOldVersion>();
  Cluster cluster(3);
  old_version.reset();
  LoadGenerator load(cluster, {1, 2, 3}, "u");
  wait_for_writes(load, 200);
  for (size_t number = 1; number <= 3; ++number) {
    await_ring(cluster.node(number), kFeaturesDisabled);
    cluster.node(number).signal(SIGTERM);
    CHECK(cluster.node(number).wait() == 0);
    wait_for_writes(load, 100);
    cluster.start(number);
    wait_for_writes(load, 100);
  }
  for (size_t number = 1; number <= 3; ++number) await_ring(cluster.node(number), kFeaturesEnabled);
  wait_for_writes(load, 300);
  load.stop();
  cluster.wait_until_stable({1, 2, 3});
  check_ledger(cluster, {1, 2, 3}, load.ledger());

  // A downgrade is rejected, and the node logs the reason.
  cluster.node(3).signal(SIGTERM);
  CHECK(cluster.node(3).wait() == 0);
  CHECK(has_substring(
      failed_start_log(cluster.node(3)),
      "the cluster has enabled expires-at, redis, sized-reads, users, which this node's "
      "version does not support"));
  cluster.start(3);
  cluster.wait_until_stable({1, 2, 3});
}

TEST_CASE("a node of the old version cannot join an upgraded cluster and reports the reason") {
  Cluster cluster(1);
  await_ring(cluster.node(1), kFeaturesEnabled);
  cluster.add_node();
  {
    const ScopedOldVersion old_version;
    cluster.start(2);
  }
  const io::HttpClientResponse response = cluster.node(2).http(
      "POST", "/admin/join", R"({"seed_node":")" + cluster.node(1).cluster_address() + R"("})",
      40000);
  CHECK(response.status == 409);
  CHECK_MESSAGE(has_substring(response.body, "has enabled expires-at, redis, sized-reads, users"),
                response.body);
}

}  // namespace
}  // namespace vordb::server::process_upgrade_test

// Tests a cluster of real nodes that are killed, paused, wiped, added and removed. Afterwards every
// node must serve all acknowledged writes and no unexpected data.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>

#include "core/wire/sanitized_test.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_cluster_test {
namespace {

constexpr int kConvergenceTimeoutMs = 30000;
// With this interval, a node that starts alone waits about one second for its peers.
const std::vector<std::string> kShortPeerWait = {"--ring_gossip_interval_ms", "600"};
// For tests that rebalance: partitions move one at a time, so a small ring is faster.
const std::vector<std::string> kSmallRing = {"--ring_size", "32", "--ring_gossip_interval_ms",
                                             "600"};

bool response_contains(NodeProcess& node, const std::string& target, const std::string& part) {
  return has_substring(node.http("GET", target).body, part);
}

void check_all(Cluster& cluster, const std::string& target, const std::string& part) {
  for (size_t number = 1; number <= cluster.size(); ++number) {
    CAPTURE(number);
    CHECK_MESSAGE(poll_until(kConvergenceTimeoutMs,
                             [&] { return response_contains(cluster.node(number), target, part); }),
                  target << ": " << cluster.node(number).http("GET", target).body);
  }
}

void require_ok(NodeProcess& node, const std::string& method, const std::string& target,
                const std::string& body = "") {
  const io::HttpClientResponse response = node.http(method, target, body, 20000);
  REQUIRE_MESSAGE(response.status / 100 == 2, method << " " << target << ": " << response.body);
}

void wait_for_writes(const LoadGenerator& load, uint64_t operations) {
  const uint64_t from = load.acknowledged_writes();
  REQUIRE(poll_until(30000, [&] { return load.acknowledged_writes() >= from + operations; }));
}

int64_t measure_ms(const std::function<void()>& task) {
  const auto start = std::chrono::steady_clock::now();
  task();
  return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() -
                                                               start)
      .count();
}

TEST_CASE("three nodes: kill -9 of one node or all nodes under load loses no acknowledged write") {
  Cluster cluster(3, kShortPeerWait);
  LoadGenerator load(cluster, {1, 2, 3}, "l");
  wait_for_writes(load, 300);
  for (const size_t number : {size_t(2), size_t(1)}) {
    cluster.node(number).kill_hard();
    wait_for_writes(load, 200);
    cluster.start(number);
    wait_for_writes(load, 200);
  }
  for (size_t number = 1; number <= 3; ++number)
    REQUIRE(kill(cluster.node(number).pid(), SIGKILL) == 0);
  load.stop();
  for (size_t number = 1; number <= 3; ++number) {
    cluster.node(number).wait();
    // The node uses its stored configuration and serves before its peers have restarted.
    cluster.start(number);
    // A starting node holds the request, but not for as long as a sanitizer may need.
    REQUIRE(poll_until(kConvergenceTimeoutMs, [&] {
      return !kSanitized || cluster.node(number).http("GET", "/readyz").status == 200;
    }));
    require_ok(cluster.node(number), "PUT", fmt::format("/kv/alone{}", number), R"({"value":"v"})");
  }
  cluster.wait_until_stable({1, 2, 3});
  check_ledger(cluster, {1, 2, 3}, load.ledger());
  for (size_t number = 1; number <= 3; ++number)
    check_all(cluster, fmt::format("/kv/alone{}", number), R"("value":"v")");
}

TEST_CASE("three nodes: a paused node does not block the others and catches up when resumed" *
          doctest::test_suite("long")) {
  Cluster cluster(3);
  cluster.node(3).signal(SIGSTOP);
  Ledger ledger;
  for (int i = 0; i < 12; ++i) {
    NodeProcess& node = cluster.node(1 + size_t(i % 2));
    const std::string key = fmt::format("k{}", i);
    const int64_t ms = measure_ms([&] {
      require_ok(node, "PUT", fmt::format("/kv/{}?w={}", key, 1 + i / 2 % 2), R"({"value":"v"})");
      require_ok(node, "POST", fmt::format("/set/s/add?w={}", 1 + i / 2 % 2),
                 fmt::format(R"({{"element":"{}"}})", key));
    });
    CHECK(ms < 4000);
    ledger.record_acknowledged(put_request(key, "v"));
    ledger.record_acknowledged(add_request("s", key));
  }
  // Longer than any timeout between nodes.
  poll_until(11000, [] { return false; });
  const int64_t ms =
      measure_ms([&] { require_ok(cluster.node(1), "PUT", "/kv/k0?w=2", R"({"value":"w"})"); });
  CHECK(ms < 4000);
  ledger.record_acknowledged(put_request("k0", "w"));
  cluster.node(3).signal(SIGCONT);
  check_ledger(cluster, {1, 2, 3}, ledger);
}

TEST_CASE("three nodes: a node with a wiped disk rejoins and its new writes take effect") {
  Cluster cluster(3);
  Ledger ledger;
  for (int i = 0; i < 30; ++i) {
    const std::string key = fmt::format("k{}", i);
    require_ok(cluster.node(2), "PUT", "/kv/" + key + "?w=2", R"({"value":"v"})");
    require_ok(cluster.node(2), "POST", "/counter/c/increment?w=2");
    require_ok(cluster.node(2), "POST", "/set/s/add?w=2",
               fmt::format(R"({{"element":"{}"}})", key));
    ledger.record_acknowledged(put_request(key, "v"));
    ledger.record_acknowledged(add_request("s", key));
    ledger.record_acknowledged(increment_request("c"));
  }
  cluster.node(2).kill_hard();
  const std::string directory = cluster.node(2).data_dir(), lost = cluster.directory() + "/lost";
  std::filesystem::copy(directory, lost, std::filesystem::copy_options::recursive);
  cluster.wipe(2);
  cluster.start(2);
  cluster.join(2, 3);
  for (int i = 0; i < 20; ++i) {
    const std::string w = fmt::format("?w={}", 1 + i % 2);
    require_ok(cluster.node(2), "POST", "/counter/c/increment" + w);
    require_ok(cluster.node(2), "POST", "/set/s/add" + w,
               fmt::format(R"({{"element":"new{}"}})", i));
    ledger.record_acknowledged(increment_request("c"));
    ledger.record_acknowledged(add_request("s", fmt::format("new{}", i)));
  }
  check_ledger(cluster, {1, 2, 3}, ledger);
  cluster.wait_until_stable({1, 2, 3});
  check_ledger(cluster, {1, 2, 3}, ledger);
  // Restore the replaced disk. The node keeps its data and reports why it does not serve.
  cluster.node(2).kill_hard();
  cluster.wipe(2);
  std::filesystem::rename(lost, directory);
  cluster.start(2);
  CHECK(poll_until(kConvergenceTimeoutMs,
                   [&] { return response_contains(cluster.node(2), "/status", "\"left\""); }));
  CHECK(cluster.node(2).http("GET", "/readyz").status == 503);
  CHECK(response_contains(cluster.node(2), "/readyz",
                          "this node was replaced by another with the same node_id"));
  CHECK(poll_until(kConvergenceTimeoutMs, [&] {
    return has_substring(cluster.node(2).log(), "this member was replaced by another disk");
  }));
}

TEST_CASE("three nodes: a node restored from an old backup rejoins as a new member" *
          doctest::test_suite("long")) {
  Cluster cluster(3);
  Ledger ledger;
  const auto write = [&](const std::string& keys) {
    for (int i = 0; i < 20; ++i) {
      const std::string key = fmt::format("{}{}", keys, i);
      require_ok(cluster.node(3), "PUT", "/kv/" + key + "?w=2", R"({"value":"v"})");
      require_ok(cluster.node(3), "POST", "/counter/c/increment?w=2");
      ledger.record_acknowledged(put_request(key, "v"));
      ledger.record_acknowledged(increment_request("c"));
    }
  };
  write("before");
  const std::string directory = cluster.node(3).data_dir();
  const std::string backup = cluster.directory() + "/backup";
  cluster.node(3).kill_hard();
  std::filesystem::copy(directory, backup, std::filesystem::copy_options::recursive);
  cluster.start(3);
  write("after");
  cluster.node(3).kill_hard();
  cluster.wipe(3);
  std::filesystem::rename(backup, directory);
  cluster.start(3);
  CHECK(poll_until(kConvergenceTimeoutMs, [&] {
    return response_contains(cluster.node(1), "/admin/members", R"("node":4)");
  }));
  cluster.wait_until_stable({1, 2, 3});
  CHECK(has_substring(cluster.node(3).log(), "this disk is a stale backup"));
  check_ledger(cluster, {1, 2, 3}, ledger);
}

TEST_CASE(
    "a node joins and the seed leaves under load, then each remaining node alone serves all data" *
    doctest::test_suite("long")) {
  Cluster cluster(3, kSmallRing);
  LoadGenerator load(cluster, {2, 3}, "l");
  wait_for_writes(load, 300);
  cluster.add_node();
  cluster.start(4);
  cluster.join(4, 2);
  wait_for_writes(load, 100);
  const io::HttpClientResponse leave_response =
      cluster.node(1).http("POST", "/admin/leave", "", 60000);
  REQUIRE_MESSAGE(leave_response.status == 200, leave_response.body);
  const io::HttpClientResponse rejected = cluster.node(1).http("PUT", "/kv/x", R"({"value":"v"})");
  CHECK(rejected.status == 503);
  CHECK(has_substring(rejected.body, R"("error":"left")"));
  CHECK(has_substring(rejected.body, R"("outcome":"rejected")"));
  CHECK(response_contains(cluster.node(1), "/status", R"("status":"left")"));
  cluster.node(1).kill_hard();
  wait_for_writes(load, 100);
  load.stop();
  cluster.wait_until_stable({2, 3, 4});
  check_ledger(cluster, {2, 3, 4}, load.ledger());
  for (size_t number = 2; number <= 4; ++number) cluster.node(number).kill_hard();
  for (size_t number = 2; number <= 4; ++number) {
    cluster.start(number);
    const std::string problem = find_violation(load.ledger(), cluster.node(number));
    CHECK_MESSAGE(problem.empty(), "node" << number << " alone: " << problem);
    cluster.node(number).kill_hard();
  }
}

TEST_CASE("invalid joins are rejected and have no effect") {
  Cluster cluster(2);
  TempDir dir;
  NodeProcess other(dir.path() + "/other", {"--node_id", "other"});
  other.start();
  const auto join = [&](NodeProcess& node, const std::string& seed) {
    io::HttpClientResponse response;
    const int64_t ms = measure_ms([&] {
      response =
          node.http("POST", "/admin/join", fmt::format(R"({{"seed_node":"{}"}})", seed), 45000);
    });
    CHECK(ms < 40000);
    return response;
  };
  const std::string seed = cluster.node(1).cluster_address();
  CHECK(join(other, fmt::format("127.0.0.1:{}", free_port())).status >= 400);
  // A port that serves another protocol, and a seed with the wrong node ID.
  CHECK(join(other, fmt::format("127.0.0.1:{}", cluster.node(1).http_port())).status >= 400);
  CHECK(join(other, "stranger@" + seed).status >= 400);
  require_ok(other, "PUT", "/kv/k", R"({"value":"mine"})");
  const io::HttpClientResponse not_empty = join(other, seed);
  CHECK(not_empty.status == 409);
  CHECK(has_substring(not_empty.body, R"("error":"not_empty")"));
  CHECK(response_contains(other, "/kv/k", "mine"));
  CHECK(response_contains(other, "/status", "running"));
  CHECK(response_contains(cluster.node(2), "/kv/k", "not_found"));
  CHECK_FALSE(response_contains(cluster.node(1), "/admin/members", "other"));
  require_ok(other, "DELETE", "/kv/k");
}

TEST_CASE("a node with seeds reports joining and serves no requests until a seed responds") {
  TempDir dir;
  NodeProcess seed(dir.path() + "/seed", {"--node_id", "seed"});
  NodeProcess node(dir.path() + "/node", {"--node_id", "node"});
  node.start(
      {"--seed_nodes", fmt::format("127.0.0.1:{},seed@{}", free_port(), seed.cluster_address())});
  CHECK(response_contains(node, "/status", R"("status":"joining")"));
  CHECK(node.http("PUT", "/kv/k", R"({"value":"v"})").status == 503);
  CHECK(node.http("GET", "/kv/k").status == 503);
  CHECK(node.http("GET", "/readyz").status == 503);
  CHECK(poll_until(20000,
                   [&] { return response_contains(node, "/readyz", seed.cluster_address()); }));
  CHECK(response_contains(node, "/readyz", "(seed_nodes); check that they are running"));
  CHECK(node.http("GET", "/healthz").status == 200);
  seed.start();
  CHECK(poll_until(20000,
                   [&] { return response_contains(node, "/status", R"("status":"running")"); }));
  // W=2 succeeds once the partitions have moved.
  CHECK(poll_until(30000, [&] {
    return node.http("PUT", "/kv/k?w=2", R"({"value":"v"})", 20000).status == 200;
  }));
  CHECK(response_contains(seed, "/kv/k", R"("value":"v")"));
  node.signal(SIGTERM);
  CHECK(node.wait(5000) == 0);
  // After a restart the node uses its stored configuration and needs no seeds.
  node.start();
  CHECK(poll_until(20000, [&] { return response_contains(node, "/kv/k", R"("value":"v")"); }));
}

TEST_CASE(
    "three nodes with the same initial_members bootstrap one cluster, and each accepts writes" *
    doctest::test_suite("long")) {
  TempDir dir;
  std::vector<std::unique_ptr<NodeProcess>> nodes;
  std::string listed;
  for (int number = 1; number <= 3; ++number) {
    const std::string id = fmt::format("node{}", number);
    nodes.push_back(std::make_unique<NodeProcess>(fmt::format("{}/{}", dir.path(), id),
                                                  std::vector<std::string>{"--node_id", id}));
    listed +=
        fmt::format("{}{}={}", listed.empty() ? "" : ",", id, nodes.back()->cluster_address());
  }
  const std::vector<std::string> flags = {"--initial_members", listed};
  nodes[0]->start(flags);
  nodes[1]->start(flags);
  CHECK(response_contains(*nodes[0], "/status", R"("status":"founding")"));
  CHECK(nodes[1]->http("PUT", "/kv/k", R"({"value":"v"})").status == 503);
  CHECK(nodes[1]->http("GET", "/readyz").status == 503);
  nodes[2]->start(flags);
  for (const auto& node : nodes) {
    CHECK(poll_until(20000,
                     [&] { return response_contains(*node, "/status", R"("status":"running")"); }));
  }
  for (size_t i = 0; i < 3; ++i) {
    require_ok(*nodes[i], "PUT", fmt::format("/kv/k{}?w=3", i), R"({"value":"v"})");
  }
  for (const auto& node : nodes) {
    for (size_t i = 0; i < 3; ++i) {
      CHECK(response_contains(*node, fmt::format("/kv/k{}", i), R"("value":"v")"));
    }
    CHECK(response_contains(*node, "/admin/members", "node3"));
  }
  // A restarted node needs one peer, and waits for the other only for a limited time.
  nodes[1]->kill_hard();
  nodes[0]->kill_hard();
  nodes[0]->start(flags);
  CHECK(poll_until(
      20000, [&] { return response_contains(*nodes[0], "/status", R"("status":"running")"); }));
  CHECK(
      poll_until(20000, [&] { return response_contains(*nodes[0], "/kv/k2", R"("value":"v")"); }));
}

}  // namespace
}  // namespace vordb::server::process_cluster_test

// Tests the addresses that a node listens on, logs and advertises to its peers.
#include <doctest/doctest.h>
#include <algorithm>
#include <nlohmann/json.hpp>
#include <random>
#include <thread>

#include "server/process_tests/cluster_harness.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server::process_address_test {
namespace {

using nlohmann::json;

TEST_CASE("nodes with IPv6 addresses log and advertise them and connect to each other") {
  TempDir dir;
  NodeProcess first(dir.path() + "/first", {"--node_id", "first"});
  NodeProcess second(dir.path() + "/second", {"--node_id", "second"});
  first.set_network("::1", "");
  second.set_network("::", "");
  first.start();
  second.start({"--advertise", "::1", "--insecure"});
  CHECK(first.log().contains("http [::1]:" + std::to_string(first.http_port())));
  const io::HttpClientResponse members = first.http("GET", "/admin/members");
  CHECK(json::parse(members.body)["members"][0]["address"] == first.cluster_address());
  const ProgramResult joined = run_program(
      "vordb-cli", {"cluster", "join", first.cluster_address()},
      {{"VORDB_HOST", "[::1]"}, {"VORDB_HTTP_PORT", std::to_string(second.http_port())}});
  CHECK_MESSAGE(joined.exit_status == 0, joined.err);
  CHECK(poll_until(15000, [&] {
    const json response = json::parse(first.http("GET", "/admin/members").body);
    return response["members"].size() == 2 && response["members"][1]["connected"] == true;
  }));
}

TEST_CASE("a node that listens on the wildcard address requires an advertised address") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.set_network("0.0.0.0", "");
  node.launch();
  CHECK(node.wait(5000) == 2);
  CHECK(node.log().contains("set advertise to"));
}

// Containers can get new addresses on restart. The configuration log cannot distribute them,
// because no node can reach any other at its recorded address.
TEST_CASE("three nodes that restart ten times with shuffled addresses lose no writes" *
          doctest::test_suite("long")) {
  std::vector<uint16_t> ports = {free_port(), free_port(), free_port(), free_port()};
  std::string seeds;
  for (const uint16_t port : ports)
    seeds += (seeds.empty() ? "" : ",") + ("127.0.0.1:" + std::to_string(port));
  Cluster cluster(3, {"--ring_gossip_interval_ms", "600", "--ring_size", "32"});
  LoadGenerator load(cluster, {1, 2, 3}, "l");
  const auto wait_for_progress = [&] {
    const uint64_t before = load.acknowledged_writes();
    return poll_until(30000, [&] { return load.acknowledged_writes() >= before + 100; });
  };
  REQUIRE(wait_for_progress());
  std::mt19937 random(7);
  std::vector<size_t> order = {1, 2, 3};
  for (int round = 0; round < 10; ++round) {
    CAPTURE(round);
    std::shuffle(ports.begin(), ports.end(), random);
    std::shuffle(order.begin(), order.end(), random);
    for (const size_t number : order) cluster.node(number).kill_hard();
    for (const size_t number : order) {
      cluster.node(number).set_cluster_port(ports[number]);
      cluster.node(number).start({"--seed_nodes", seeds});
      std::this_thread::sleep_for(std::chrono::milliseconds(random() % 300));
    }
    cluster.wait_until_stable({1, 2, 3});
    REQUIRE(wait_for_progress());
  }
  load.stop();
  check_ledger(cluster, {1, 2, 3}, load.ledger());
}

}  // namespace
}  // namespace vordb::server::process_address_test

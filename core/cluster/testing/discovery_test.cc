// Tests of bootstrap from seed_nodes: empty nodes with the same list form exactly one cluster.
#include "core/cluster/join/discovery.h"

#include <algorithm>

#include "core/cluster/testing/bootstrap_helpers_test.h"

namespace discovery_test {

using namespace vordb;
using namespace vordb::cluster;
using namespace vordb::cluster::harness;

TEST_CASE("discovery: empty nodes with the same seeds form a single cluster") {
  for (size_t count = 2; count <= 9; ++count) {
    CAPTURE(count);
    MembershipHarness harness(count);
    harness.create_seeded_nodes(count);
    start_all(harness);
    REQUIRE(wait_until_all_serve(harness));
    check_one_cluster(harness);
    CHECK(harness.configuration_of(0).epoch == kFirstEpoch);
    CHECK(harness.configuration_of(0).members.size() == count);
  }
}

TEST_CASE("discovery: a silent address prevents the bootstrap and is logged") {
  MembershipHarness harness(1);
  harness.create_seeded_nodes(3);
  harness.start(0);
  harness.start(1);
  harness.run_ms(100'000);
  CHECK(count_serving(harness) == 0);
  CHECK_FALSE(has_entry(harness));
  CHECK(harness.nodes[0]->warnings ==
        std::vector<std::string>(
            2,
            "the node has not joined a cluster yet: no response from h2:1 (seed_nodes); check that "
            "they are running and can reach this node at h0:1"));
  harness.start(2);
  CHECK(wait_until_all_serve(harness));
}

TEST_CASE("discovery: a node joins an existing member among its seeds") {
  MembershipHarness harness(2);
  harness.create_seeded_nodes(3);
  harness.nodes[2]->options.seed_nodes.clear();
  start_all(harness);
  REQUIRE(wait_until_all_serve(harness));
  check_one_cluster(harness);
  CHECK(harness.configuration_of(0).members.front().node_id == "n3");
}

TEST_CASE("discovery: nodes log why their seeds cannot bootstrap a cluster") {
  const auto warning_after = [](auto change) {
    MembershipHarness harness(3);
    harness.create_seeded_nodes(3);
    change(harness);
    start_all(harness);
    harness.run_ms(5'000);
    CHECK(count_serving(harness) == 0);
    REQUIRE(harness.nodes[0]->warnings.size() == 1);
    return harness.nodes[0]->warnings[0];
  };
  const auto check_contains = [](const std::string& text, const std::string& fragment) {
    CHECK_MESSAGE(text.contains(fragment), text);
  };
  check_contains(
      warning_after([](MembershipHarness& harness) {
        for (size_t i = 0; i < 3; ++i)
          harness.nodes[i]->options.seed_nodes.erase(harness.nodes[i]->options.seed_nodes.begin() +
                                                     long(i));
      }),
      "n1 has seed_nodes = h1:1,h2:1, but n2 has seed_nodes = h0:1,h2:1. Give every node the same "
      "seed_nodes");
  check_contains(warning_after([](MembershipHarness& harness) {
                   harness.nodes[1]->options.replication_n = 2;
                 }),
                 "n1 has replication_n = 3, but n2 has replication_n = 2");
  check_contains(warning_after([](MembershipHarness& harness) {
                   harness.nodes[0]->options.seed_nodes = {"h0:1"};
                 }),
                 "seed_nodes lists only this node");
  check_contains(warning_after([](MembershipHarness& harness) {
                   for (size_t i = 0; i < 3; ++i)
                     harness.nodes[i]->options.seed_nodes.emplace_back("nowhere:1");
                 }),
                 "no response from nowhere:1");
}

// A node's address may change during the bootstrap, so bindings refer to disks, not addresses.
TEST_CASE("discovery: one cluster forms despite crashes, swapped addresses and lost messages") {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    harness.create_seeded_nodes(2 + seed % 4);
    harness.delay_us = seed % 2 == 0 ? 20'000 : 2'000'000;
    bootstrap_with_faults(
        {.rounds = 60, .pause_ms = 900, .timeout_ms = 40'000, .swap_addresses = true}, harness);
  }
}

}  // namespace discovery_test

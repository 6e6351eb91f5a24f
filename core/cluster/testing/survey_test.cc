// Tests of bootstrap from seed_nodes: empty nodes with the same list form exactly one cluster.
#include "core/cluster/survey.h"

#include <algorithm>

#include "core/cluster/testing/founding_lab_test.h"

namespace survey_test {

using namespace vordb;
using namespace vordb::cluster;
using namespace vordb::cluster::lab;

TEST_CASE("discovery: empty nodes with the same seeds form a single cluster") {
  for (size_t count = 2; count <= 9; ++count) {
    CAPTURE(count);
    Lab lab(count);
    lab.place_seekers(count);
    start_all(lab);
    REQUIRE(all_serve(lab));
    check_one_cluster(lab);
    CHECK(lab.used(0).epoch == kFirstEpoch);
    CHECK(lab.used(0).members.size() == count);
  }
}

TEST_CASE("discovery: a silent address prevents the bootstrap and is logged") {
  Lab lab(1);
  lab.place_seekers(3);
  lab.start(0);
  lab.start(1);
  lab.run_ms(100'000);
  CHECK(serving(lab) == 0);
  CHECK_FALSE(has_decided(lab));
  CHECK(lab.nodes[0]->warnings ==
        std::vector<std::string>(2,
                                 "still joining: no response from h2:1 (seed_nodes); check that "
                                 "they are running and can reach this node at h0:1"));
  lab.start(2);
  CHECK(all_serve(lab));
}

TEST_CASE("discovery: a node joins an existing member among its seeds") {
  Lab lab(2);
  lab.place_seekers(3);
  lab.nodes[2]->options.seed_nodes.clear();
  start_all(lab);
  REQUIRE(all_serve(lab));
  check_one_cluster(lab);
  CHECK(lab.used(0).members.front().node_id == "n3");
}

TEST_CASE("discovery: nodes log why their seeds cannot bootstrap a cluster") {
  const auto said = [](auto change) {
    Lab lab(3);
    lab.place_seekers(3);
    change(lab);
    start_all(lab);
    lab.run_ms(5'000);
    CHECK(serving(lab) == 0);
    REQUIRE(lab.nodes[0]->warnings.size() == 1);
    return lab.nodes[0]->warnings[0];
  };
  const auto has = [](const std::string& text, const std::string& part) {
    CHECK_MESSAGE(text.find(part) != std::string::npos, text);
  };
  has(said([](Lab& lab) {
        for (size_t i = 0; i < 3; ++i)
          lab.nodes[i]->options.seed_nodes.erase(lab.nodes[i]->options.seed_nodes.begin() +
                                                 long(i));
      }),
      "n1 has seed_nodes = h1:1,h2:1, but n2 has seed_nodes = h0:1,h2:1. Give every node the same "
      "seed_nodes");
  has(said([](Lab& lab) { lab.nodes[1]->options.replication_n = 2; }),
      "n1 has replication_n = 3, but n2 has replication_n = 2");
  has(said([](Lab& lab) { lab.nodes[0]->options.seed_nodes = {"h0:1"}; }),
      "seed_nodes lists only this node");
  has(said([](Lab& lab) {
        for (size_t i = 0; i < 3; ++i) lab.nodes[i]->options.seed_nodes.push_back("nowhere:1");
      }),
      "no response from nowhere:1");
}

// A node's address may change during the bootstrap, so bindings refer to disks, not addresses.
TEST_CASE("discovery: one cluster forms despite crashes, swapped addresses and lost messages") {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Lab lab(seed);
    lab.place_seekers(2 + seed % 4);
    lab.delay_us = seed % 2 == 0 ? 20'000 : 2'000'000;
    found_in({.rounds = 60, .pause_ms = 900, .patience_ms = 40'000, .swaps = true}, lab);
  }
}

}  // namespace survey_test

#include "core/shard/cut_off.h"

#include <doctest/doctest.h>

namespace vordb::cut_off_test {

// Whether node 1 is cut off if it cannot reach the last `unreachable` of `count` members.
bool is_first_cut_off(NodeNumber count, NodeNumber unreachable, const char* level,
                      uint8_t replicas = 3, const char* their_site = kDefaultSite) {
  std::vector<Member> members(count);
  PeerHealth peers;
  for (NodeNumber node = 1; node <= count; ++node) {
    members[node - 1].node = node;
    members[node - 1].node_id = "n" + std::to_string(node);
    if (node + unreachable <= count) continue;
    members[node - 1].site = their_site;
    peers.suspected_nodes.push_back(node);
  }
  NodeOptions options;
  options.default_quorums = find_consistency(level)->quorums;
  BucketConfig defaults;
  defaults.replication_n = replicas;
  return is_cut_off(initial_configuration(std::string(16, 'c'), 64, members, defaults), 1, options,
                    peers);
}

TEST_CASE("cut off: the smaller side of a partition is cut off, and the larger one is not") {
  CHECK(is_first_cut_off(3, 2, "consistent"));
  CHECK(is_first_cut_off(3, 2, "session"));
  CHECK(is_first_cut_off(5, 3, "consistent"));
  CHECK_FALSE(is_first_cut_off(5, 2, "consistent"));
}

TEST_CASE("cut off: one unreachable member never cuts off another") {
  for (const Consistency& level : kConsistencyLevels) {
    for (NodeNumber count = 2; count <= 5; ++count) {
      for (const uint8_t replicas : {uint8_t{1}, uint8_t{3}})
        CHECK_FALSE(is_first_cut_off(count, 1, level.name, replicas));
    }
  }
}

TEST_CASE("cut off: a node stays ready if it has its quorums, or the others have none either") {
  CHECK_FALSE(is_first_cut_off(3, 2, "eventual"));
  CHECK_FALSE(is_first_cut_off(3, 2, "paranoid"));
  CHECK_FALSE(is_first_cut_off(4, 3, "consistent", 3, "other"));
}

}  // namespace vordb::cut_off_test

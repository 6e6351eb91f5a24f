// Tests of the changes that a member proposes on its own initiative.
#include "core/cluster/maintenance/automatic_changes.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace vordb::cluster::automatic_changes_test {
namespace {

using Kind = ConfigOperation::Kind;

struct Node {
  Node() {
    options.address = "h1:1";
    options.features = {"new"};
    std::vector<Member> members(3);
    for (size_t i = 0; i < members.size(); ++i) {
      members[i].node = NodeNumber(i + 1);
      members[i].node_id = "n" + std::to_string(i + 1);
      members[i].nonce = 1001 + i;
      members[i].address = "h" + std::to_string(i + 1) + ":1";
      members[i].features = options.features;
    }
    current = initial_configuration(std::string(16, 'c'), 4, members, BucketConfig{});
  }

  std::vector<Kind> changes(const std::vector<NodeNumber>& silent = {}) const {
    std::vector<Kind> kinds;
    for (const ConfigOperation& operation : automatic_changes(current, 1, options, silent)) {
      kinds.push_back(operation.kind);
    }
    return kinds;
  }

  NodeOptions options;
  Configuration current;
};

TEST_CASE("automatic changes: a joiner proposes only to confirm its join (C8)") {
  Node node;
  CHECK(node.changes().empty());
  node.options.address = "elsewhere:1";
  node.current.members[0].status = MemberStatus::kJoining;
  REQUIRE(node.changes() == std::vector<Kind>{Kind::kConfirm});
  CHECK(automatic_changes(node.current, 1, node.options, {})[0].nonce == 1001);
}

TEST_CASE("automatic changes: a member updates its status, location and features") {
  Node node;
  node.current.members[0].status = MemberStatus::kDown;
  node.options.zone = "z";
  node.options.features = {};
  CHECK(node.changes() == std::vector<Kind>{Kind::kMarkUp, Kind::kSetLocation, Kind::kSetFeatures});
}

TEST_CASE("automatic changes: other members finish a leave only if the leaving member is silent") {
  Node node;
  node.current.members[2].status = MemberStatus::kLeaving;
  CHECK(node.changes({3}).empty());
  for (Partition& partition : node.current.partitions) partition.sites[0].owners = {1, 2};
  CHECK(node.changes().empty());
  CHECK(node.changes({3}) == std::vector<Kind>{Kind::kFinishLeave});
}

}  // namespace
}  // namespace vordb::cluster::automatic_changes_test

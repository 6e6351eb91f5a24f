// Tests the derivation of a placement's roles from a configuration. A placement is a partition with
// a replication factor n, and is stored on the partition's first n owners. During a move, the
// future owners are pending. A former owner is draining until it has handed off its data. Receivers
// are the other nodes to which mutations are replicated, and peers also include the draining nodes.
#include <doctest/doctest.h>

#include "core/vnode/peers/roles.h"

namespace roles_test {

using vordb::Configuration;
using vordb::Member;
using vordb::MemberStatus;
using vordb::NodeNumber;
using vordb::PlacementId;
using vordb::vnode::compute_roles;
using vordb::vnode::Roles;

namespace {

using Nodes = std::vector<NodeNumber>;
constexpr PlacementId kPlacement{.n = 3, .partition = 0};

// Partition 0 is moving from {1 2 3} to {2 3 4}. Node 5 is draining, and node 6 is unrelated.
Configuration moving() {
  Configuration configuration;
  configuration.epoch = 30;
  for (NodeNumber node = 1; node <= 6; ++node) {
    Member member;
    member.node = node;
    member.admission_epoch = 16 + node;
    configuration.members.push_back(member);
  }
  configuration.partitions.resize(1);
  configuration.partitions[0] = {
      .partition_version = 29,
      .sites = {{.move_epoch = 28, .owners = {1, 2, 3}, .next_owners = {2, 3, 4}}},
      .draining_owners = {5}};
  return configuration;
}

}  // namespace

TEST_CASE("roles: both owner sets are receivers, and draining nodes are only peers") {
  const Roles roles = compute_roles(moving(), kPlacement, /*self=*/2);
  CHECK(roles.partition_version == 29);
  CHECK(roles.move_epoch == 28);
  CHECK(roles.is_owner);
  CHECK(roles.is_pending_owner);
  CHECK(roles.receivers == Nodes{1, 3, 4});
  CHECK(roles.peers == Nodes{1, 3, 4, 5});
}

TEST_CASE("roles: a pending owner serves, and draining and unrelated nodes do not") {
  const Configuration configuration = moving();
  CHECK(compute_roles(configuration, kPlacement, 4).is_serving());
  CHECK_FALSE(compute_roles(configuration, kPlacement, 4).is_owner);
  const Roles draining = compute_roles(configuration, kPlacement, 5);
  CHECK(draining.is_draining);
  CHECK_FALSE(draining.is_serving());
  CHECK(draining.receivers == Nodes{1, 2, 3, 4});
  const Roles unrelated = compute_roles(configuration, kPlacement, 6);
  CHECK_FALSE(unrelated.is_draining);
  CHECK_FALSE(unrelated.is_serving());
}

TEST_CASE("roles: a removed member stays in the owner sets but is not a receiver") {
  Configuration configuration = moving();
  configuration.members[0].status = MemberStatus::kRemoved;
  const Roles roles = compute_roles(configuration, kPlacement, /*self=*/2);
  CHECK(roles.owners == Nodes{1, 2, 3});
  CHECK(roles.receivers == Nodes{3, 4});
}

TEST_CASE("roles: a smaller placement has the first owners only") {
  const Roles roles = compute_roles(moving(), PlacementId{.n = 1, .partition = 0}, 2);
  CHECK(roles.owners == Nodes{1});
  CHECK(roles.next_owners == Nodes{2});
  CHECK_FALSE(roles.is_owner);
  CHECK(roles.is_pending_owner);
}

}  // namespace roles_test

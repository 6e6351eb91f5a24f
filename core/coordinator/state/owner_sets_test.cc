// Tests of quorum counting in OwnerSets, which lists the owners of a placement: a partition at one
// replication factor. While the partition moves, a quorum is needed among both its current and its
// next owners.
#include "core/coordinator/state/owner_sets.h"

#include <doctest/doctest.h>

namespace owner_sets_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

constexpr PlacementId kPlacement{3, 0};  // N = 3, partition 0

Configuration cluster(std::vector<NodeNumber> owners, std::vector<NodeNumber> next = {}) {
  Configuration out;
  out.epoch = 30;
  out.ring_size = 1;
  for (NodeNumber node = 1; node <= 5; ++node) {
    Member member;
    member.node = node;
    out.members.push_back(member);
  }
  out.partitions.push_back(Partition{
      /*partition_version=*/29, {{/*move_epoch=*/0, std::move(owners), std::move(next)}}, {}});
  return out;
}

OwnerMask of(const OwnerSets& sets, std::initializer_list<NodeNumber> nodes) {
  OwnerMask mask = 0;
  for (const NodeNumber node : nodes) mask |= sets.bit(node);
  return mask;
}

}  // namespace

TEST_CASE("owner sets: one set") {
  const OwnerSets sets = OwnerSets::of(cluster({3, 1, 2}), kPlacement, 0);
  CHECK(sets.partition_version == 29);
  CHECK(sets.bit(4) == 0);
  CHECK_FALSE(sets.has_quorum(of(sets, {1}), 2));
  CHECK(sets.has_quorum(of(sets, {1, 3}), 2));
  CHECK_FALSE(sets.has_quorum(of(sets, {1, 3}), 3));
  CHECK(sets.max_quorum() == 3);
}

TEST_CASE("owner sets: a move needs a quorum in both sets, and a remaining owner counts in both") {
  const OwnerSets sets = OwnerSets::of(cluster({1, 2, 3}, {2, 4, 5}), kPlacement, 0);
  CHECK(sets.nodes.size() == 5);
  CHECK_FALSE(sets.has_quorum(of(sets, {1, 2, 3}), 2));
  CHECK_FALSE(sets.has_quorum(of(sets, {2, 4, 5}), 2));
  CHECK(sets.has_quorum(of(sets, {1, 2, 4}), 2));
  CHECK(sets.has_quorum(of(sets, {2}), 1));
  CHECK_FALSE(sets.has_quorum(of(sets, {1}), 1));
}

TEST_CASE("owner sets: removed members keep their positions and never count") {
  Configuration configuration = cluster({1, 2, 3});
  configuration.members[1].status = MemberStatus::kRemoved;  // node 2
  configuration.members[2].status = MemberStatus::kDown;     // node 3, which still counts
  const OwnerSets sets = OwnerSets::of(configuration, kPlacement, 0);
  CHECK(sets.max_quorum() == 2);
  CHECK_FALSE(sets.has_quorum(of(sets, {1, 2}), 2));
  CHECK(sets.has_quorum(of(sets, {1, 3}), 2));
}

TEST_CASE("owner sets: a placement uses the first n owners of its partition") {
  const OwnerSets sets = OwnerSets::of(cluster({1, 2, 3}, {4, 2, 3}), PlacementId{1, 0}, 0);
  CHECK(sets.max_quorum() == 1);
  CHECK_FALSE(sets.has_quorum(of(sets, {1}), 1));
  CHECK(sets.has_quorum(of(sets, {1, 4}), 1));
  CHECK(sets.bit(2) == 0);
}

}  // namespace owner_sets_test

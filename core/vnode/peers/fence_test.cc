// Tests the fence, a table of each node's latest replica ID, and the seals. A replica ID is {node,
// incarnation (disk), generation (start)}. IDs are ordered by these fields, and all but a node's
// latest are retired.
//
// Sealing a retired ID closes the gaps that its lost mutations have left in the clock (the set of
// merged dots), by raising its base, the counter up to which all dots are present. The dots that
// this adds are void.
#include "core/vnode/peers/fence.h"

#include <doctest/doctest.h>

#include "core/vnode/peers/seal_tracker.h"

namespace fence_test {

using vordb::Configuration;
using vordb::Member;
using vordb::NodeNumber;
using vordb::crdt::Dot;
using vordb::crdt::ReplicaId;
using vordb::crdt::VnodeClock;
using vordb::vnode::Fence;
using vordb::vnode::is_retired;
using vordb::vnode::SealTracker;

namespace {

Configuration members(std::initializer_list<NodeNumber> nodes) {
  Configuration configuration;
  configuration.epoch = 16;  // the incarnation of the tests' replicas
  for (const NodeNumber node : nodes) {
    Member member;
    member.node = node;
    configuration.members.push_back(member);
  }
  return configuration;
}

}  // namespace

TEST_CASE("fence: a node's latest generation retires earlier ones and never decreases") {
  Fence fence;
  CHECK(fence.latest(1) == nullptr);
  CHECK(fence.raise({1, 16, 5}));
  CHECK(!fence.raise({1, 16, 5}));
  CHECK(!fence.raise({1, 16, 4}));
  CHECK(*fence.latest(1) == ReplicaId{1, 16, 5});
  CHECK(fence.is_retired({1, 16, 4}));
  CHECK(!fence.is_retired({1, 16, 5}));
  CHECK(!fence.is_retired({1, 17, 1}));
  CHECK(!fence.is_retired({2, 16, 1}));
}

TEST_CASE("fence: join keeps the later generation of each node") {
  Fence local;
  local.raise({1, 16, 5});
  local.raise({2, 16, 1});
  Fence remote;
  remote.raise({2, 17, 1});
  remote.raise({1, 16, 2});
  CHECK(local.join(remote));
  CHECK(!local.join(remote));
  CHECK(*local.latest(1) == ReplicaId{1, 16, 5});
  CHECK(*local.latest(2) == ReplicaId{2, 17, 1});
}

TEST_CASE("fence: two fences agree if their rows for all members are equal") {
  const Configuration configuration = members({1, 2});
  Fence local;
  local.raise({1, 16, 5});
  Fence remote = local;
  CHECK(local.agrees_with(remote, configuration));
  remote.raise({3, 16, 1});  // not a member
  CHECK(local.agrees_with(remote, configuration));
  remote.raise({2, 16, 1});
  CHECK(!local.agrees_with(remote, configuration));
  CHECK(!remote.agrees_with(local, configuration));
  local.raise({2, 16, 2});
  CHECK(!local.agrees_with(remote, configuration));
}

TEST_CASE("fence: replicas of non-members are retired") {
  const Configuration configuration = members({1});
  CHECK(!is_retired({1, 16, 1}, Fence{}, configuration));
  CHECK(is_retired({2, 16, 1}, Fence{}, configuration));
}

TEST_CASE("fence: a node that a later epoch has admitted counts as a member") {
  const Configuration configuration = members({1});
  const ReplicaId joined{2, configuration.epoch + 1, 1};
  Fence fence;
  fence.raise(joined);
  CHECK(!is_retired(joined, fence, configuration));
  CHECK(!Fence().agrees_with(fence, configuration));
  SealTracker seals;
  seals.mark_all_sealed(fence, configuration);
  CHECK(seals.sealed_below().at(2) == joined);
}

TEST_CASE("seals: without_voids() removes the dots that a seal added to the clock") {
  const ReplicaId old_replica{2, 16, 1};
  const ReplicaId live_replica{1, 16, 1};
  // Dot 3 of the old replica is lost.
  VnodeClock clock;
  clock.raise_base(live_replica, 7);
  clock.raise_base(old_replica, 2);
  clock.add({old_replica, 4});
  SealTracker seals;
  CHECK(seals.without_voids(clock) == clock);
  const VnodeClock before = clock;
  for (const VnodeClock::Replica& r : before.replicas()) {
    if (r.id == old_replica) seals.add(r);
  }
  clock.raise_base(old_replica, 9);
  CHECK(seals.without_voids(clock) == before);
  // A second, higher seal does not change the pre-seal clock.
  seals.add({old_replica, 9, {}});
  clock.raise_base(old_replica, 11);
  CHECK(seals.without_voids(clock) == before);
}

TEST_CASE("seals: cover a member's earlier generations and all generations of a non-member") {
  Fence fence;
  fence.raise({1, 16, 5});
  fence.raise({2, 16, 3});
  SealTracker seals;
  CHECK(!seals.all_sealed(fence, members({1})));
  seals.mark_all_sealed(fence, members({1}));
  CHECK(seals.all_sealed(fence, members({1})));
  CHECK(seals.sealed_below().at(1) == ReplicaId{1, 16, 5});
  CHECK(seals.sealed_below().at(2) == ReplicaId{2, UINT64_MAX, UINT64_MAX});
}

}  // namespace fence_test

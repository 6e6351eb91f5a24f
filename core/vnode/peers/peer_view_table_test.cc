// Tests the table of the other owners' latest announcements (status reports), and the stable time
// that is derived from them.
//
// A replica ID is {node, incarnation (disk), generation (start)}. The fence holds each node's
// latest ID, and earlier IDs are retired. The partition version identifies the set of owners. An
// announcement has the sender's clock (its merged dots) and a timestamp `hlc`, up to which the
// clock has all the sender's mutations. The local stable time is the timestamp up to which this
// vnode has all owners' mutations, and the global one is the minimum over the owners.
#include "core/vnode/peers/peer_view_table.h"

#include <doctest/doctest.h>

#include "core/vnode/peers/stable_time.h"

namespace peers_test {

using vordb::Configuration;
using vordb::Hlc;
using vordb::Member;
using vordb::NodeNumber;
using vordb::crdt::Dot;
using vordb::crdt::ReplicaId;
using vordb::crdt::VnodeClock;
using vordb::vnode::Fence;
using vordb::vnode::PeerContext;
using vordb::vnode::PeerView;
using vordb::vnode::PeerViewTable;
using vordb::vnode::Roles;
using vordb::vnode::StableTime;

namespace {

constexpr uint64_t kPartitionVersion = 20;

// Node 1 and two other owners, all with the same fence.
struct Fixture {
  Fixture() {
    configuration.epoch = 16;  // the incarnation of the replicas
    for (const NodeNumber node : {1, 2, 3}) {
      Member member;
      member.node = node;
      configuration.members.push_back(member);
      fence.raise({node, 16, 1});
    }
    roles.partition_version = kPartitionVersion;
    roles.owners = {1, 2, 3};
    roles.receivers = roles.peers = {2, 3};
  }

  PeerView view(NodeNumber node) const {
    PeerView view;
    view.replica = {node, 16, 1};
    view.fence = fence;
    view.partition_version = kPartitionVersion;
    view.is_activated = true;
    view.hlc = Hlc{100};
    return view;
  }
  bool update(const PeerView& view, uint64_t now_us = 0) {
    return peers.update(view, durable, now_us);
  }
  void announce_both() {
    update(view(2));
    update(view(3));
  }
  PeerContext context() const { return {roles, fence, configuration}; }

  Configuration configuration;
  Fence fence;
  Roles roles;
  PeerViewTable peers;
  VnodeClock durable;
};

}  // namespace

TEST_CASE_FIXTURE(Fixture, "peer views: a site's lag excludes the mutations of other sites") {
  configuration.sites = {"a", "b", "c"};
  for (size_t i = 0; i < 3; ++i) configuration.members[i].site = configuration.sites[i];
  for (const NodeNumber origin : {3, 2}) {
    PeerView relayed = view(2);
    relayed.clock.add(Dot{{origin, 16, 1}, 1});
    update(relayed, 1'000'000);
    REQUIRE(peers.lag_us(2, 9'000'000) != 0);
    CHECK((peers.site_lag_us(2, durable, configuration, 9'000'000) != 0) == (origin == 2));
  }
}

TEST_CASE_FIXTURE(Fixture, "peer views: after a silence, the lag counts from its beginning") {
  PeerView ahead = view(2);
  ahead.clock.add(Dot{{2, 16, 1}, 1});
  for (const bool follows_silence : {false, true}) {
    update(view(2), 1'000'000);
    peers.update(ahead, durable, 9'000'000, /*delay_us=*/0, follows_silence);
    CHECK(peers.lag_us(2, 9'000'000) == (follows_silence ? 8'000'000 : 0));
  }
}

TEST_CASE("peers: announcements of one generation are ordered by timestamp") {
  Fixture c;
  PeerView newer = c.view(2);
  newer.hlc = Hlc{200};
  CHECK(c.update(newer));
  CHECK(!c.update(c.view(2)));
  CHECK(c.peers.find(2)->hlc == Hlc{200});
  PeerView next_generation = c.view(2);
  next_generation.replica.generation = 2;
  CHECK(c.update(next_generation));
  CHECK(c.peers.find(2)->hlc == Hlc{100});
  c.peers.update_times(2, /*hlc=*/Hlc{150}, /*stable=*/Hlc{50}, /*epoch=*/7, 0);
  CHECK(c.peers.find(2)->hlc == Hlc{150});
  CHECK(c.peers.find(2)->stable_time == Hlc{50});
  c.peers.retain_peers({3});
  CHECK(c.peers.find(2) == nullptr);
}

TEST_CASE(
    "peers: an announcement is current only for the current generation and partition version") {
  Fixture c;
  CHECK(c.peers.find_current(2, c.context()) == nullptr);
  c.announce_both();
  CHECK(c.peers.find_current(2, c.context()) != nullptr);
  SUBCASE("retired generation") { c.fence.raise({2, 16, 2}); }
  SUBCASE("removed member") { c.configuration.members.erase(c.configuration.members.begin() + 1); }
  SUBCASE("different partition version") { c.roles.partition_version = kPartitionVersion + 1; }
  SUBCASE("sender has not learned the fence") {
    PeerView unfenced = c.view(2);
    unfenced.is_activated = false;
    unfenced.hlc = Hlc{200};
    c.update(unfenced);
  }
  CHECK(c.peers.find_current(2, c.context()) == nullptr);
  CHECK(!c.peers.agreeing_views(c.context()));
}

TEST_CASE(
    "peers: all_have_dot() requires an announcement from each receiver's current generation") {
  Fixture c;
  const Dot dot{{1, 16, 1}, 4};
  PeerView view = c.view(2);
  view.clock.add(dot);
  c.update(view);
  c.update(c.view(3));
  CHECK(!c.peers.all_have_dot(dot, c.context().roles.receivers, c.context()));
  view = c.view(3);
  view.clock.add(dot);
  c.update(view);
  CHECK(c.peers.all_have_dot(dot, c.context().roles.receivers, c.context()));
  // A sealed dot (declared merged because it was lost) counts too, although it has no data.
  view.clock = {};
  view.sealed_counters.raise(dot);
  view.hlc = Hlc{200};
  c.update(view);
  CHECK(c.peers.all_have_dot(dot, c.context().roles.receivers, c.context()));
  // The generation that had the dot is retired, and its disk may be lost.
  c.fence.raise({3, 17, 1});
  CHECK(!c.peers.all_have_dot(dot, c.context().roles.receivers, c.context()));
}

TEST_CASE("peers: agreement requires the same fence and the same member removals") {
  Fixture c;
  c.announce_both();
  REQUIRE(c.peers.agreeing_views(c.context()));
  CHECK(c.peers.agreeing_views(c.context())->size() == 2);
  SUBCASE("a peer has a later generation in its fence") {
    PeerView view = c.view(3);
    view.fence.raise({2, 16, 1});
    view.fence.raise({1, 16, 9});
    c.update(view);
  }
  // The announcements were made at configuration epoch 0.
  SUBCASE("an announcement predates a removal") { c.configuration.removed_epoch = 30; }
  CHECK(!c.peers.agreeing_views(c.context()));
}

TEST_CASE("S10: a vnode that is always three announcements behind covers ever later ones") {
  Fixture c;
  c.roles.peers = {2};
  PeerView view = c.view(2);
  for (uint64_t second = 1; second <= 20; ++second) {
    view.clock.add({view.replica, second});
    view.hlc = Hlc{second};
    c.update(view, second * 1'000'000);
    if (second > 3) c.durable.add({view.replica, second - 3});
    c.peers.record_durable(c.durable);
    if (second < 8) continue;
    const auto covered = c.peers.covered_views(c.context());
    REQUIRE(covered);
    CHECK(c.durable.covers(covered->at(0)->clock));
    CHECK(covered->at(0)->hlc >= Hlc{second - 7});
    CHECK(c.peers.lag_us(2, second * 1'000'000) >= 3'000'000);
  }
  c.peers.record_durable(view.clock);
  CHECK(c.peers.lag_us(2, 30'000'000) == 0);
}

TEST_CASE("stable time: advances to the lowest announced time once all announced dots are merged") {
  Fixture c;
  PeerView two = c.view(2);
  two.hlc = Hlc{80};
  two.stable_time = Hlc{40};
  two.clock.add({two.replica, 1});
  PeerView three = c.view(3);
  three.stable_time = Hlc{70};
  StableTime time;
  VnodeClock durable;
  time.advance(/*own_hlc=*/Hlc{90}, durable, {&two, &three});
  CHECK(time == StableTime{});  // node 2's dot is not merged yet
  durable.add({two.replica, 1});
  time.advance(/*own_hlc=*/Hlc{90}, durable, {&two, &three});
  CHECK(time.local == Hlc{80});
  CHECK(time.global == Hlc{40});
  // Neither time decreases.
  two.hlc = Hlc{10};
  two.stable_time = Hlc{5};
  time.advance(/*own_hlc=*/Hlc{90}, durable, {&two, &three});
  CHECK(time.local == Hlc{80});
  CHECK(time.global == Hlc{40});
}

TEST_CASE("stable time: an owner's own pending mutation holds it back") {
  Fixture c;
  const PeerView two = c.view(2);
  StableTime time;
  time.advance(/*own_hlc=*/Hlc{60}, VnodeClock{}, {&two});
  CHECK(time.local == Hlc{60});
}

TEST_CASE("stable time: the global time stays at or below the local one, whatever a peer reports") {
  Fixture c;
  PeerView two = c.view(2);
  two.hlc = Hlc{50};
  two.stable_time = Hlc{80};
  StableTime time;
  time.advance(/*own_hlc=*/Hlc{90}, VnodeClock{}, {&two});
  CHECK(time.local == Hlc{50});
  CHECK(time.global == Hlc{50});
}

TEST_CASE("stable time: for a sole owner all durable data is globally stable") {
  StableTime time;
  time.advance(/*own_hlc=*/Hlc{60}, VnodeClock{}, {});
  CHECK(time.local == Hlc{60});
  CHECK(time.global == Hlc{60});
}

}  // namespace peers_test

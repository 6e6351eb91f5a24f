// Counterexamples to simpler protocols, found by model checking. Without its rule, each history
// loses data, resurrects deleted data, or leaves the owners permanently diverged.
//
// Each owner *announces* its *clock* (the set of dots that it has merged, or *settled*), a
// timestamp from its hybrid logical clock (HLC), and its *fence*, the latest *generation* of each
// node. A vnode takes a new generation at each start, which *retires* the earlier ones. Owners
// *seal* a retired generation by treating its lost dots as merged. An entry is *unstripped* while
// it stores a *context*: dots that it has seen beyond the gap-free prefix (*base*) of the clock.
//
// *Gossip* resends the dots that an announced clock lacks. A *sweep* collects garbage older than
// the *stable time*, up to which all writes are merged. It removes an expired set with a replicated
// *purge*, and its *deadline* (expiration time) last. Deleting a counter *resets* it to a
// *baseline*, and a new *counter epoch* starts once its entry was dropped.
//
// VnodeHarness runs one vnode per node. Its run_until_idle() commits a node's work, quiesce() runs
// rounds of replication, and wipe() replaces a node's disk with an empty one.
// Rules such as D3 are in docs/internals/replication.md.
#include <doctest/doctest.h>

#include <algorithm>

#include "core/env/knobs.h"
#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace vnode_counterexamples_test {

using vordb::kDefaultCounter;
using vordb::kDefaultLww;
using vordb::kDefaultSet;
using vordb::sim::VnodeHarness;

namespace {

using Members = std::vector<std::string>;
constexpr uint32_t kNodes[] = {1, 2, 3};
constexpr uint64_t kPurgeStaggerMs = 200'000;  // long enough for any owner to purge

// Node 2 adds two elements. Only the packets of the second are in flight.
void add_after_dropped_write(VnodeHarness& harness) {
  harness.quiesce();
  harness.add(2, "s", {"gone"});
  harness.run_until_idle(2);
  harness.drop_packets();
  harness.add(2, "s", {"kept"});
  harness.run_until_idle(2);
}

bool is_announcement(const VnodeHarness::Packet& packet) {
  return parse_packet(packet).has_announcement();
}

// A wiped node accepts no data until it has received the fence.
void wipe(VnodeHarness& harness, uint32_t node) {
  harness.wipe(node);
  harness.run_until_idle(node);
}

void check_converges(VnodeHarness& harness) {
  harness.quiesce(10);
  // The first sweep purges expired data, and the second the deadline once all have the purge.
  for (int i = 0; i < 2; ++i) {
    harness.sweep_all();
    harness.quiesce(4);
  }
  CHECK(harness.divergence() == "");
}

}  // namespace

TEST_CASE("D3: a read repair received before a wipe does not cause permanent divergence") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(1, "s", {"e"});
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.repair(1, 3, "s", kDefaultSet);
  harness.deliver_all();
  CHECK(harness.members(3, "s") == Members{"e"});
  wipe(harness, 1);
  check_converges(harness);
  CHECK(harness.members(1, "s") == harness.members(3, "s"));
  CHECK(harness.members(2, "s") == harness.members(3, "s"));
}

TEST_CASE("D9: contexts that reference a lost dot are stripped once its replica is sealed") {
  VnodeHarness harness(3);
  add_after_dropped_write(harness);
  harness.drop_packets_to(3);
  harness.deliver_all();
  CHECK(harness.members(1, "s") == Members{"kept"});
  wipe(harness, 2);
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.vnode(node).unstripped_entries() == 0);
  CHECK(harness.members(3, "s") == Members{"kept"});
}

TEST_CASE("D9: the last owner seals a removed member's IDs, even if it restarts first") {
  for (const bool restarts : {false, true}) {
    CAPTURE(restarts);
    VnodeHarness harness(2);
    add_after_dropped_write(harness);
    harness.deliver_all();
    REQUIRE(harness.vnode(1).unstripped_entries() == 1);
    harness.remove_member(2);
    harness.apply_configuration(1);
    harness.run_until_idle(1);
    if (restarts) harness.restart(1);
    for (int round = 0; round < 4; ++round) {
      harness.run_until_idle(1);
      harness.tick(1);
      harness.sweep(1);
    }
    CHECK(harness.vnode(1).unstripped_entries() == 0);
    CHECK(harness.members(1, "s") == Members{"kept"});
  }
}

TEST_CASE("D12: a purge of an expired key at one owner leaves no element without a deadline") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(1, "s", {"x"}, VnodeHarness::kTtlSet);
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.add(2, "s", {"y"}, VnodeHarness::kTtlSet);
  harness.run_until_idle(2);
  harness.drop_packets_to(3);
  harness.deliver_all();
  harness.advance_time(VnodeHarness::kTtlMs + 1000);
  harness.sweep(2);
  harness.run_until_idle(2);
  harness.advance_time(kPurgeStaggerMs);
  harness.sweep_all();
  check_converges(harness);
  for (const uint32_t node : kNodes) {
    CHECK(harness.members(node, "s", VnodeHarness::kTtlSet).empty());
    CHECK(harness.entry_count(node) == 0);
  }
}

// Node 1 announces its clock but receives nothing, so the reset is stable for the others but not
// for node 1.
TEST_CASE("D13: a reset counter is not dropped before every owner has the reset") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.increment(1, "c", -1);
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.erase(3, "c", kDefaultCounter);
  harness.run_until_idle(3);
  harness.deliver_all_except_to(1);
  for (int i = 0; i < 4; ++i) {
    harness.advance_time(1000);
    for (const uint32_t node : kNodes) {
      harness.tick(node);
      harness.run_until_idle(node);
    }
    harness.deliver_all_except_to(1);
    for (const uint32_t node : {2, 3}) {
      harness.sweep(node);
      harness.run_until_idle(node);
    }
  }
  for (const uint32_t node : {2, 3}) CHECK(harness.entry_count(node) == 1);
  harness.drop_packets();
  harness.increment(1, "c", 2);
  harness.run_until_idle(1);
  harness.deliver_all();
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.counter_value(node, "c") == 2);  // -1 was reset
}

// The tombstone's timestamp is between that of the pending mutation and the timestamp that its
// owner would announce without the rule.
TEST_CASE("D2: an announced timestamp stays below every mutation that is not durable yet") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.put(3, "other", "durable");  // keeps the durable HLC upper bound from being the limit
  harness.run_until_idle(3);
  harness.deliver_all();
  harness.put(3, "k", "pending");
  harness.flush(3);
  harness.advance_time(10);
  harness.erase(2, "k", kDefaultLww);
  harness.run_until_idle(2);
  harness.drop_packets_to(3);
  harness.deliver_all();
  harness.advance_time(50);
  harness.tick(3);
  for (int i = 0; i < 3; ++i) {
    for (const uint32_t node : {1, 2}) {
      harness.tick(node);
      harness.run_until_idle(node);
    }
    harness.deliver_all_except_to(3);
    harness.sweep(2);
    harness.run_until_idle(2);
  }
  CHECK(harness.entry_count(2) == 2);  // "other" and the tombstone, which must be kept
  harness.run_until_idle(3);
  harness.deliver_all();
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.value(node, "k") == std::nullopt);
}

// All owners announce a timestamp after the tombstone, and no dot of a current generation is in
// flight.
TEST_CASE("D10: dots of an earlier generation hold back the stable time") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.put(2, "k", "old life");
  harness.run_until_idle(2);
  harness.drop_packets();
  harness.restart(2);
  harness.run_until_idle(2);
  harness.drop_packets();
  harness.advance_time(10);
  harness.erase(1, "k", kDefaultLww);
  harness.run_until_idle(1);
  for (int i = 0; i < 3; ++i) {
    harness.advance_time(1000);
    for (const uint32_t node : {2, 3, 1}) {
      harness.tick(node);
      harness.run_until_idle(node);
      harness.deliver_all_except_to(2);
    }
  }
  harness.sweep(1);
  harness.run_until_idle(1);
  CHECK(harness.entry_count(1) == 1);  // the tombstone is kept
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.value(node, "k") == std::nullopt);
}

TEST_CASE(
    "D10: the stable time advances when a merge becomes durable, without a new announcement") {
  VnodeHarness harness(2);
  harness.quiesce();
  const auto before = harness.vnode(2).stable_time();
  harness.advance_time(1000);
  harness.put(1, "k", "v");
  harness.run_until_idle(1);
  harness.tick(1);  // announces the put
  harness.run_until_idle(1);
  while (!harness.packets.empty()) {
    harness.deliver(0);
    harness.drop_packets_to(1);
  }
  CHECK(harness.vnode(2).stable_time() == before);
  harness.flush(2);
  harness.make_one_durable(2);
  CHECK(harness.vnode(2).stable_time() > before);
}

TEST_CASE(
    "D8: a delta from a wiped owner's earlier generation is rejected however late it arrives") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.put(3, "k", "late");
  harness.run_until_idle(3);
  const auto late = harness.packets;
  harness.drop_packets();
  harness.advance_time(10);
  harness.erase(1, "k", kDefaultLww);
  harness.run_until_idle(1);
  harness.deliver_all();
  wipe(harness, 3);
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.entry_count(node) == 0);
  harness.packets = late;
  harness.deliver_all();
  for (const uint32_t node : kNodes) CHECK(harness.value(node, "k") == std::nullopt);
  check_converges(harness);
  for (const uint32_t node : kNodes) CHECK(harness.entry_count(node) == 0);
}

TEST_CASE("D13: a baseline of one counter epoch does not reduce the next") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.increment(2, "c", 2);
  harness.run_until_idle(2);
  harness.deliver_all();
  harness.erase(1, "c", kDefaultCounter);
  harness.run_until_idle(1);
  harness.deliver_all();
  harness.quiesce(10);
  harness.sweep(2);
  harness.run_until_idle(2);
  CHECK(harness.entry_count(2) == 0);
  CHECK(harness.entry_count(1) == 1);
  harness.increment(2, "c", -1);
  harness.run_until_idle(2);
  harness.deliver_all();
  for (const uint32_t node : kNodes) CHECK(harness.counter_value(node, "c") == -1);
  check_converges(harness);
}

TEST_CASE("D3: an element is never sent without its deadline") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(1, "s", {"e"}, VnodeHarness::kTtlSet);
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.repair(1, 2, "s", VnodeHarness::kTtlSet);
  harness.deliver_all();
  wipe(harness, 1);
  harness.quiesce(10);
  harness.advance_time(VnodeHarness::kTtlMs + kPurgeStaggerMs);
  for (const uint32_t node : kNodes)
    CHECK(harness.members(node, "s", VnodeHarness::kTtlSet).empty());
}

TEST_CASE("D3: gossip of an older dot settles the newer dots of the entries that it carries") {
  // Limits gossip to one dot per round, so that the later write of `e` is not requested too.
  vordb::Knobs knobs;
  knobs.max_gossip_dots = 1;
  VnodeHarness harness(3, VnodeHarness::kCacheBytes, knobs);
  harness.quiesce();
  harness.add(2, "s", {"e"});
  harness.run_until_idle(2);
  harness.deliver_all_except_to(1);
  harness.remove(3, "s", {"e"});
  harness.add(3, "s", {"e"});
  harness.run_until_idle(3);
  harness.drop_packets();
  harness.advance_time(1000);
  harness.tick(1);
  harness.run_until_idle(1);
  std::erase_if(harness.packets, [](const VnodeHarness::Packet& p) { return p.to != 3; });
  // Deliver only the announcement and one response to it.
  harness.deliver(0);
  harness.run_until_idle(3);
  std::erase_if(harness.packets,
                [](const VnodeHarness::Packet& p) { return p.to != 1 || is_announcement(p); });
  REQUIRE(harness.packets.size() == 1);
  harness.deliver(0);
  harness.run_until_idle(1);
  harness.drop_packets();
  CHECK(harness.members(1, "s") == Members{"e"});
  wipe(harness, 3);
  check_converges(harness);
  CHECK(harness.members(2, "s") == harness.members(1, "s"));
  CHECK(harness.members(3, "s") == harness.members(1, "s"));
}

TEST_CASE("D8: a wiped vnode accepts no data before it has received the fence") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(3, "s", {"ghost"});
  harness.run_until_idle(3);
  harness.advance_time(1000);
  harness.tick(3);
  std::vector<VnodeHarness::Packet> ghost;
  for (const auto& packet : harness.packets) {
    if (packet.to == 2) ghost.push_back(packet);
  }
  harness.drop_packets();
  wipe(harness, 3);
  harness.quiesce(4);
  wipe(harness, 2);
  harness.drop_packets();
  // The retired generation's announcement arrives first, and must not activate the vnode.
  const auto announcements = std::stable_partition(ghost.begin(), ghost.end(), is_announcement);
  REQUIRE(announcements != ghost.begin());
  REQUIRE(announcements != ghost.end());
  harness.packets = ghost;
  for (size_t i = 0; i < ghost.size(); ++i) harness.deliver(0);
  harness.drop_packets();
  CHECK(harness.members(2, "s").empty());
  CHECK(!harness.vnode(2).is_activated());
  check_converges(harness);
  for (const uint32_t node : kNodes) {
    CHECK(harness.vnode(node).is_activated());
    CHECK(harness.members(node, "s").empty());
  }
}

// Found by randomized histories. A purge on an owner that lacked an older element removed the
// deadline, which a newer mutation had renewed and thereby superseded. The element arrived later
// and never expired. A deadline is therefore purged only once it is stable, and never by a
// deletion.
TEST_CASE("D12: a purge that has not seen an element leaves the deadline in place") {
  for (const bool deletes : {false, true}) {
    CAPTURE(deletes);
    VnodeHarness harness(3);
    // With W = 3, an owner purges without waiting for the others.
    const vordb::BucketId set = harness.create_bucket(vordb::BucketType::kOrswot,
                                                      VnodeHarness::kTtlMs / 1000, /*quorum=*/3);
    for (const uint32_t node : kNodes) harness.apply_configuration(node);
    harness.quiesce();
    harness.add(2, "s", {"unseen"}, set);
    harness.run_until_idle(2);
    harness.drop_packets_to(3);
    harness.deliver_all();
    harness.add(1, "s", {"seen"}, set);
    harness.run_until_idle(1);
    harness.deliver_all();
    CHECK(harness.members(3, "s", set) == Members{"seen"});
    if (deletes) {
      harness.erase(3, "s", set);
    } else {
      harness.advance_time(VnodeHarness::kTtlMs + kPurgeStaggerMs);
      harness.sweep(3);
    }
    harness.run_until_idle(3);
    harness.deliver_all();
    harness.quiesce();
    harness.advance_time(VnodeHarness::kTtlMs + kPurgeStaggerMs);
    check_converges(harness);
    for (const uint32_t node : kNodes) {
      CHECK(harness.members(node, "s", set).empty());
      CHECK(harness.entry_count(node) == 0);
    }
  }
}

}  // namespace vnode_counterexamples_test

// Counterexamples to simpler protocols, found by model checking. Without its rule, each history
// loses data, resurrects deleted data, or leaves the owners permanently diverged.
#include <doctest/doctest.h>

#include <algorithm>

#include "core/env/knobs.h"
#include "core/vnode/testing/vnode_lab.h"
#include "proto/peer.pb.h"

namespace vnode_counterexamples_test {

using vordb::kDefaultCounter;
using vordb::kDefaultLww;
using vordb::kDefaultSet;
using vordb::sim::VnodeLab;

namespace {

using Members = std::vector<std::string>;
constexpr uint32_t kNodes[] = {1, 2, 3};

bool announces(const VnodeLab::Packet& packet) { return parsed(packet).has_announcement(); }

// A wiped node accepts no data until it has received the fence.
void wipe(VnodeLab& lab, uint32_t node) {
  lab.wipe(node);
  lab.settle(node);
}

void converged(VnodeLab& lab) {
  lab.quiesce(10);
  // Two sweeps: the first purges expired data, the second the deadline once all owners have the
  // purge.
  for (int i = 0; i < 2; ++i) {
    lab.sweep_all();
    lab.quiesce(4);
  }
  CHECK(lab.difference() == "");
}

}  // namespace

TEST_CASE("D3: a read repair received before a wipe does not cause permanent divergence") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(1, "s", {"e"});
  lab.settle(1);
  lab.lose_all();
  lab.repair(1, 3, "s", kDefaultSet);
  lab.deliver_all();
  CHECK(lab.members(3, "s") == Members{"e"});
  wipe(lab, 1);
  converged(lab);
  CHECK(lab.members(1, "s") == lab.members(3, "s"));
  CHECK(lab.members(2, "s") == lab.members(3, "s"));
}

TEST_CASE("D9: contexts that reference a lost dot are stripped once its replica is sealed") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(2, "s", {"gone"});
  lab.settle(2);
  lab.lose_all();
  lab.add(2, "s", {"kept"});
  lab.settle(2);
  lab.lose_to(3);
  lab.deliver_all();
  CHECK(lab.members(1, "s") == Members{"kept"});
  wipe(lab, 2);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.vnode(node).unstripped_entries() == 0);
  CHECK(lab.members(3, "s") == Members{"kept"});
}

TEST_CASE("D12: a purge of an expired key at one owner leaves no element without a deadline") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(1, "s", {"x"}, VnodeLab::kTtlSet);
  lab.settle(1);
  lab.deliver_all();
  lab.add(2, "s", {"y"}, VnodeLab::kTtlSet);
  lab.settle(2);
  lab.lose_to(3);
  lab.deliver_all();
  lab.advance(VnodeLab::kTtlMs + 1000);
  lab.sweep(2);
  lab.settle(2);
  lab.advance(200'000);
  lab.sweep_all();
  converged(lab);
  for (const uint32_t node : kNodes) {
    CHECK(lab.members(node, "s", VnodeLab::kTtlSet).empty());
    CHECK(lab.entries(node) == 0);
  }
}

// Node 1 announces its clock but receives nothing, so the reset is stable for the others but not
// for node 1.
TEST_CASE("D13: a reset counter is not dropped before every owner has the reset") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.count(1, "c", -1);
  lab.settle(1);
  lab.deliver_all();
  lab.erase(3, "c", kDefaultCounter);
  lab.settle(3);
  lab.deliver_all_but_to(1);
  for (int i = 0; i < 4; ++i) {
    lab.advance(1000);
    for (const uint32_t node : kNodes) {
      lab.tick(node);
      lab.settle(node);
    }
    lab.deliver_all_but_to(1);
    for (const uint32_t node : {2, 3}) {
      lab.sweep(node);
      lab.settle(node);
    }
  }
  for (const uint32_t node : {2, 3}) CHECK(lab.entries(node) == 1);
  lab.lose_all();
  lab.count(1, "c", 2);
  lab.settle(1);
  lab.deliver_all();
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.total(node, "c") == 2);
}

// The tombstone's timestamp is between that of the pending mutation and the timestamp that its
// owner would announce without the rule.
TEST_CASE("D2: an announced timestamp stays below every mutation that is not durable yet") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.put(3, "other", "durable");  // keeps the durable HLC upper bound from being the limit
  lab.settle(3);
  lab.deliver_all();
  lab.put(3, "k", "pending");
  lab.flush(3);
  lab.advance(10);
  lab.erase(2, "k", kDefaultLww);
  lab.settle(2);
  lab.lose_to(3);
  lab.deliver_all();
  lab.advance(50);
  lab.tick(3);
  for (int i = 0; i < 3; ++i) {
    for (const uint32_t node : {1, 2}) {
      lab.tick(node);
      lab.settle(node);
    }
    lab.deliver_all_but_to(3);
    lab.sweep(2);
    lab.settle(2);
  }
  CHECK(lab.entries(2) == 2);
  lab.settle(3);
  lab.deliver_all();
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.value(node, "k") == std::nullopt);
}

// All owners announce a timestamp after the tombstone, and no dot of a current generation is in
// flight.
TEST_CASE("D10: dots of an earlier generation hold back the stable time") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.put(2, "k", "old life");
  lab.settle(2);
  lab.lose_all();
  lab.restart(2);
  lab.settle(2);
  lab.lose_all();
  lab.advance(10);
  lab.erase(1, "k", kDefaultLww);
  lab.settle(1);
  for (int i = 0; i < 3; ++i) {
    lab.advance(1000);
    for (const uint32_t node : {2, 3, 1}) {
      lab.tick(node);
      lab.settle(node);
      lab.deliver_all_but_to(2);
    }
  }
  lab.sweep(1);
  lab.settle(1);
  CHECK(lab.entries(1) == 1);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.value(node, "k") == std::nullopt);
}

TEST_CASE(
    "D10: the stable time advances when a merge becomes durable, without a new announcement") {
  VnodeLab lab(2);
  lab.quiesce();
  const auto before = lab.vnode(2).stable_time();
  lab.advance(1000);
  lab.put(1, "k", "v");
  lab.settle(1);
  lab.tick(1);  // announces the put
  lab.settle(1);
  while (!lab.packets.empty()) {
    lab.deliver(0);
    lab.lose_to(1);
  }
  CHECK(lab.vnode(2).stable_time() == before);
  lab.flush(2);
  lab.make_one_durable(2);
  CHECK(lab.vnode(2).stable_time() > before);
}

TEST_CASE(
    "D8: a delta from a wiped owner's earlier generation is rejected however late it arrives") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.put(3, "k", "late");
  lab.settle(3);
  const auto late = lab.packets;
  lab.lose_all();
  lab.advance(10);
  lab.erase(1, "k", kDefaultLww);
  lab.settle(1);
  lab.deliver_all();
  wipe(lab, 3);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.entries(node) == 0);
  lab.packets = late;
  lab.deliver_all();
  for (const uint32_t node : kNodes) CHECK(lab.value(node, "k") == std::nullopt);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.entries(node) == 0);
}

TEST_CASE("D13: a baseline of one counter epoch does not reduce the next") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.count(2, "c", 2);
  lab.settle(2);
  lab.deliver_all();
  lab.erase(1, "c", kDefaultCounter);
  lab.settle(1);
  lab.deliver_all();
  lab.quiesce(10);
  lab.sweep(2);
  lab.settle(2);
  CHECK(lab.entries(2) == 0);
  CHECK(lab.entries(1) == 1);
  lab.count(2, "c", -1);
  lab.settle(2);
  lab.deliver_all();
  for (const uint32_t node : kNodes) CHECK(lab.total(node, "c") == -1);
  converged(lab);
}

TEST_CASE("D3: an element is never sent without its deadline") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(1, "s", {"e"}, VnodeLab::kTtlSet);
  lab.settle(1);
  lab.lose_all();
  lab.repair(1, 2, "s", VnodeLab::kTtlSet);
  lab.deliver_all();
  wipe(lab, 1);
  lab.quiesce(10);
  lab.advance(VnodeLab::kTtlMs + 200'000);
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s", VnodeLab::kTtlSet).empty());
}

TEST_CASE("D3: gossip of an older dot settles the newer dots of the entries that it carries") {
  // Limits gossip to one dot per round, so that the later write of `e` is not requested too.
  vordb::Knobs knobs;
  knobs.gossip_wanted_max = 1;
  VnodeLab lab(3, VnodeLab::kCacheBytes, knobs);
  lab.quiesce();
  lab.add(2, "s", {"e"});
  lab.settle(2);
  lab.deliver_all_but_to(1);
  lab.remove(3, "s", {"e"});
  lab.add(3, "s", {"e"});
  lab.settle(3);
  lab.lose_all();
  lab.advance(1000);
  lab.tick(1);
  lab.settle(1);
  std::erase_if(lab.packets, [](const VnodeLab::Packet& p) { return p.to != 3; });
  // Deliver only the announcement and one response to it.
  lab.deliver(0);
  lab.settle(3);
  std::erase_if(lab.packets, [](const VnodeLab::Packet& p) { return p.to != 1 || announces(p); });
  REQUIRE(lab.packets.size() == 1);
  lab.deliver(0);
  lab.settle(1);
  lab.lose_all();
  CHECK(lab.members(1, "s") == Members{"e"});
  wipe(lab, 3);
  converged(lab);
  CHECK(lab.members(2, "s") == lab.members(1, "s"));
  CHECK(lab.members(3, "s") == lab.members(1, "s"));
}

TEST_CASE("D8: a wiped vnode accepts no data before it has received the fence") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(3, "s", {"ghost"});
  lab.settle(3);
  lab.advance(1000);
  lab.tick(3);
  std::vector<VnodeLab::Packet> ghost;
  for (const auto& packet : lab.packets) {
    if (packet.to == 2) ghost.push_back(packet);
  }
  lab.lose_all();
  wipe(lab, 3);
  lab.quiesce(4);
  wipe(lab, 2);
  lab.lose_all();
  // The retired generation's announcement arrives first, and must not activate the vnode.
  const auto announcements = std::stable_partition(ghost.begin(), ghost.end(), announces);
  REQUIRE(announcements != ghost.begin());
  REQUIRE(announcements != ghost.end());
  lab.packets = ghost;
  for (size_t i = 0; i < ghost.size(); ++i) lab.deliver(0);
  lab.lose_all();
  CHECK(lab.members(2, "s").empty());
  CHECK(!lab.vnode(2).fenced());
  converged(lab);
  for (const uint32_t node : kNodes) {
    CHECK(lab.vnode(node).fenced());
    CHECK(lab.members(node, "s").empty());
  }
}

// Found by randomized histories. A purge on an owner that lacked an older element removed the
// deadline, which a newer mutation had renewed and thereby superseded. The element arrived later
// and never expired. A deadline is therefore purged only once it is stable, and never by a
// deletion.
TEST_CASE("D12: a purge that has not seen an element leaves the deadline in place") {
  for (const bool deletes : {false, true}) {
    CAPTURE(deletes);
    VnodeLab lab(3);
    lab.quiesce();
    lab.add(2, "s", {"unseen"}, VnodeLab::kTtlSet);
    lab.settle(2);
    lab.lose_to(3);
    lab.deliver_all();
    lab.add(1, "s", {"seen"}, VnodeLab::kTtlSet);
    lab.settle(1);
    lab.deliver_all();
    CHECK(lab.members(3, "s", VnodeLab::kTtlSet) == Members{"seen"});
    if (deletes) {
      lab.erase(3, "s", VnodeLab::kTtlSet);
    } else {
      lab.advance(VnodeLab::kTtlMs + 200'000);
      lab.sweep(3);
    }
    lab.settle(3);
    lab.deliver_all();
    lab.quiesce();
    lab.advance(VnodeLab::kTtlMs + 200'000);
    converged(lab);
    for (const uint32_t node : kNodes) {
      CHECK(lab.members(node, "s", VnodeLab::kTtlSet).empty());
      CHECK(lab.entries(node) == 0);
    }
  }
}

}  // namespace vnode_counterexamples_test

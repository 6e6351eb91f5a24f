// Tests for expiry (D12) and snapshots (D16). Each history fails without its rule; the mutants
// remove the rules one at a time.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "core/vnode/testing/vnode_packets_test.h"
#include "proto/peer.pb.h"

namespace vnode_garbage_test {

using namespace vordb;
using namespace vordb::sim;

namespace {

constexpr BucketId kSet = VnodeLab::kTtlSet;
constexpr uint64_t kPastMs = VnodeLab::kTtlMs + 1000;
constexpr uint64_t kEveryTurnMs = 200'000;  // long enough for any owner to purge

void sweep(VnodeLab& lab, uint32_t node) {
  lab.sweep(node);
  lab.settle(node);
}

void ends_empty(VnodeLab& lab) {
  lab.advance(VnodeLab::kTtlMs + kEveryTurnMs);
  for (int i = 0; i < 4; ++i) {
    lab.quiesce(4);
    lab.sweep_all();
  }
  lab.quiesce(4);
  CHECK(lab.difference() == "");
  for (const uint32_t node : kNodes) {
    CHECK(lab.members(node, "s", kSet).empty());
    CHECK(lab.entries(node) == 0);
  }
}

}  // namespace

// An owner that lacks one element has purged the others. Every owner has that purge, so only the
// missing element's dot holds back the stable time.
TEST_CASE("D12: a deadline is kept for an older element even if every owner has every removal") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(2, "s", {"unseen"}, kSet);
  lab.settle(2);
  lab.deliver_wanted([](const auto& p, const auto&) { return p.to == 1; });
  lab.add(1, "s", {"seen"}, kSet);
  lab.settle(1);
  const Wanted told = [](const VnodeLab::Packet& p, const pb::PeerMessage& m) {
    return p.to != 3 || m.has_announcement() || m.has_delta();
  };
  lab.deliver_wanted(told);
  REQUIRE(lab.live_elements(3, "s", kSet) == Members{"seen"});
  lab.advance(kPastMs + kEveryTurnMs);
  for (int i = 0; i < 3; ++i) {
    sweep(lab, 3);
    lab.deliver_wanted(told);
    lab.rounds(3, told);
  }
  CHECK(lab.live_elements(1, "s", kSet) == Members{"unseen"});
  CHECK(lab.members(1, "s", kSet).empty());
  ends_empty(lab);
}

// The purge of the expired data reaches no other owner, and later all owners announce a timestamp
// after the deadline. Then the purging owner loses its disk.
TEST_CASE("D12: a deadline is kept while another owner lacks a removal") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(1, "s", {"x"}, kSet);
  lab.settle(1);
  lab.deliver_all();
  lab.quiesce(8);
  REQUIRE(lab.logged_dots(1) == 0);
  lab.advance(kPastMs);
  sweep(lab, 1);
  lab.lose_all();
  REQUIRE(lab.live_elements(1, "s", kSet).empty());
  lab.rounds(4, [](const auto&, const auto& m) { return m.has_announcement(); });
  sweep(lab, 1);
  lab.deliver_wanted([](const auto&, const auto& m) { return m.has_delta(); });
  lab.wipe(1);
  lab.settle(1);
  lab.quiesce(8);
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s", kSet).empty());
  ends_empty(lab);
}

// Node 1 is isolated while node 2 renews the deadline and node 3 receives the renewal. If W+R <= N,
// node 1 purges the data that it has observed, based on its stale deadline.
TEST_CASE("D12: if W+R > N, a purge waits for the owners that may have a renewal") {
  for (const uint8_t quorum : {1, 2}) {
    CAPTURE(int(quorum));
    VnodeLab lab(3);
    const vordb::BucketId set =
        lab.create_bucket(vordb::BucketType::kOrswot, VnodeLab::kTtlMs / 1000, quorum);
    for (const uint32_t node : kNodes) lab.learn_configuration(node);
    lab.quiesce();
    lab.add(1, "s", {"x"}, set);
    lab.settle(1);
    lab.quiesce(8);
    lab.advance(VnodeLab::kTtlMs / 2);
    lab.add(2, "s", {"y"}, set);
    lab.settle(2);
    lab.deliver_wanted([](const auto& p, const auto&) { return p.to == 3; });
    lab.advance(VnodeLab::kTtlMs / 2 + 1000);
    sweep(lab, 1);
    lab.lose_all();
    CHECK(lab.live_elements(1, "s", set) == (quorum == 1 ? Members{} : Members{"x"}));
    lab.quiesce(8);
    sweep(lab, 1);
    lab.quiesce(8);
    for (const uint32_t node : kNodes)
      CHECK(lab.members(node, "s", set) == (quorum == 1 ? Members{"y"} : Members{"x", "y"}));

    lab.advance(VnodeLab::kTtlMs + kEveryTurnMs);
    for (int i = 0; i < 4; ++i) {
      lab.quiesce(4);
      lab.sweep_all();
    }
    CHECK(lab.difference() == "");
    for (const uint32_t node : kNodes) CHECK(lab.entries(node) == 0);
  }
}

TEST_CASE("D12: a removal from an expired set is preserved if a renewal was in flight") {
  VnodeLab lab(2);
  lab.quiesce();
  lab.add(1, "s", {"removed", "kept"}, VnodeLab::kTtlSet);
  lab.settle(1);
  lab.deliver_all();
  lab.advance(VnodeLab::kTtlMs - 1000);
  lab.add(1, "s", {"renewal"}, VnodeLab::kTtlSet);
  lab.advance(2000);
  lab.remove(2, "s", {"removed"}, VnodeLab::kTtlSet);
  lab.settle(2);
  CHECK(lab.expired(2, "s", VnodeLab::kTtlSet));
  lab.settle(1);
  lab.quiesce();
  CHECK(lab.members(2, "s", VnodeLab::kTtlSet) == std::vector<std::string>{"kept", "renewal"});
  CHECK(lab.difference() == "");
}

// Node 2 has purged the set without the other owners' knowledge. Then node 2, or node 3 after
// receiving the purge, renews the deadline, and only the renewal reaches node 1.
TEST_CASE("D12: a renewal of the deadline carries the preceding purge") {
  for (const uint32_t renews : {2, 3}) {
    CAPTURE(renews);
    VnodeLab lab(3);
    lab.quiesce();
    lab.add(1, "s", {"x"}, kSet);
    lab.settle(1);
    lab.quiesce(8);
    REQUIRE(lab.logged_dots(3) == 0);
    lab.advance(VnodeLab::kTtlMs + kEveryTurnMs);
    sweep(lab, 2);
    lab.deliver_wanted([&](const auto& p, const auto&) { return p.to == 3 && renews == 3; });
    lab.add(renews, "s", {"y"}, kSet);
    lab.settle(renews);
    lab.deliver_wanted([](const auto& p, const auto& m) { return p.to == 1 && m.has_delta(); });
    CHECK(lab.members(1, "s", kSet) == Members{"y"});
    CHECK(lab.live_elements(1, "s", kSet) == Members{"y"});
    ends_empty(lab);
  }
}

namespace {

// Sets up owners that hold `old` with its dot trimmed from all logs. Then wipes the nodes in
// `wiped` and lets them receive the fence, but no data.
void forget_and_wipe(VnodeLab& lab, std::vector<uint32_t> wiped) {
  lab.quiesce();
  lab.add(1, "s", {"old"});
  lab.settle(1);
  lab.quiesce(8);
  REQUIRE(lab.logged_dots(1) == 0);
  for (const uint32_t node : wiped) {
    lab.wipe(node);
    lab.settle(node);
  }
  const Wanted fences = [&](const VnodeLab::Packet&, const pb::PeerMessage& m) {
    return m.has_announcement();
  };
  lab.rounds(3, fences);
  for (const uint32_t node : wiped) REQUIRE(lab.vnode(node).fenced());
}

bool pulls(const VnodeLab::Packet&, const pb::PeerMessage& m) { return m.has_snapshot_pull(); }
bool parts(const VnodeLab::Packet&, const pb::PeerMessage& m) { return m.has_snapshot_part(); }

void deliver(VnodeLab& lab, const VnodeLab::Packet& packet) {
  lab.packets.insert(lab.packets.begin(), packet);
  lab.deliver(0);
  lab.settle(packet.to);
}

}  // namespace

// An entry arrives as a delta after the snapshot was requested, and the only trace of its removal
// is in the snapshot's clock.
TEST_CASE("D16: a local entry that the snapshot covers but lacks is removed") {
  VnodeLab lab(3);
  forget_and_wipe(lab, {3});
  const VnodeLab::Packet pull = first_pull(lab, 3, 1);
  lab.add(1, "s", {"removed"});
  lab.settle(1);
  lab.deliver_wanted([](const auto&, const auto& m) { return m.has_delta(); });
  REQUIRE(lab.members(3, "s") == Members{"removed"});
  lab.remove(1, "s", {"removed"});
  lab.settle(1);
  lab.lose_all();
  lab.packets = {pull};
  lab.deliver_wanted([](const auto& p, const auto& m) { return parts(p, m) || pulls(p, m); });
  CHECK(lab.snapshots_received(3) == 1);
  CHECK(lab.members(3, "s") == Members{"old"});
  lab.quiesce(10);
  CHECK(lab.difference() == "");
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"old"});
}

TEST_CASE("D16: parts sent to an earlier incarnation do not complete a snapshot") {
  VnodeLab lab(3);
  forget_and_wipe(lab, {3});
  std::vector<VnodeLab::Packet> late;
  for (lab.packets = {first_pull(lab, 3, 1)}; !lab.packets.empty();) {
    const VnodeLab::Packet packet = lab.packets[0];
    if (parts(packet, parsed(packet))) late.push_back(packet);
    lab.deliver(0);
    lab.settle(packet.to);
  }
  REQUIRE(late.size() >= 2);
  lab.quiesce();
  lab.add(2, "s", {"since"});
  lab.settle(2);
  lab.quiesce(8);
  lab.wipe(3);
  lab.settle(3);
  lab.rounds(3, [](const auto&, const auto& m) { return m.has_announcement(); });
  first_pull(lab, 3, 1);
  for (const VnodeLab::Packet& part : late) deliver(lab, part);
  CHECK(lab.snapshots_received(3) == 0);
  lab.quiesce(12);
  CHECK(lab.difference() == "");
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"old", "since"});
}

TEST_CASE("D16: a snapshot is abandoned if it contains a bucket unknown to the receiver") {
  VnodeLab lab(3);
  forget_and_wipe(lab, {3});
  const VnodeLab::Packet pull = first_pull(lab, 3, 1);
  const BucketId bucket = lab.create_bucket(BucketType::kOrswot, 0);
  lab.learn_configuration(1);
  lab.add(1, "b", {"e"}, bucket);
  lab.settle(1);
  lab.lose_all();
  lab.packets = {pull};
  lab.deliver_wanted([](const auto& p, const auto& m) { return parts(p, m) || pulls(p, m); });
  CHECK(lab.snapshots_received(3) == 0);
  for (const uint32_t node : kNodes) lab.learn_configuration(node);
  lab.quiesce(12);
  CHECK(lab.difference() == "");
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "b", bucket) == Members{"e"});
}

TEST_CASE("D16: the dots in a part are settled even if the sender then loses its disk") {
  VnodeLab lab(3);
  forget_and_wipe(lab, {3});
  const VnodeLab::Packet pull = first_pull(lab, 3, 1);
  lab.add(1, "s", {"new", "removed"});
  lab.remove(1, "s", {"removed"});
  lab.settle(1);
  lab.packets = {pull};
  lab.deliver(0);
  lab.settle(1);
  const std::vector<VnodeLab::Packet> first_part = take(lab, parts);
  REQUIRE(first_part.size() == 1);
  deliver(lab, first_part[0]);
  REQUIRE(lab.snapshots_received(3) == 0);
  REQUIRE(lab.members(3, "s") == Members{"new", "old"});
  CHECK(lab.logged_dots(3) == 2);
  lab.lose_all();
  lab.wipe(1);
  lab.settle(1);
  lab.quiesce(12);
  CHECK(lab.difference() == "");
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"new", "old"});
}

// The log contains a removal that left no entry, and a dot of a dropped bucket.
TEST_CASE(
    "D16: dots that only a snapshot's clock adds are logged, but not before the snapshot ends") {
  VnodeLab lab(3);
  const BucketId dropped = lab.create_bucket(BucketType::kOrswot, 0);
  for (const uint32_t node : kNodes) lab.learn_configuration(node);
  forget_and_wipe(lab, {3});
  const VnodeLab::Packet pull = first_pull(lab, 3, 1);
  lab.add(1, "s", {"removed"});
  lab.remove(1, "s", {"removed"});
  lab.add(1, "d", {"e"}, dropped);
  lab.settle(1);
  lab.drop_bucket(dropped);
  for (const uint32_t node : kNodes) lab.learn_configuration(node);
  lab.settle(1);
  REQUIRE(lab.logged_dots(1) == 3);
  lab.packets = {pull};
  size_t logged = 0;
  while (!lab.packets.empty()) {
    const VnodeLab::Packet packet = lab.packets[0];
    const pb::SnapshotPart part = parsed(packet).snapshot_part();
    logged += size_t(part.log_size()) + size_t(part.voids_size());
    lab.packets.erase(lab.packets.begin());
    if (!pulls(packet, parsed(packet)) && !parts(packet, parsed(packet))) continue;
    deliver(lab, packet);
    if (lab.snapshots_received(3) == 0) CHECK(lab.logged_dots(3) == 0);
  }
  REQUIRE(lab.snapshots_received(3) == 1);
  CHECK(logged == 3);
  CHECK(lab.logged_dots(3) == 3);
  lab.wipe(1);
  lab.settle(1);
  lab.quiesce(12);
  CHECK(lab.difference() == "");
  CHECK(lab.snapshots_received(2) == 0);
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"old"});
}

// Each dot touched entries in every part. All of these entries are sent with the first part.
TEST_CASE("D16: a key that spans several parts is sent once, with all its logged dots") {
  for (const BucketId bucket : {kDefaultSet, kSet}) {
    CAPTURE(bucket);
    VnodeLab lab(3);
    forget_and_wipe(lab, {3});
    const VnodeLab::Packet pull = first_pull(lab, 3, 1);
    constexpr int kElements = 2500;
    constexpr int kDots = 5;
    for (int first = 0; first < kDots; ++first) {
      std::vector<std::string> elements;
      for (int i = first; i < kElements; i += kDots) elements.push_back("e" + std::to_string(i));
      lab.add(1, "large", elements, bucket);
      lab.settle(1);
    }
    lab.packets = {pull};
    int sent = 0;
    lab.deliver_wanted([&](const auto& p, const auto& m) {
      const bool part = parts(p, m);
      for (const pb::KeyUpdate& key : m.snapshot_part().updates().keys()) {
        if (part && key.key() == "large") sent += key.entries_size();
      }
      if (part && m.snapshot_part().log_size() > 0) CHECK(lab.logged_dots(3) == kDots);
      return part || pulls(p, m);
    });
    CHECK(lab.snapshots_received(3) == 1);
    CHECK(lab.logged_dots(3) == kDots);
    CHECK(sent == kElements + (bucket == kSet ? 1 : 0));
    lab.wipe(1);
    lab.settle(1);
    lab.quiesce(12);
    CHECK(lab.difference() == "");
    for (const uint32_t node : kNodes) {
      CHECK(lab.live_elements(node, "large", bucket).size() == kElements);
    }
  }
}

TEST_CASE("D16: an incomplete owner sends neither snapshots nor gossip") {
  VnodeLab lab(3);
  forget_and_wipe(lab, {2, 3});
  VnodeLab::Packet pull = first_pull(lab, 3, 1);
  lab.lose_all();
  lab.add(1, "s", {"new"});
  lab.settle(1);
  lab.deliver_wanted([](const auto& p, const auto&) { return p.to == 2; });
  REQUIRE(lab.members(2, "s") == Members{"new"});
  lab.tick(3);
  lab.settle(3);
  pull.to = 2;
  lab.packets.push_back(pull);
  lab.deliver_wanted([](const auto& p, const auto& m) {
    CHECK(!(p.from == 2 && (m.has_snapshot_part() || m.has_gossip())));
    return p.to == 2;
  });
  lab.quiesce(12);
  CHECK(lab.difference() == "");
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"new", "old"});
}

// The empty clock of the wiped node 3 covers the old announcement of node 1.
TEST_CASE(
    "D16: an announcement from before an owner's current generation does not make it complete") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.tick(1);
  const auto early = take(lab, [](const auto& p, const auto&) { return p.to == 3; });
  REQUIRE(early.size() == 1);
  lab.add(1, "s", {"old"});
  lab.settle(1);
  lab.quiesce(8);
  lab.wipe(3);
  lab.settle(3);
  lab.rounds(3, [](const auto& p, const auto& m) {
    return m.has_announcement() && (p.from != 1 || p.to != 3);
  });
  REQUIRE(lab.vnode(3).fenced());
  deliver(lab, early[0]);
  lab.lose_all();
  lab.tick(3);
  lab.settle(3);
  size_t told = 0;
  for (const VnodeLab::Packet& packet : lab.packets) {
    const pb::PeerMessage message = parsed(packet);
    if (!message.has_announcement()) continue;
    ++told;
    CHECK(!message.announcement().complete());
  }
  CHECK(told > 0);
  lab.quiesce(10);
  CHECK(lab.difference() == "");
}

}  // namespace vnode_garbage_test

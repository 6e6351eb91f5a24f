// Tests for snapshots, which a vnode receives when its missing dots are no longer in any log (D16).
#include <doctest/doctest.h>

#include <algorithm>

#include "core/env/knobs.h"
#include "core/vnode/testing/vnode_packets_test.h"
#include "proto/peer.pb.h"

namespace vnode_snapshot_test {

using vordb::kDefaultCounter;
using vordb::kDefaultLww;
using vordb::kDefaultSet;
using vordb::sim::Members;
using vordb::sim::VnodeLab;

namespace {

// Writes data of each type to all owners and waits until its dots are trimmed from all logs.
void forget_everything(VnodeLab& lab) {
  lab.quiesce();
  for (int i = 0; i < 20; ++i) lab.put(1, "k" + std::to_string(i), "v");
  lab.add(2, "s", {"a", "b", "c"});
  lab.count(3, "c", 7);
  for (uint32_t node = 1; node <= 3; ++node) lab.settle(node);
  lab.quiesce(8);
  for (uint32_t node = 1; node <= 3; ++node) REQUIRE(lab.logged_dots(node) == 0);
}

}  // namespace

TEST_CASE("snapshot: a wiped owner receives data that is in no log") {
  VnodeLab lab(3);
  forget_everything(lab);
  lab.wipe(3);
  lab.settle(3);
  lab.quiesce(10);
  CHECK(lab.snapshots_received(3) == 1);
  CHECK(lab.difference() == "");
  CHECK(lab.value(3, "k7") == "v");
  CHECK(lab.members(3, "s") == Members{"a", "b", "c"});
  CHECK(lab.total(3, "c") == 7);
}

TEST_CASE("snapshot: a wiped owner lists no keys before it has them") {
  VnodeLab lab(3);
  forget_everything(lab);
  lab.wipe(3);
  lab.settle(3);
  CHECK(!lab.keys(3));
  CHECK(lab.keys(1).value().size() == 20);
  lab.quiesce(10);
  CHECK(lab.keys(3).value().size() == 20);
}

namespace {

bool is_part(const VnodeLab::Packet& packet) { return parsed(packet).has_snapshot_part(); }

// Writes a set that needs many snapshot parts, and wipes node 3.
void fill_and_wipe(VnodeLab& lab) {
  lab.quiesce();
  std::vector<std::string> elements;
  for (int i = 0; i < 2500; ++i) elements.push_back("e" + std::to_string(i));
  for (size_t i = 0; i < elements.size(); i += 500) {
    lab.add(1, "s", {elements.begin() + long(i), elements.begin() + long(i) + 500});
    lab.settle(1);
  }
  lab.quiesce(8);
  REQUIRE(lab.logged_dots(1) == 0);
  lab.wipe(3);
  lab.settle(3);
}

// Delivers packets until `parts` snapshot parts have reached node 3. Returns false on a timeout.
bool deliver_parts(VnodeLab& lab, int parts) {
  for (int i = 0; i < 200 && parts > 0; ++i) {
    if (lab.packets.empty()) {
      lab.advance(1000);
      for (uint32_t node = 1; node <= 3; ++node) {
        lab.pulse(node);
        lab.tick(node);
        lab.settle(node);
      }
      continue;
    }
    const bool part = lab.packets.front().to == 3 && is_part(lab.packets.front());
    lab.deliver(0);
    for (uint32_t node = 1; node <= 3; ++node) lab.settle(node);
    parts -= part;
  }
  return parts == 0;
}

void ends_equal(VnodeLab& lab, size_t members) {
  lab.quiesce(30);
  CHECK(lab.difference() == "");
  CHECK(lab.members(3, "s").size() == members);
}

}  // namespace

// Otherwise each announcement of a new owner would make the others look up all its missing dots.
TEST_CASE("snapshot: an owner that is receiving one is not notified again that it needs one") {
  VnodeLab lab(3);
  forget_everything(lab);
  lab.wipe(3);
  lab.settle(3);
  const auto told_in_ten_announcements = [&] {
    int told = 0;
    for (int round = 0; round < 10; ++round) {
      lab.add(3, "own", {std::to_string(round)});
      lab.settle(3);
      lab.tick(3);
      while (!lab.packets.empty()) {
        vordb::pb::PeerMessage message = parsed(lab.packets[0]);
        told += message.gossip().unlogged();
        if (message.has_snapshot_pull()) {
          lab.packets.erase(lab.packets.begin());
          continue;
        }
        lab.deliver(0);
        for (uint32_t node = 1; node <= 3; ++node) lab.settle(node);
      }
    }
    return told;
  };
  CHECK(told_in_ten_announcements() == 1);
}

// An open session would keep an old owner from dropping its data for 30 s.
TEST_CASE("snapshot: the sender ends the session if the receiver got the data from another owner") {
  VnodeLab lab(3);
  fill_and_wipe(lab);
  const auto sending = [&] { return !lab.vnode(1).state().snapshot_sessions.empty(); };
  lab.rounds(4, [](const VnodeLab::Packet& packet, const auto&) {
    return packet.from != 2 && !is_part(packet);
  });
  REQUIRE(sending());
  lab.restart(3);
  lab.rounds(4, [](const VnodeLab::Packet& packet, const auto&) { return packet.from != 1; });
  CHECK(lab.snapshots_received(3) == 1);
  lab.quiesce(3);
  CHECK_FALSE(sending());
}

TEST_CASE("snapshot: the log of a hot key is settled as it arrives, and not kept in memory") {
  VnodeLab lab(3);
  forget_everything(lab);
  lab.wipe(3);
  lab.settle(3);
  for (int i = 0; i < 1000; ++i) lab.count(1, "hot", 1);
  lab.settle(1);
  lab.deliver_all_but_to(3);
  size_t kept = 0;
  lab.rounds(6, [&](const auto&, const auto&) {
    const auto& reception = lab.vnode(3).state().reception;
    if (reception.under_way()) kept = std::max(kept, reception.rest().log.size());
    return true;
  });
  CHECK(lab.snapshots_received(3) == 1);
  CHECK(kept < 100);
  CHECK(lab.total(3, "hot") == 1000);
}

TEST_CASE("snapshot: changes made during the transfer are neither lost nor undone") {
  VnodeLab lab(3);
  fill_and_wipe(lab);
  REQUIRE(deliver_parts(lab, 1));
  // In key order, e1 is in the part already received and e999 in a later one.
  lab.remove(1, "s", {"e1", "e999"});
  lab.add(2, "s", {"a-new", "z-new"});
  lab.settle(1);
  lab.settle(2);
  // These changes reach the receiver only through the snapshot and gossip.
  std::erase_if(lab.packets, [](const VnodeLab::Packet& p) { return p.to == 3 && !is_part(p); });
  ends_equal(lab, 2500);
  CHECK(lab.snapshots_received(3) >= 1);
}

// Snapshot entries are stored without an explicit causal context. Merges must still use their
// implicit context.
TEST_CASE("snapshot: a late delta between two parts does not resurrect removed data") {
  for (const bool restarts : {false, true}) {
    CAPTURE(restarts);
    VnodeLab lab(3);
    lab.quiesce();
    lab.add(2, "s", {"e1"});
    lab.settle(2);
    std::vector<VnodeLab::Packet> late = lab.packets;
    std::erase_if(late, [](const VnodeLab::Packet& packet) { return packet.to != 3; });
    REQUIRE(!late.empty());
    lab.quiesce();
    lab.remove(1, "s", {"e1"});
    lab.settle(1);
    fill_and_wipe(lab);
    REQUIRE(deliver_parts(lab, 1));
    REQUIRE(lab.entries(3) > 0);
    CHECK(lab.vnode(3).unstripped_entries() == 0);
    lab.packets.insert(lab.packets.begin(), late.begin(), late.end());
    for (size_t i = 0; i < late.size(); ++i) lab.deliver(0);
    lab.settle(3);
    if (restarts) lab.restart(3);
    ends_equal(lab, 2500);
  }
}

// The snapshot's clock covers the entry's dots, so no owner would send them again.
TEST_CASE("snapshot: is not completed if a failed read prevented an entry from being merged") {
  VnodeLab lab(3, 0);
  fill_and_wipe(lab);
  REQUIRE(deliver_parts(lab, 1));
  lab.disk(3).fail_reads = 1;
  REQUIRE(deliver_parts(lab, 1));
  REQUIRE(lab.disk(3).fail_reads == 0);
  ends_equal(lab, 2500);
  CHECK(lab.snapshots_received(3) == 1);
}

// Messages from a retired sender are rejected, including those that are waiting for the disk. The
// clock must not be joined as if they had been merged.
TEST_CASE("snapshot: is not completed if its sender is retired before all parts are merged") {
  VnodeLab lab(3);
  forget_everything(lab);
  for (int i = 0; i < 20; ++i) lab.put(1, "k" + std::to_string(i), "w");
  lab.settle(1);
  lab.quiesce(8);
  REQUIRE(lab.logged_dots(1) == 0);
  lab.wipe(3);
  lab.settle(3);

  // From the first part on, all reads on node 3 stay pending.
  uint32_t sender = 0;
  bool all = false;
  const auto go_on = [&] {
    if (lab.packets.empty()) {
      lab.advance(1000);
      for (uint32_t node = 1; node <= 3; ++node) {
        lab.pulse(node);
        lab.tick(node);
      }
    } else {
      vordb::pb::PeerMessage message = parsed(lab.packets[0]);
      if (message.has_snapshot_part() && lab.packets[0].to == 3) {
        lab.disk(3).reads_wait = true;
        sender = lab.packets[0].from;
        all = message.snapshot_part().last();
      }
      lab.deliver(0);
    }
    lab.settle(1);
    lab.settle(2);
    if (!lab.disk(3).reads_wait) return lab.settle(3);
    lab.flush(3);
    while (lab.disk(3).pending() > 0) lab.make_one_durable(3);
  };
  for (int i = 0; i < 500 && !all; ++i) go_on();
  REQUIRE(all);
  const vordb::crdt::ReplicaId retired = lab.vnode(sender).self();
  lab.restart(sender);
  for (int i = 0; i < 500 && !lab.knows_retired(3, retired); ++i) go_on();
  REQUIRE(lab.knows_retired(3, retired));
  REQUIRE(lab.snapshots_received(3) == 0);

  lab.disk(3).reads_wait = false;
  lab.answer_reads(3);
  lab.settle(3);
  lab.quiesce(30);
  CHECK(lab.difference() == "");
  CHECK(lab.value(3, "k7") == "w");
  CHECK(lab.snapshots_received(3) == 1);
}

// The sender treats all dots of a lost disk as seen, including those that no owner has, and keeps
// no trace of removed entries. The receiver must treat these dots as seen too, or an older message
// resurrects the removed data.
TEST_CASE("snapshot: removed data stays removed even if an earlier dot is lost") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(2, "s", {"lost"});
  lab.settle(2);
  lab.lose_all();
  lab.add(2, "s", {"e"});
  lab.settle(2);
  lab.deliver_all();
  lab.wipe(2);
  lab.settle(2);
  lab.quiesce(10);
  REQUIRE(lab.members(2, "s") == Members{"e"});

  lab.remove(1, "s", {"e"});
  lab.settle(1);
  lab.lose_all();
  lab.wipe(3);
  lab.settle(3);
  // Only the snapshot carries the removal.
  lab.rounds(10, [](const auto& packet, const auto& message) {
    return packet.from != 2 && packet.to != 2 && message.gossip().keys().empty();
  });
  REQUIRE(lab.snapshots_received(3) == 1);
  REQUIRE(lab.members(3, "s").empty());
  lab.repair(2, 3, "s", kDefaultSet);
  lab.deliver_all_but_to(2);
  CHECK(lab.members(3, "s").empty());
  ends_equal(lab, 0);
}

TEST_CASE("snapshot: the receiver can modify data that it has already received") {
  VnodeLab lab(3);
  fill_and_wipe(lab);
  REQUIRE(deliver_parts(lab, 1));
  lab.remove(3, "s", {"e1"});
  lab.add(3, "s", {"own"});
  lab.settle(3);
  ends_equal(lab, 2500);
}

TEST_CASE("snapshot: completes after a sender restart, a receiver restart or a lost part") {
  for (int what = 0; what < 3; ++what) {
    CAPTURE(what);
    VnodeLab lab(3);
    fill_and_wipe(lab);
    REQUIRE(deliver_parts(lab, 1));
    if (what == 0) {
      lab.restart(1);
      lab.restart(2);
    } else if (what == 1) {
      lab.restart(3);
    } else {
      lab.lose_all();
      lab.advance(3000);
    }
    for (uint32_t node = 1; node <= 3; ++node) lab.settle(node);
    ends_equal(lab, 2500);
    CHECK(lab.snapshots_received(3) == 1);
  }
}

TEST_CASE("snapshot: part requests respect handoff_bytes_per_s") {
  for (const uint64_t bytes_per_s : {0, 2000}) {
    CAPTURE(bytes_per_s);
    VnodeLab lab(3);
    fill_and_wipe(lab);
    lab.options().handoff_bytes_per_s = bytes_per_s;
    REQUIRE(deliver_parts(lab, 1));  // larger than 2000 bytes
    const auto asked = [&] {
      return std::any_of(lab.packets.begin(), lab.packets.end(),
                         [](const VnodeLab::Packet& p) { return parsed(p).has_snapshot_pull(); });
    };
    uint64_t waited_ms = 0;
    for (; !asked() && waited_ms < 60'000; waited_ms += 100) {
      lab.advance(100);
      lab.pulse(3);
      lab.settle(3);
    }
    if (bytes_per_s == 0) {
      CHECK(waited_ms == 0);
    } else {
      CHECK(waited_ms > 1000);
      CHECK(waited_ms < 60'000);
    }
    lab.options().handoff_bytes_per_s = 0;
    ends_equal(lab, 2500);
  }
}

TEST_CASE("D16: a removed element is not resurrected by a late addition during a snapshot") {
  VnodeLab lab(3);
  forget_everything(lab);
  lab.wipe(3);
  lab.settle(3);
  // Node 1's clock has the removal but not yet the earlier addition, both made by node 2.
  lab.add(2, "s", {"late"});
  lab.settle(2);
  std::vector<VnodeLab::Packet> additions = lab.packets;
  lab.lose_all();
  lab.remove(2, "s", {"late"});
  lab.settle(2);
  lab.deliver_all();
  lab.packets = additions;
  ends_equal(lab, 3);
}

// Found by randomized histories. The sender restarts during the snapshot, and a duplicated request
// starts a new session with a newer view of the disk. A part of that session must not complete the
// first one.
TEST_CASE("snapshot: parts of two sessions are never combined") {
  VnodeLab lab(2);
  lab.quiesce();
  lab.add(1, "s", {"old"});
  lab.settle(1);
  lab.quiesce(8);
  REQUIRE(lab.logged_dots(1) == 0);
  lab.wipe(2);
  lab.settle(2);
  const VnodeLab::Packet pull = first_pull(lab, 2, 1);
  const auto deliver = [&](const VnodeLab::Packet& packet) {
    lab.packets = {packet};
    lab.deliver(0);
    lab.settle(packet.to);
  };
  deliver(pull);
  const auto parts = take(lab, [](const auto&, const auto& m) { return m.has_snapshot_part(); });
  REQUIRE(parts.size() == 1);
  deliver(parts[0]);
  const std::vector<VnodeLab::Packet> second_pull =
      take(lab, [](const auto&, const auto& m) { return m.has_snapshot_pull(); });
  REQUIRE(second_pull.size() == 1);
  lab.lose_all();

  lab.restart(1);
  lab.add(1, "s", {"new"});
  lab.settle(1);
  lab.deliver_all();
  REQUIRE(lab.members(2, "s") == Members{"new", "old"});
  deliver(pull);
  deliver(second_pull[0]);
  lab.deliver_all();
  lab.quiesce(8);
  CHECK(lab.difference() == "");
  for (const uint32_t node : {1, 2}) CHECK(lab.members(node, "s") == Members{"new", "old"});
}

// Found by seed 180 of membership-churn. The end of a part depends not only on its start but also,
// for example, on the buckets that exist when it is read.
TEST_CASE("D16: a part that is requested again is resent unchanged") {
  vordb::Knobs knobs;
  VnodeLab lab(3, VnodeLab::kCacheBytes, knobs);
  fill_and_wipe(lab);
  const VnodeLab::Packet pull = first_pull(lab, 3, 1);
  std::vector<VnodeLab::Packet> parts;
  for (const uint64_t records : {10, 1000}) {
    knobs.part_records = records;
    lab.packets = {pull};
    lab.deliver(0);
    lab.settle(1);
    for (const VnodeLab::Packet& part : take_packets(lab, 3)) parts.push_back(part);
  }
  REQUIRE(parts.size() == 2);
  lab.packets = {parts[0]};
  ends_equal(lab, 2500);
}

// Each addition shares an element with the next one, so they all form one causal delta.
TEST_CASE(
    "snapshot: replaces a causal delta that is too large for one message, and blocks no key") {
  VnodeLab lab(3);
  lab.options().handoff_bytes_per_s = 0;
  lab.quiesce();
  const auto element = [](int i) { return std::to_string(i) + std::string(64 << 10, 'e'); };
  for (int i = 1; i < 300; ++i) {
    lab.add(1, "large", {element(i - 1), element(i)}, VnodeLab::kTtlSet);
    lab.settle(1);
    lab.lose_all();
  }
  lab.put(1, "small", "v");
  lab.settle(1);
  lab.lose_all();
  lab.quiesce(12);
  CHECK(lab.difference() == "");
  CHECK(lab.value(2, "small") == "v");
  CHECK(lab.live_elements(3, "large", VnodeLab::kTtlSet).size() == 300);
  CHECK(lab.snapshots_received(2) == 1);
  CHECK(lab.snapshots_received(3) == 1);
  for (uint32_t node = 1; node <= 3; ++node) CHECK(lab.logged_dots(node) == 0);
}

}  // namespace vnode_snapshot_test

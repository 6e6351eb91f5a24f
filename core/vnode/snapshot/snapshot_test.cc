// Tests for snapshots: full copies of a vnode, which an owner requests (pulls) in parts when its
// missing dots are no longer in any log, so that gossip (anti-entropy) cannot resend them (D16).
//
// A wiped node has restarted with an empty disk. A vnode's clock is the set of dots that it has
// merged, and a snapshot's clock is applied after its last part. quiesce(n) runs n rounds of
// anti-entropy, one second apart.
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
using vordb::sim::VnodeHarness;

namespace {

// Writes data of each type to all owners and waits until its dots are trimmed from all logs.
void fill_and_trim_logs(VnodeHarness& harness) {
  harness.quiesce();
  for (int i = 0; i < 20; ++i) harness.put(1, "k" + std::to_string(i), "v");
  harness.add(2, "s", {"a", "b", "c"});
  harness.increment(3, "c", 7);
  for (uint32_t node = 1; node <= 3; ++node) harness.run_until_idle(node);
  harness.quiesce(8);
  for (uint32_t node = 1; node <= 3; ++node) REQUIRE(harness.logged_dot_count(node) == 0);
}

}  // namespace

TEST_CASE("snapshot: a wiped owner receives data that is in no log") {
  VnodeHarness harness(3);
  fill_and_trim_logs(harness);
  harness.wipe(3);
  harness.run_until_idle(3);
  harness.quiesce(10);
  CHECK(harness.snapshots_received(3) == 1);
  CHECK(harness.divergence() == "");
  CHECK(harness.value(3, "k7") == "v");
  CHECK(harness.members(3, "s") == Members{"a", "b", "c"});
  CHECK(harness.counter_value(3, "c") == 7);
}

TEST_CASE("snapshot: a wiped owner lists no keys before it has them") {
  VnodeHarness harness(3);
  fill_and_trim_logs(harness);
  harness.wipe(3);
  harness.run_until_idle(3);
  CHECK(!harness.keys(3));
  CHECK(harness.keys(1).value().size() == 20);
  harness.quiesce(10);
  CHECK(harness.keys(3).value().size() == 20);
}

namespace {

bool is_part(const VnodeHarness::Packet& packet) {
  return parse_packet(packet).has_snapshot_part();
}

// Writes a set of 2500 elements, which needs 25 snapshot parts, and wipes node 3.
void fill_and_wipe(VnodeHarness& harness) {
  harness.quiesce();
  std::vector<std::string> elements;
  elements.reserve(2500);
  for (int i = 0; i < 2500; ++i) elements.push_back("e" + std::to_string(i));
  for (size_t i = 0; i < elements.size(); i += 500) {
    harness.add(1, "s", {elements.begin() + long(i), elements.begin() + long(i) + 500});
    harness.run_until_idle(1);
  }
  harness.quiesce(8);
  REQUIRE(harness.logged_dot_count(1) == 0);
  harness.wipe(3);
  harness.run_until_idle(3);
}

// Delivers packets until `parts` snapshot parts have reached node 3. Returns false on a timeout.
bool deliver_parts(VnodeHarness& harness, int parts) {
  for (int i = 0; i < 200 && parts > 0; ++i) {
    if (harness.packets.empty()) {
      harness.advance_time(1000);
      for (uint32_t node = 1; node <= 3; ++node) {
        harness.poll(node);
        harness.tick(node);
        harness.run_until_idle(node);
      }
      continue;
    }
    const bool part = harness.packets.front().to == 3 && is_part(harness.packets.front());
    harness.deliver(0);
    for (uint32_t node = 1; node <= 3; ++node) harness.run_until_idle(node);
    parts -= part;
  }
  return parts == 0;
}

void check_converges(VnodeHarness& harness, size_t members) {
  harness.quiesce(30);
  CHECK(harness.divergence() == "");
  CHECK(harness.members(3, "s").size() == members);
}

}  // namespace

// The notification is gossip with the flag `unlogged`. If it were repeated, each status report
// (announcement) of a new owner would make the others look up all its missing dots.
TEST_CASE("snapshot: an owner that is receiving one is not notified again that it needs one") {
  VnodeHarness harness(3);
  fill_and_trim_logs(harness);
  harness.wipe(3);
  harness.run_until_idle(3);
  const auto count_notifications = [&] {
    int notifications = 0;
    for (int round = 0; round < 10; ++round) {
      harness.add(3, "own", {std::to_string(round)});
      harness.run_until_idle(3);
      harness.tick(3);
      while (!harness.packets.empty()) {
        vordb::pb::PeerMessage message = parse_packet(harness.packets[0]);
        notifications += message.gossip().unlogged();
        if (message.has_snapshot_pull()) {
          harness.packets.erase(harness.packets.begin());
          continue;
        }
        harness.deliver(0);
        for (uint32_t node = 1; node <= 3; ++node) harness.run_until_idle(node);
      }
    }
    return notifications;
  };
  CHECK(count_notifications() == 1);
}

// An open session would keep an old owner from dropping its data for 30 s.
TEST_CASE("snapshot: the sender ends the session if the receiver got the data from another owner") {
  VnodeHarness harness(3);
  fill_and_wipe(harness);
  const auto sending = [&] { return harness.vnode(1).features().snapshot.is_sending(); };
  harness.run_rounds(4, [](const VnodeHarness::Packet& packet, const auto&) {
    return packet.from != 2 && !is_part(packet);
  });
  REQUIRE(sending());
  harness.restart(3);
  harness.run_rounds(
      4, [](const VnodeHarness::Packet& packet, const auto&) { return packet.from != 1; });
  CHECK(harness.snapshots_received(3) == 1);
  harness.quiesce(3);
  CHECK_FALSE(sending());
}

// A dot is settled when it is added to the clock.
TEST_CASE("snapshot: the log of a hot key is settled as it arrives, and not kept in memory") {
  VnodeHarness harness(3);
  fill_and_trim_logs(harness);
  harness.wipe(3);
  harness.run_until_idle(3);
  for (int i = 0; i < 1000; ++i) harness.increment(1, "hot", 1);
  harness.run_until_idle(1);
  harness.deliver_all_except_to(3);
  size_t kept = 0;
  harness.run_rounds(6, [&](const auto&, const auto&) {
    kept = std::max(kept, harness.vnode(3).features().snapshot.buffered_log_keys());
    return true;
  });
  CHECK(harness.snapshots_received(3) == 1);
  CHECK(kept < 100);  // less than one part's worth of the 1000 log records
  CHECK(harness.counter_value(3, "hot") == 1000);
}

TEST_CASE("snapshot: changes made during the transfer are neither lost nor undone") {
  VnodeHarness harness(3);
  fill_and_wipe(harness);
  REQUIRE(deliver_parts(harness, 1));
  // In key order, e1 is in the part already received and e999 in a later one.
  harness.remove(1, "s", {"e1", "e999"});
  harness.add(2, "s", {"a-new", "z-new"});
  harness.run_until_idle(1);
  harness.run_until_idle(2);
  // These changes reach the receiver only through the snapshot and gossip.
  std::erase_if(harness.packets,
                [](const VnodeHarness::Packet& p) { return p.to == 3 && !is_part(p); });
  check_converges(harness, 2500);
  CHECK(harness.snapshots_received(3) >= 1);
}

// Snapshot entries are stored without an explicit causal context (the dots that they have seen), so
// none counts as unstripped. Merges must still use their implicit context.
TEST_CASE("snapshot: a late delta between two parts does not resurrect removed data") {
  for (const bool restarts : {false, true}) {
    CAPTURE(restarts);
    VnodeHarness harness(3);
    harness.quiesce();
    harness.add(2, "s", {"e1"});
    harness.run_until_idle(2);
    std::vector<VnodeHarness::Packet> late = harness.packets;
    std::erase_if(late, [](const VnodeHarness::Packet& packet) { return packet.to != 3; });
    REQUIRE(!late.empty());
    harness.quiesce();
    harness.remove(1, "s", {"e1"});
    harness.run_until_idle(1);
    fill_and_wipe(harness);
    REQUIRE(deliver_parts(harness, 1));
    REQUIRE(harness.entry_count(3) > 0);
    CHECK(harness.vnode(3).unstripped_entries() == 0);
    harness.packets.insert(harness.packets.begin(), late.begin(), late.end());
    for (size_t i = 0; i < late.size(); ++i) harness.deliver(0);
    harness.run_until_idle(3);
    if (restarts) harness.restart(3);
    check_converges(harness, 2500);
  }
}

// The snapshot's clock covers the entry's dots, so no owner would send them again.
TEST_CASE("snapshot: is not completed if a failed read prevented an entry from being merged") {
  VnodeHarness harness(3, /*cache_bytes=*/0);
  harness.options().scrub_interval_ms = 0;  // the scrub of a new copy would repair it (D25)
  fill_and_wipe(harness);
  REQUIRE(deliver_parts(harness, 1));
  harness.disk(3).reads_to_fail = 1;
  REQUIRE(deliver_parts(harness, 1));
  REQUIRE(harness.disk(3).reads_to_fail == 0);
  check_converges(harness, 2500);
  CHECK(harness.snapshots_received(3) == 1);
}

// A restart retires the sender's replica ID. Its messages are then rejected, including those that
// are waiting for the disk. The clock must not be joined as if they had been merged.
TEST_CASE("snapshot: is not completed if its sender is retired before all parts are merged") {
  VnodeHarness harness(3);
  fill_and_trim_logs(harness);
  for (int i = 0; i < 20; ++i) harness.put(1, "k" + std::to_string(i), "w");
  harness.run_until_idle(1);
  harness.quiesce(8);
  REQUIRE(harness.logged_dot_count(1) == 0);
  // Otherwise the restart below would restore the log from the journal.
  for (const uint32_t node : {1, 2, 1, 2}) harness.checkpoint(node);
  harness.wipe(3);
  harness.run_until_idle(3);

  // From the first part on, all reads on node 3 stay pending.
  uint32_t sender = 0;
  bool got_last_part = false;
  const auto run_step = [&] {
    if (harness.packets.empty()) {
      harness.advance_time(1000);
      for (uint32_t node = 1; node <= 3; ++node) {
        harness.poll(node);
        harness.tick(node);
      }
    } else {
      vordb::pb::PeerMessage message = parse_packet(harness.packets[0]);
      if (message.has_snapshot_part() && harness.packets[0].to == 3) {
        harness.disk(3).async_reads = true;
        sender = harness.packets[0].from;
        got_last_part = message.snapshot_part().last();
      }
      harness.deliver(0);
    }
    harness.run_until_idle(1);
    harness.run_until_idle(2);
    if (!harness.disk(3).async_reads) return harness.run_until_idle(3);
    harness.flush(3);
    while (harness.disk(3).pending_batches() > 0) harness.make_one_durable(3);
  };
  for (int i = 0; i < 500 && !got_last_part; ++i) run_step();
  REQUIRE(got_last_part);
  const vordb::crdt::ReplicaId retired = harness.vnode(sender).self();
  harness.restart(sender);
  for (int i = 0; i < 500 && !harness.is_retired_at(3, retired); ++i) run_step();
  REQUIRE(harness.is_retired_at(3, retired));
  REQUIRE(harness.snapshots_received(3) == 0);

  harness.disk(3).async_reads = false;
  harness.complete_reads(3);
  harness.run_until_idle(3);
  harness.quiesce(30);
  CHECK(harness.divergence() == "");
  CHECK(harness.value(3, "k7") == "w");
  CHECK(harness.snapshots_received(3) == 1);
}

// The sender treats all dots of a lost disk as seen, including those that no owner has, and keeps
// no trace of removed entries. The receiver must treat these dots as seen too, or an older message
// resurrects the removed data.
TEST_CASE("snapshot: removed data stays removed even if an earlier dot is lost") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(2, "s", {"lost"});
  harness.run_until_idle(2);
  harness.drop_packets();
  harness.add(2, "s", {"e"});
  harness.run_until_idle(2);
  harness.deliver_all();
  harness.wipe(2);
  harness.run_until_idle(2);
  harness.quiesce(10);
  REQUIRE(harness.members(2, "s") == Members{"e"});

  harness.remove(1, "s", {"e"});
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.wipe(3);
  harness.run_until_idle(3);
  // Only the snapshot carries the removal.
  harness.run_rounds(10, [](const auto& packet, const auto& message) {
    return packet.from != 2 && packet.to != 2 && message.gossip().keys().empty();
  });
  REQUIRE(harness.snapshots_received(3) == 1);
  REQUIRE(harness.members(3, "s").empty());
  harness.repair(2, 3, "s", kDefaultSet);
  harness.deliver_all_except_to(2);
  CHECK(harness.members(3, "s").empty());
  check_converges(harness, 0);
}

TEST_CASE("snapshot: the receiver can modify data that it has already received") {
  VnodeHarness harness(3);
  fill_and_wipe(harness);
  REQUIRE(deliver_parts(harness, 1));
  harness.remove(3, "s", {"e1"});
  harness.add(3, "s", {"own"});
  harness.run_until_idle(3);
  check_converges(harness, 2500);
}

TEST_CASE("snapshot: completes after a sender restart, a receiver restart or a lost part") {
  for (int fault = 0; fault < 3; ++fault) {
    CAPTURE(fault);
    VnodeHarness harness(3);
    fill_and_wipe(harness);
    REQUIRE(deliver_parts(harness, 1));
    if (fault == 0) {
      harness.restart(1);
      harness.restart(2);
    } else if (fault == 1) {
      harness.restart(3);
    } else {
      harness.drop_packets();
      harness.advance_time(3000);
    }
    for (uint32_t node = 1; node <= 3; ++node) harness.run_until_idle(node);
    check_converges(harness, 2500);
    CHECK(harness.snapshots_received(3) == 1);
  }
}

TEST_CASE("snapshot: part requests respect handoff_bytes_per_s") {
  for (const uint64_t bytes_per_s : {0, 2000}) {  // 0 is unlimited
    CAPTURE(bytes_per_s);
    VnodeHarness harness(3);
    fill_and_wipe(harness);
    harness.options().handoff_bytes_per_s = bytes_per_s;
    REQUIRE(deliver_parts(harness, 1));  // larger than 2000 bytes
    const auto has_pull = [&] {
      return std::any_of(
          harness.packets.begin(), harness.packets.end(),
          [](const VnodeHarness::Packet& p) { return parse_packet(p).has_snapshot_pull(); });
    };
    uint64_t waited_ms = 0;
    for (; !has_pull() && waited_ms < 60'000; waited_ms += 100) {
      harness.advance_time(100);
      harness.poll(3);
      harness.run_until_idle(3);
    }
    if (bytes_per_s == 0) {
      CHECK(waited_ms == 0);
    } else {
      CHECK(waited_ms > 1000);
      CHECK(waited_ms < 60'000);
    }
    harness.options().handoff_bytes_per_s = 0;
    check_converges(harness, 2500);
  }
}

TEST_CASE("snapshot: a session survives a pause that exceeds the sender's idle timeout") {
  VnodeHarness harness(3);
  fill_and_wipe(harness);
  harness.options().handoff_bytes_per_s = 20;
  REQUIRE(deliver_parts(harness, 1));  // larger than 2000 bytes
  std::vector<vordb::pb::SnapshotPart> parts;
  int waited_s = 0;
  for (; parts.empty() && waited_s < 10'000; ++waited_s) {
    harness.run_rounds(1, [&](const auto&, const vordb::pb::PeerMessage& message) {
      if (message.has_snapshot_part()) parts.push_back(message.snapshot_part());
      return message.has_snapshot_pull();
    });
  }
  CHECK(waited_s > 40);
  REQUIRE(parts.size() == 1);
  CHECK(parts[0].part() == 1);
}

TEST_CASE("D16: a removed element is not resurrected by a late addition during a snapshot") {
  VnodeHarness harness(3);
  fill_and_trim_logs(harness);
  harness.wipe(3);
  harness.run_until_idle(3);
  // Node 1's clock has the removal but not yet the earlier addition, both made by node 2.
  harness.add(2, "s", {"late"});
  harness.run_until_idle(2);
  std::vector<VnodeHarness::Packet> additions = harness.packets;
  harness.drop_packets();
  harness.remove(2, "s", {"late"});
  harness.run_until_idle(2);
  harness.deliver_all();
  harness.packets = additions;
  check_converges(harness, 3);  // a, b and c
}

// The sender restarts during the snapshot, and a duplicated request starts a new session with a
// newer view of the disk. A part of that session must not complete the first one.
TEST_CASE("snapshot: parts of two sessions are never combined") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.add(1, "s", {"old"});
  harness.run_until_idle(1);
  harness.quiesce(8);
  REQUIRE(harness.logged_dot_count(1) == 0);
  harness.wipe(2);
  harness.run_until_idle(2);
  const VnodeHarness::Packet pull = first_pull(harness, 2, 1);
  const auto deliver = [&](const VnodeHarness::Packet& packet) {
    harness.packets = {packet};
    harness.deliver(0);
    harness.run_until_idle(packet.to);
  };
  deliver(pull);
  const auto parts =
      take_matching(harness, [](const auto&, const auto& m) { return m.has_snapshot_part(); });
  REQUIRE(parts.size() == 1);
  deliver(parts[0]);
  const std::vector<VnodeHarness::Packet> second_pull =
      take_matching(harness, [](const auto&, const auto& m) { return m.has_snapshot_pull(); });
  REQUIRE(second_pull.size() == 1);
  harness.drop_packets();

  harness.restart(1);
  harness.add(1, "s", {"new"});
  harness.run_until_idle(1);
  harness.deliver_all();
  REQUIRE(harness.members(2, "s") == Members{"new", "old"});
  deliver(pull);
  deliver(second_pull[0]);
  harness.deliver_all();
  harness.quiesce(8);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : {1, 2}) CHECK(harness.members(node, "s") == Members{"new", "old"});
}

// The end of a part depends not only on its start but also, for example, on the buckets that exist
// when it is read. Here a second read would return 1000 records instead of 10. The receiver gets
// only the first response, so the next part would skip the entries in between.
TEST_CASE("D16: a part that is requested again is resent unchanged") {
  vordb::Knobs knobs;
  VnodeHarness harness(3, VnodeHarness::kCacheBytes, knobs);
  harness.options().scrub_interval_ms = 0;  // the scrub of a new copy would repair it (D25)
  fill_and_wipe(harness);
  const VnodeHarness::Packet pull = first_pull(harness, 3, 1);
  std::vector<VnodeHarness::Packet> parts;
  for (const uint64_t records : {10, 1000}) {
    knobs.part_records = records;
    harness.packets = {pull};
    harness.deliver(0);
    harness.run_until_idle(1);
    for (const VnodeHarness::Packet& part : take_packets(harness, 3)) parts.push_back(part);
  }
  REQUIRE(parts.size() == 2);
  harness.packets = {parts[0]};
  check_converges(harness, 2500);
}

// Each addition shares an element with the next one, so they all form one causal delta, a set of
// mutations that gossip must send in one message. It has 300 elements of 64 KiB.
TEST_CASE(
    "snapshot: replaces a causal delta that is too large for one message, and blocks no key") {
  VnodeHarness harness(3);
  harness.options().handoff_bytes_per_s = 0;
  harness.quiesce();
  const auto element = [](int i) { return std::to_string(i) + std::string(64 << 10, 'e'); };
  for (int i = 1; i < 300; ++i) {
    harness.add(1, "large", {element(i - 1), element(i)}, VnodeHarness::kTtlSet);
    harness.run_until_idle(1);
    harness.drop_packets();
  }
  harness.put(1, "small", "v");
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.quiesce(12);
  CHECK(harness.divergence() == "");
  CHECK(harness.value(2, "small") == "v");
  CHECK(harness.live_elements(3, "large", VnodeHarness::kTtlSet).size() == 300);
  CHECK(harness.snapshots_received(2) == 1);
  CHECK(harness.snapshots_received(3) == 1);
  for (uint32_t node = 1; node <= 3; ++node) CHECK(harness.logged_dot_count(node) == 0);
}

}  // namespace vnode_snapshot_test

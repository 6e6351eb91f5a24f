// Tests a vnode with a backlog of missed mutations, garbage or requests that wait for the disk. Its
// cost per item must be independent of the backlog (I8, D18), and overdue requests are dropped.
//
// Owners announce the dots that they have, and gossip (anti-entropy) resends the missing ones from
// the dot log. An owner that lacks many requests them in batches, which is a catch-up. A gap is a
// missing dot below a received one. An entry that arrives after a gap must store its context, the
// dots that it has seen, which is stripped (removed) once the gap closes. quiesce(n) runs n rounds
// of anti-entropy, one second apart. The limits cited below are in core/env/vnode_knobs.h.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace vordb::sim::vnode_backlog_test {
namespace {

constexpr int kWrites = 3000;

struct GossipCount {
  size_t dots = 0;
  size_t largest = 0;  // the most dots in one message
  size_t snapshot_pulls = 0;
};

// Runs one round of announcements and counts the gossip that it causes. Node `down`, if not 0,
// neither sends nor receives.
GossipCount run_round(VnodeHarness& harness, NodeNumber down = 0) {
  GossipCount count;
  harness.run_rounds(1, [&](const VnodeHarness::Packet& packet, const pb::PeerMessage& message) {
    if (packet.from == down || packet.to == down) return false;
    size_t dots = 0;
    for (const pb::KeyUpdate& key : message.gossip().keys()) dots += size_t(key.dots_size());
    count.dots += dots;
    count.largest = std::max(count.largest, dots);
    count.snapshot_pulls += message.has_snapshot_pull();
    return true;
  });
  return count;
}

}  // namespace

TEST_CASE("D18: a backlog is sent once, in bounded batches, even for one hot key") {
  VnodeHarness harness(3);
  harness.quiesce();
  const auto write_all = [&](const auto& write) {
    for (int i = 0; i < kWrites; ++i) write(NodeNumber(1 + i % 2), std::to_string(i));
  };
  SUBCASE("many registers") {
    write_all([&](NodeNumber node, const std::string& name) { harness.put(node, name, "v"); });
  }
  SUBCASE("one register") {
    write_all([&](NodeNumber node, const std::string& name) { harness.put(node, "k", name); });
  }
  SUBCASE("one counter") {
    write_all([&](NodeNumber node, const std::string&) { harness.increment(node, "k", 1); });
  }
  SUBCASE("one set with a TTL") {
    write_all([&](NodeNumber node, const std::string& name) {
      harness.add(node, "k", {name}, VnodeHarness::kTtlSet);
    });
  }
  harness.run_until_idle(1);
  harness.run_until_idle(2);
  harness.deliver_all_except_to(3);
  const GossipCount count = run_round(harness);
  CHECK(harness.vnode(3).durable_clock() == harness.vnode(1).durable_clock());
  harness.quiesce(12);  // strips the contexts
  CHECK(harness.divergence() == "");
  // A batch has 128 requested dots, plus up to 17 for a hot entry from each of the two writers.
  CHECK(count.largest < 200);
  // Those extra dots may repeat, but a copy of the backlog from each peer would be 2 * kWrites.
  CHECK(count.dots < kWrites * 3 / 2);
  CHECK(count.snapshot_pulls == 0);
  CHECK_FALSE(harness.vnode(3).is_catching_up());
}

TEST_CASE("D6: the entries after a gap use bounded memory, and are stripped when it closes") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.add(1, "k", {"lost"});
  harness.run_until_idle(1);
  harness.drop_packets();
  for (int i = 0; i < kWrites; ++i) harness.add(1, "k", {std::to_string(i)});
  harness.run_until_idle(1);
  harness.deliver_all_except_to(1);
  harness.run_until_idle(2);
  SUBCASE("while the node runs") {}
  SUBCASE("after a restart") { harness.restart(2); }
  CHECK(harness.vnode(2).unstripped_entries() > 0);
  // The in-memory index is limited to 128 KiB, or fewer than 700 entries at over 192 bytes each.
  CHECK(harness.vnode(2).unstripped_entries() < kWrites / 4);
  harness.quiesce(12);
  CHECK(harness.vnode(2).unstripped_entries() == 0);
  CHECK(harness.divergence() == "");
}

TEST_CASE("I8: a write waits for a bounded number of the strips of its key") {
  VnodeHarness harness(2, /*cache_bytes=*/0);
  harness.quiesce();
  harness.add(1, "k", {"late"});
  harness.run_until_idle(1);
  auto late = std::exchange(harness.packets, {});
  for (int i = 0; i < kWrites; ++i) harness.add(1, "k", {std::to_string(i)});
  harness.run_until_idle(1);
  harness.deliver_all_except_to(1);
  harness.packets = std::move(late);
  harness.deliver_all_except_to(1);
  harness.disk(2).async_reads = true;
  const auto complete_one_round_of_reads = [&] {
    harness.poll(2);
    for (DiskEvent& event : harness.disk(2).take_reads())
      harness.deliver_disk_event(2, std::move(event));
    harness.flush(2);
    while (harness.disk(2).pending_batches() > 0) harness.make_one_durable(2);
  };
  for (int i = 0; i < 30; ++i) complete_one_round_of_reads();
  const OpId write = harness.add(2, "k", {"new"});
  int rounds = 0;
  for (; rounds < kWrites && harness.ack_timestamp(write) == 0; ++rounds)
    complete_one_round_of_reads();
  CHECK(rounds > 100);  // the strips have begun
  CHECK(rounds < kWrites / 2);
}

TEST_CASE("D6: a register that arrives after a gap needs no context and still wins") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.drop_packets();
  for (const char* value : {"old", "new"}) {
    harness.put(1, "k", value);
    harness.run_until_idle(1);
  }
  harness.deliver(harness.packets.size() - 1);
  harness.run_until_idle(2);
  CHECK(harness.vnode(2).unstripped_entries() == 0);
  harness.deliver_all();
  CHECK(harness.value(2, "k") == "new");
  CHECK(harness.divergence() == "");
}

TEST_CASE("D18: the writes of a node that is down are fetched from another while writes continue") {
  VnodeHarness harness(3);
  harness.quiesce();
  for (int i = 0; i < 100; ++i) harness.increment(1, "missed", 1);
  harness.run_until_idle(1);
  harness.deliver_all_except_to(3);
  for (int round = 0; round < 3; ++round) {
    harness.increment(3, "other", 1);
    harness.run_until_idle(3);
    run_round(harness, /*down=*/1);
  }
  CHECK(harness.counter_value(3, "missed") == 100);
}

TEST_CASE("D15: the last owner to receive a dot writes no log record") {
  VnodeHarness harness(2);
  harness.quiesce();
  for (int i = 0; i < 100; ++i) harness.increment(1, "k", 1);
  harness.run_until_idle(1);
  harness.drop_packets();
  run_round(harness);
  CHECK(harness.counter_value(2, "k") == 100);
  CHECK(harness.logged_dot_count(2) == 0);
}

TEST_CASE("D18: catch-up respects handoff_bytes_per_s") {
  VnodeHarness harness(2);
  harness.options().handoff_bytes_per_s = 1'000'000;
  harness.quiesce();
  for (int i = 0; i < 100; ++i) harness.put(1, std::to_string(i), std::string(100'000, 'v'));
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.quiesce(4);
  // 4 s at 1 MB/s allow 40 values, and the last batch may exceed the rate by 1 MiB (11 values).
  CHECK(harness.entry_count(2) < 60);
  harness.quiesce(16);
  CHECK(harness.entry_count(2) == 100);
}

TEST_CASE("D18: a few large values are not gossiped again and again while the link is congested") {
  VnodeHarness harness(2);
  harness.options().handoff_bytes_per_s = 1'000'000;
  harness.quiesce();
  harness.put(1, "large", std::string(2'000'000, 'v'));
  harness.run_until_idle(1);
  harness.drop_packets();
  int sent = 0;
  harness.run_rounds(12, [&](const VnodeHarness::Packet&, const pb::PeerMessage& message) {
    sent += message.has_gossip();
    return !message.has_gossip();
  });
  CHECK(sent <= 5);  // one unsolicited round, and one catch-up request per timeout
  harness.quiesce(10);
  CHECK(harness.divergence() == "");
}

TEST_CASE("D18: a catch-up recovers when its source stops responding or restarts") {
  VnodeHarness harness(2);
  harness.quiesce();
  for (int i = 0; i < 100; ++i) harness.increment(1, "k", 1);
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.run_rounds(
      1, [](const VnodeHarness::Packet& packet, const auto&) { return packet.from == 1; });
  CHECK(harness.vnode(2).is_catching_up());
  SUBCASE("timeout") {
    harness.advance_time(4000);  // a request times out after three sync intervals of 1 s
    harness.poll(2);
    CHECK_FALSE(harness.vnode(2).is_catching_up());
  }
  SUBCASE("restart") { harness.restart(1); }
  harness.quiesce(1);
  CHECK(harness.counter_value(2, "k") == 100);
}

TEST_CASE("I8: one tick trims the dot log, and one sweep deletes all expired keys") {
  VnodeHarness harness(2);
  harness.quiesce();
  for (int i = 0; i < kWrites; ++i)
    harness.put(1, std::to_string(i), "v", VnodeHarness::kTtlRegister);
  harness.run_until_idle(1);
  harness.deliver_all();
  run_round(harness);
  CHECK(harness.vnode(1).dot_log_records() == harness.logged_dot_count(1));
  harness.tick(1);
  harness.run_until_idle(1);
  CHECK(harness.logged_dot_count(1) == 0);
  CHECK(harness.vnode(1).dot_log_records() == 0);

  harness.advance_time(VnodeHarness::kTtlMs);
  // A sweep (garbage collection scan) deletes only what is older than the stable time, up to which
  // all mutations are merged. The first sweep asks the owners to advance that time.
  harness.sweep_all();
  harness.quiesce(3);
  harness.sweep_all();
  CHECK(harness.entry_count(1) == 0);
}

TEST_CASE("I8: writes that queue behind the read of a hot key share that read") {
  VnodeHarness harness(1, /*cache_bytes=*/0);
  harness.disk(1).async_reads = true;
  OpId last = 0;
  for (int i = 0; i < 100; ++i) last = harness.increment(1, "k", 1);
  for (DiskEvent& event : harness.disk(1).take_reads())
    harness.deliver_disk_event(1, std::move(event));
  CHECK(harness.disk(1).take_reads().empty());
  harness.disk(1).async_reads = false;
  harness.run_until_idle(1);
  CHECK(harness.ack_timestamp(last) != 0);
  CHECK(harness.counter_value(1, "k") == 100);
}

TEST_CASE("I8: the merges that wait for the read of a hot key have bounded memory") {
  VnodeHarness harness(2, /*cache_bytes=*/0);
  harness.quiesce();
  const std::string value(100'000, 'v');
  for (int i = 0; i < 300; ++i) {
    harness.put(1, "k", value + std::to_string(i));
    harness.run_until_idle(1);
  }
  harness.disk(2).async_reads = true;
  while (!harness.packets.empty()) harness.deliver(0);
  harness.disk(2).async_reads = false;
  harness.run_until_idle(2);
  CHECK(harness.vnode(1).durable_clock().count_missing(harness.vnode(2).durable_clock()) >= 100);
  harness.quiesce();
  CHECK(harness.value(2, "k") == value + "299");
}

TEST_CASE("I8: frequent sweeps do not rescan the idempotency keys") {
  VnodeHarness harness(1);
  for (int i = 0; i < 1000; ++i) harness.increment_idempotent(1, "k", std::to_string(i));
  harness.run_until_idle(1);
  harness.sweep_all();
  harness.disk(1).async_reads = true;
  // With asynchronous reads, a second scan of the stored results would still be in progress below.
  harness.sweep(1);
  CHECK_FALSE(harness.vnode(1).features().gc.is_scanning(vnode::ScanTask::Kind::kResults));
}

TEST_CASE("deadlines: a mutation that waits for the disk beyond its timeout is not applied") {
  VnodeHarness harness(1, /*cache_bytes=*/0);
  harness.disk(1).async_reads = true;
  const OpId late = harness.increment_with_timeout(1, "k", /*timeout_ms=*/100);
  const OpId timely = harness.increment_with_timeout(1, "k", /*timeout_ms=*/300);
  harness.advance_time(200);
  harness.disk(1).async_reads = false;
  harness.complete_reads(1);
  harness.run_until_idle(1);
  CHECK(harness.ack_timestamp(late) == 0);  // not acknowledged
  CHECK(harness.ack_timestamp(timely) != 0);
  CHECK(harness.counter_value(1, "k") == 1);
}

TEST_CASE("I8: resent mutations do not queue behind a key that waits for the disk") {
  const auto reads_with = [](int resends) {
    VnodeHarness harness(2, /*cache_bytes=*/0);
    harness.quiesce();
    harness.resend_increment(1, "k", "token");
    harness.quiesce();
    MemoryDisk& disk = harness.disk(1);
    disk.async_reads = true;
    disk.point_reads = disk.range_reads = 0;
    harness.increment(1, "k", 1);
    for (int i = 0; i < resends; ++i) harness.resend_increment(1, "k", "token");
    harness.run_until_idle(1);
    const uint64_t reads = disk.point_reads + disk.range_reads;
    disk.async_reads = false;
    CHECK(harness.counter_value(1, "k") == 2);  // all sends with "token" count as one increment
    return reads;
  };
  CHECK(reads_with(10) == reads_with(0));
}

}  // namespace vordb::sim::vnode_backlog_test

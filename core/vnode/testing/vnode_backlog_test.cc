// Tests that the per-item cost of repair and garbage collection is independent of the backlog (I8,
// D18).
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "core/vnode/testing/vnode_lab.h"
#include "proto/peer.pb.h"

namespace vordb::sim::vnode_backlog_test {
namespace {

constexpr int kWrites = 3000;

struct GossipCount {
  size_t dots = 0;
  size_t largest = 0;
  size_t snapshot_pulls = 0;
};

// Runs one round of announcements and counts the gossip that it causes.
GossipCount run_round(VnodeLab& lab, NodeNumber down = 0) {
  GossipCount count;
  lab.rounds(1, [&](const VnodeLab::Packet& packet, const pb::PeerMessage& message) {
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
  VnodeLab lab(3);
  lab.quiesce();
  const auto write_all = [&](const auto& write) {
    for (int i = 0; i < kWrites; ++i) write(NodeNumber(1 + i % 2), std::to_string(i));
  };
  SUBCASE("many registers") {
    write_all([&](NodeNumber node, const std::string& name) { lab.put(node, name, "v"); });
  }
  SUBCASE("one register") {
    write_all([&](NodeNumber node, const std::string& name) { lab.put(node, "k", name); });
  }
  SUBCASE("one counter") {
    write_all([&](NodeNumber node, const std::string&) { lab.count(node, "k", 1); });
  }
  SUBCASE("one set with a TTL") {
    write_all([&](NodeNumber node, const std::string& name) {
      lab.add(node, "k", {name}, VnodeLab::kTtlSet);
    });
  }
  lab.settle(1);
  lab.settle(2);
  lab.deliver_all_but_to(3);
  const GossipCount count = run_round(lab);
  CHECK(lab.vnode(3).durable_clock() == lab.vnode(1).durable_clock());
  lab.quiesce(12);  // strips the contexts
  CHECK(lab.difference() == "");
  CHECK(count.largest < 200);
  CHECK(count.dots < kWrites * 3 / 2);
  CHECK(count.snapshot_pulls == 0);
  CHECK_FALSE(lab.vnode(3).catching_up());
}

TEST_CASE("D6: a register that arrives after a gap needs no context and still wins") {
  VnodeLab lab(2);
  lab.quiesce();
  lab.lose_all();
  for (const char* value : {"old", "new"}) {
    lab.put(1, "k", value);
    lab.settle(1);
  }
  lab.deliver(lab.packets.size() - 1);
  lab.settle(2);
  CHECK(lab.vnode(2).unstripped_entries() == 0);
  lab.deliver_all();
  CHECK(lab.value(2, "k") == "new");
  CHECK(lab.difference() == "");
}

TEST_CASE("D18: the writes of a node that is down are fetched from another while writes continue") {
  VnodeLab lab(3);
  lab.quiesce();
  for (int i = 0; i < 100; ++i) lab.count(1, "missed", 1);
  lab.settle(1);
  lab.deliver_all_but_to(3);
  for (int round = 0; round < 3; ++round) {
    lab.count(3, "other", 1);
    lab.settle(3);
    run_round(lab, 1);
  }
  CHECK(lab.total(3, "missed") == 100);
}

TEST_CASE("D15: the last owner to receive a dot writes no log record") {
  VnodeLab lab(2);
  lab.quiesce();
  for (int i = 0; i < 100; ++i) lab.count(1, "k", 1);
  lab.settle(1);
  lab.lose_all();
  run_round(lab);
  CHECK(lab.total(2, "k") == 100);
  CHECK(lab.logged_dots(2) == 0);
}

TEST_CASE("D18: catch-up respects handoff_bytes_per_s") {
  VnodeLab lab(2);
  lab.options().handoff_bytes_per_s = 1'000'000;
  lab.quiesce();
  for (int i = 0; i < 100; ++i) lab.put(1, std::to_string(i), std::string(100'000, 'v'));
  lab.settle(1);
  lab.lose_all();
  lab.quiesce(4);
  CHECK(lab.entries(2) < 60);
  lab.quiesce(16);
  CHECK(lab.entries(2) == 100);
}

TEST_CASE("D18: a catch-up ends when its source stops responding") {
  VnodeLab lab(2);
  lab.quiesce();
  for (int i = 0; i < 100; ++i) lab.count(1, "k", 1);
  lab.settle(1);
  lab.lose_all();
  lab.rounds(1, [](const VnodeLab::Packet& packet, const auto&) { return packet.from == 1; });
  CHECK(lab.vnode(2).catching_up());
  lab.advance(4000);
  lab.pulse(2);
  CHECK_FALSE(lab.vnode(2).catching_up());
  lab.quiesce(1);
  CHECK(lab.total(2, "k") == 100);
}

TEST_CASE("I8: one tick trims the dot log, and one sweep deletes all expired keys") {
  VnodeLab lab(2);
  lab.quiesce();
  for (int i = 0; i < kWrites; ++i) lab.put(1, std::to_string(i), "v", VnodeLab::kTtlRegister);
  lab.settle(1);
  lab.deliver_all();
  run_round(lab);
  CHECK(lab.vnode(1).dot_log_records() == lab.logged_dots(1));
  lab.tick(1);
  lab.settle(1);
  CHECK(lab.logged_dots(1) == 0);
  CHECK(lab.vnode(1).dot_log_records() == 0);

  lab.advance(VnodeLab::kTtlMs);
  lab.sweep_all();  // requests the stable time
  lab.quiesce(3);
  lab.sweep_all();
  CHECK(lab.entries(1) == 0);
}

TEST_CASE("I8: writes that queue behind the read of a hot key share that read") {
  VnodeLab lab(1, 0);
  lab.disk(1).reads_wait = true;
  OpId last = 0;
  for (int i = 0; i < 100; ++i) last = lab.count(1, "k", 1);
  for (DiskEvent& event : lab.disk(1).take_reads()) lab.take(1, std::move(event));
  CHECK(lab.disk(1).take_reads().empty());
  lab.disk(1).reads_wait = false;
  lab.settle(1);
  CHECK(lab.acknowledged(last) != 0);
  CHECK(lab.total(1, "k") == 100);
}

TEST_CASE("I8: frequent sweeps do not rescan the idempotency keys") {
  VnodeLab lab(1);
  for (int i = 0; i < 1000; ++i) lab.count_once(1, "k", std::to_string(i));
  lab.settle(1);
  lab.sweep_all();
  lab.disk(1).reads_wait = true;
  lab.sweep(1);
  CHECK_FALSE(lab.vnode(1).state().scans.under_way(vnode::ScanTask::Kind::kAnswers));
}

TEST_CASE("deadlines: a mutation that waits for the disk beyond its timeout is not applied") {
  VnodeLab lab(1, 0);
  lab.disk(1).reads_wait = true;
  const OpId late = lab.count_within(1, "k", 100);
  const OpId timely = lab.count_within(1, "k", 300);
  lab.advance(200);
  lab.disk(1).reads_wait = false;
  lab.answer_reads(1);
  lab.settle(1);
  CHECK(lab.acknowledged(late) == 0);
  CHECK(lab.acknowledged(timely) != 0);
  CHECK(lab.total(1, "k") == 1);
}

}  // namespace vordb::sim::vnode_backlog_test

// Tests for the rules of docs/protocol.md on timestamps, settling, retired generations, seals and
// unstripped entries. Each history fails without its rule; the mutants remove the rules one at a
// time.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "core/vnode/testing/vnode_packets_test.h"
#include "proto/peer.pb.h"

namespace vnode_rules_test {

using namespace vordb;
using namespace vordb::sim;

namespace {

constexpr int64_t kHourMs = 3'600'000;

bool announces(const VnodeLab::Packet&, const pb::PeerMessage& message) {
  return message.has_announcement();
}

void converged(VnodeLab& lab) {
  lab.quiesce(10);
  CHECK(lab.difference() == "");
  for (const uint32_t node : kNodes) CHECK(lab.vnode(node).unstripped_entries() == 0);
}

}  // namespace

// Node 1's clock is an hour ahead and node 3's an hour behind. The timestamp of the first write
// reaches node 2 only through another key, and node 3 only through node 2.
TEST_CASE("D4: a write after a merge is ordered after all earlier writes of the sender") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.skew(1, kHourMs);
  lab.skew(3, -kHourMs);
  lab.put(1, "k", "first");
  lab.settle(1);
  lab.lose_all();
  lab.add(1, "s", {"e"});
  lab.settle(1);
  lab.packets = take_packets(lab, 2);
  lab.deliver_all();
  lab.put(2, "k", "second");
  lab.settle(2);
  lab.lose_all();
  lab.add(2, "s", {"f"});
  lab.settle(2);
  lab.packets = take_packets(lab, 3);
  lab.deliver_all();
  lab.put(3, "k", "third");
  lab.settle(3);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.value(node, "k") == "third");
}

TEST_CASE("D5: a dot that arrives without one of its entries is requested again") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(1, "s", {"a", "b"});
  lab.settle(1);
  lab.packets = take_packets(lab, 2);
  REQUIRE(lab.packets.size() == 1);
  pb::PeerMessage message = parsed(lab.packets[0]);
  REQUIRE(message.delta().keys(0).entries_size() == 2);
  message.mutable_delta()->mutable_keys(0)->mutable_entries()->RemoveLast();
  lab.packets[0].bytes = message.SerializeAsString();
  lab.deliver_all();
  CHECK(lab.vnode(2).durable_clock().empty());
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"a", "b"});
}

// Node 1 announces that the sender's generation is retired while the merge of the late addition
// still waits for a read.
TEST_CASE("D8: a merge that waits for the disk is discarded if its sender is retired meanwhile") {
  VnodeLab lab(3, 0);
  lab.quiesce();
  lab.add(3, "s", {"first"});
  lab.settle(3);
  const std::vector<VnodeLab::Packet> late = take_packets(lab, 1);
  lab.add(3, "s", {"second"});
  lab.settle(3);
  lab.packets = take_packets(lab, 2);
  lab.deliver_all();
  lab.lose_all();
  lab.disk(1).reads_wait = true;
  lab.packets = late;
  lab.deliver(0);
  lab.wipe(3);
  lab.settle(3);
  const auto commit = [&](uint32_t node) {
    if (node != 1) return lab.settle(node);
    lab.flush(1);
    while (lab.disk(1).pending() > 0) lab.make_one_durable(1);
  };
  for (int round = 0; round < 4; ++round) {
    lab.advance(1000);
    for (const uint32_t node : kNodes) {
      lab.tick(node);
      commit(node);
    }
    while (!lab.packets.empty()) {
      const VnodeLab::Packet packet = lab.packets[0];
      if (packet.to == 1 && !parsed(packet).has_announcement()) {
        lab.packets.erase(lab.packets.begin());
        continue;
      }
      lab.deliver(0);
      commit(packet.to);
    }
  }
  lab.disk(1).reads_wait = false;
  lab.answer_reads(1);
  lab.settle(1);
  CHECK(lab.members(1, "s").empty());
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"second"});
}

TEST_CASE("D8: messages from a retired generation get no response") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.tick(3);
  const std::vector<VnodeLab::Packet> late = take_packets(lab, 1);
  REQUIRE(!late.empty());
  lab.wipe(3);
  lab.settle(3);
  lab.quiesce();
  lab.packets = late;
  for (size_t i = 0; i < late.size(); ++i) lab.deliver(0);
  CHECK(lab.packets.empty());
}

TEST_CASE("D8: writes on a new disk are ordered after every timestamp that the others announced") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.skew(3, -kHourMs);
  lab.wipe(3);
  lab.settle(3);
  lab.put(1, "k", "old");
  lab.erase(1, "k", kDefaultLww);
  lab.settle(1);
  lab.packets = take_packets(lab, 2);
  lab.deliver_all();
  lab.rounds(3, announces);
  REQUIRE(lab.vnode(3).fenced());
  lab.put(3, "k", "new");
  lab.settle(3);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.value(node, "k") == "new");
}

// The wiped node 2 receives node 3's new generation only from node 1.
TEST_CASE("D8: an owner retires a generation based on another owner's fence") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(3, "s", {"ghost"});
  lab.settle(3);
  const std::vector<VnodeLab::Packet> ghost = take_packets(lab, 2);
  lab.wipe(3);
  lab.settle(3);
  lab.quiesce(4);
  lab.wipe(2);
  lab.settle(2);
  lab.lose_all();
  lab.rounds(3, [](const auto& p, const auto& m) {
    return m.has_announcement() && (p.to != 2 || p.from == 1);
  });
  REQUIRE(lab.vnode(2).fenced());
  lab.packets = ghost;
  lab.deliver_all();
  CHECK(lab.members(2, "s").empty());
  converged(lab);
}

namespace {

// Node 1 receives only one of two keys from a batch of node 3, with a base that covers both. Then
// node 3 loses its disk, so the other key's dot is in no clock and no log.
void leave_context_of_nothing(VnodeLab& lab, BucketId bucket) {
  lab.quiesce();
  lab.add(3, "s", {"kept"}, bucket);
  lab.add(3, "t", {"gone"}, bucket);
  lab.settle(3);
  lab.packets = take_packets(lab, 1);
  REQUIRE(lab.packets.size() == 1);
  pb::PeerMessage message = parsed(lab.packets[0]);
  REQUIRE(message.delta().keys(1).key() == "t");
  message.mutable_delta()->mutable_keys()->RemoveLast();
  lab.packets[0].bytes = message.SerializeAsString();
  lab.deliver_all();
  lab.lose_all();
  REQUIRE(lab.vnode(1).unstripped_entries() == 1);
  lab.wipe(3);
  lab.settle(3);
}

}  // namespace

TEST_CASE("D9: a seal covers dots that only unstripped contexts reference") {
  VnodeLab lab(3);
  leave_context_of_nothing(lab, kDefaultSet);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s") == Members{"kept"});
}

// The bucket of the unstripped entry is dropped, so the seals are the only trace of the lost dot.
TEST_CASE("D9: a lagging owner seals up to the same counter as the owners that have stripped") {
  VnodeLab lab(3);
  const BucketId bucket = lab.create_bucket(BucketType::kOrswot, 0);
  for (const uint32_t node : kNodes) lab.learn_configuration(node);
  leave_context_of_nothing(lab, bucket);
  lab.rounds(8, [](const auto& p, const auto& m) {
    return p.to != 2 || (p.from == 3 && m.has_announcement());
  });
  REQUIRE(lab.vnode(1).unstripped_entries() == 0);
  lab.drop_bucket(bucket);
  for (const uint32_t node : kNodes) {
    lab.learn_configuration(node);
    lab.settle(node);
  }
  lab.lose_all();
  converged(lab);
}

// Node 3 has announced a write but not sent its data, so neither a seal nor a merge can trigger the
// retry.
TEST_CASE("D6: a strip whose read failed is retried without further writes") {
  VnodeLab lab(3, 0);
  lab.quiesce();
  lab.put(3, "k", "v");
  lab.settle(3);
  lab.lose_all();
  lab.tick(3);
  lab.settle(3);
  lab.deliver_wanted(
      [](const auto& p, const auto& m) { return m.has_announcement() && p.from == 3; });
  const std::vector<VnodeLab::Packet> first = leave_context(lab);
  lab.lose_all();
  // The read of the merge succeeds, and the read of the strip fails.
  lab.disk(2).reads_wait = true;
  lab.packets = first;
  lab.deliver(0);
  lab.disk(2).reads_wait = false;
  lab.disk(2).fail_reads = 0;
  for (DiskEvent& event : lab.disk(2).take_reads()) {
    lab.disk(2).fail_reads = 1;
    lab.take(2, std::move(event));
  }
  lab.settle(2);
  REQUIRE(lab.vnode(2).unstripped_entries() == 1);
  lab.lose_all();
  lab.pulse(2);
  lab.settle(2);
  CHECK(lab.vnode(2).unstripped_entries() == 0);
}

// Node 1 has announced a timestamp later than a tombstone that it has not seen. Its next write must
// win over that tombstone on any owner that still has it.
TEST_CASE(
    "D2: the HLC restarts above every announced timestamp even if the wall clock steps back") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.erase(2, "k", kDefaultLww);
  lab.settle(2);
  lab.rounds(3, [](const auto& p, const auto& m) { return p.to != 1 || m.has_announcement(); });
  lab.sweep(2);
  lab.settle(2);
  REQUIRE(lab.entries(1) == 0);
  REQUIRE(lab.entries(2) == 0);
  REQUIRE(lab.entries(3) == 1);
  lab.skew(1, -kHourMs);
  lab.restart(1);
  lab.settle(1);
  lab.put(1, "k", "after");
  lab.settle(1);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.value(node, "k") == "after");
}

TEST_CASE("D2: a log record is not trimmed before its dot is durable on the other owner") {
  VnodeLab lab(2);
  lab.quiesce();
  lab.add(1, "s", {"e"});
  lab.settle(1);
  lab.deliver(0);
  lab.tick(2);
  lab.flush(2);
  REQUIRE(lab.disk(2).pending() == 1);
  while (!lab.packets.empty() && lab.packets[0].to == 1) lab.deliver(0);
  for (int i = 0; i < 3; ++i) {
    lab.tick(1);
    lab.settle(1);
  }
  CHECK(lab.logged_dots(1) == 1);
}

TEST_CASE("D2: an idle owner writes nothing, except once when a peer waits for its timestamp") {
  VnodeLab lab(3);
  lab.quiesce(8);
  const auto writes = [&] {
    int writes = 0;
    for (int i = 0; i < 50; ++i) {
      lab.advance(100);
      lab.tick(1);
      lab.flush(1);
      writes += lab.disk(1).pending() > 0;
      lab.settle(1);
    }
    return writes;
  };
  CHECK(writes() == 0);
  lab.erase(2, "k", kDefaultLww);
  lab.settle(2);
  lab.lose_all();
  lab.tick(2);
  lab.deliver_wanted(
      [](const auto& p, const auto& m) { return p.to == 1 && m.has_announcement(); });
  CHECK(writes() == 1);
  CHECK(writes() == 0);
}

TEST_CASE("D1: readers and coordinators see a write only once it is durable") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.put(1, "k", "one");
  lab.settle(1);
  lab.deliver_all();
  const OpId two = lab.put(1, "k", "two");
  lab.flush(1);
  CHECK(lab.value(1, "k") == "one");
  lab.settle(1);
  CHECK(lab.value(1, "k") == "two");
  lab.packets = take_packets(lab, 2);
  lab.deliver(0);
  CHECK(!lab.confirmed(two, 2));
  lab.flush(2);
  CHECK(!lab.confirmed(two, 2));
  lab.make_one_durable(2);
  CHECK(lab.confirmed(two, 2));
  CHECK(!lab.confirmed(two, 3));
}

TEST_CASE("D15: entries of a bucket that the receiver does not have yet are sent again") {
  VnodeLab lab(3);
  lab.quiesce();
  const BucketId bucket = lab.create_bucket(BucketType::kOrswot, 0);
  for (const uint32_t node : {1, 3}) lab.learn_configuration(node);
  lab.add(1, "s", {"e"}, bucket);
  lab.settle(1);
  lab.deliver_all();
  lab.learn_configuration(2);
  converged(lab);
  for (const uint32_t node : kNodes) CHECK(lab.members(node, "s", bucket) == Members{"e"});
}

}  // namespace vnode_rules_test

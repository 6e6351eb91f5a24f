// Tests that the dot log keeps exactly the records that an owner may still request (D15).
#include <doctest/doctest.h>

#include <string>

#include "core/storage/record_keys.h"
#include "core/vnode/testing/vnode_lab.h"
#include "proto/peer.pb.h"

namespace vnode_log_test {

using vordb::sim::VnodeLab;
using vordb::vnode::Table;
using vordb::vnode::table_begin;

namespace {

constexpr int kMany = 1000;  // several pages of the trimming scan

void add_many(VnodeLab& lab, uint32_t node) {
  for (int i = 0; i < kMany; ++i) lab.add(node, "s" + std::to_string(i % 7), {std::to_string(i)});
  lab.settle(node);
}

// Erases the first `count` records of the node's dot log, in dot order.
void forget_first_dots(VnodeLab& lab, uint32_t node, int count) {
  const std::string begin = table_begin(lab.vnode(node).id(), Table::kDots);
  auto& records = lab.disk(node).records();
  auto at = records.lower_bound({1, begin});
  for (int i = 0; i < count; ++i) at = records.erase(at);
}

// Node 1 increments a counter `lost` times and adds an element, but its log keeps only the dot of
// the addition. Node 2 receives none of these writes.
void write_and_lose_dots(VnodeLab& lab, int lost) {
  lab.quiesce();
  for (int i = 0; i < lost; ++i) lab.count(1, "lost", 1);
  lab.settle(1);
  lab.add(1, "kept", {"x"});
  lab.settle(1);
  lab.lose_all();
  forget_first_dots(lab, 1, lost);
}

bool tells_of(const VnodeLab::Packet& packet, const std::string& key) {
  const vordb::pb::PeerMessage message = parsed(packet);
  for (const auto& update : message.gossip().keys()) {
    if (update.key() == key) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("dot log: records that every owner has are trimmed, however many there are") {
  VnodeLab lab(3);
  lab.quiesce();
  add_many(lab, 1);
  CHECK(lab.logged_dots(1) == kMany);
  lab.deliver_all();
  lab.quiesce();
  for (const uint32_t node : {1, 2, 3}) CHECK(lab.logged_dots(node) == 0);
}

TEST_CASE("dot log: records are kept while one owner lacks them, and trimmed once it has them") {
  VnodeLab lab(3);
  lab.quiesce();
  const auto lose_those_of_3 = [&] {
    std::erase_if(lab.packets, [](const VnodeLab::Packet& p) { return p.from == 3 || p.to == 3; });
  };
  add_many(lab, 1);
  for (int round = 0; round < 4; ++round) {
    lose_those_of_3();
    lab.deliver_all();
    for (const uint32_t node : {1, 2}) {
      lab.tick(node);
      lab.settle(node);
    }
  }
  lab.lose_all();
  for (const uint32_t node : {1, 2}) CHECK(lab.logged_dots(node) == kMany);
  lab.quiesce(12);
  for (const uint32_t node : {1, 2, 3}) CHECK(lab.logged_dots(node) == 0);
  CHECK(lab.difference() == "");
}

TEST_CASE("dot log: records that an owner lacks survive a crash of their origin") {
  VnodeLab lab(3);
  lab.quiesce();
  lab.add(1, "s", {"a", "b"});
  lab.settle(1);
  lab.remove(1, "s", {"a"});
  lab.settle(1);
  lab.lose_all();
  lab.restart(1);
  lab.settle(1);
  lab.quiesce();
  for (const uint32_t node : {2, 3}) {
    CHECK(lab.members(node, "s") == std::vector<std::string>{"b"});
    CHECK(lab.snapshots_received(node) == 0);
  }
  CHECK(lab.difference() == "");
}

TEST_CASE("dot log: lost records do not block later ones") {
  for (const int lost : {300, 5000}) {
    CAPTURE(lost);
    VnodeLab lab(2);
    write_and_lose_dots(lab, lost);
    // Node 2 repeats its request until the last dot is sent. It receives no snapshot.
    bool told = false;
    lab.rounds(12, [&](const VnodeLab::Packet& packet, const vordb::pb::PeerMessage& message) {
      told |= tells_of(packet, "kept");
      return !message.has_gossip();
    });
    CHECK(told);
  }
}

TEST_CASE("dot log: dots whose records are lost are transferred by a snapshot") {
  for (const int lost : {300, 5000}) {
    CAPTURE(lost);
    VnodeLab lab(2);
    write_and_lose_dots(lab, lost);
    lab.quiesce(12);
    CHECK(lab.difference() == "");
    CHECK(lab.total(2, "lost") == lost);
    CHECK(lab.members(2, "kept") == std::vector<std::string>{"x"});
    CHECK(lab.snapshots_received(2) == 1);
  }
}

TEST_CASE("D15: a dot of a dropped bucket can be forwarded") {
  VnodeLab lab(3);
  lab.quiesce();
  const vordb::BucketId bucket = lab.create_bucket(vordb::BucketType::kOrswot, 0);
  for (const uint32_t node : {1, 2, 3}) lab.learn_configuration(node);
  lab.add(3, "s", {"x"}, bucket);
  lab.settle(3);
  std::erase_if(lab.packets, [](const VnodeLab::Packet& p) { return p.to != 1; });
  lab.drop_bucket(bucket);
  lab.learn_configuration(1);
  lab.settle(1);
  // Only node 1 receives the dot, after it has dropped the bucket. Then the dot's origin loses its
  // disk.
  lab.deliver_all();
  CHECK(lab.vnode(1).durable_clock().contains({lab.vnode(3).self(), 1}));
  CHECK(lab.logged_dots(1) == 1);
  const vordb::crdt::Dot dot{lab.vnode(3).self(), 1};
  lab.wipe(3);
  for (const uint32_t node : {2, 3}) lab.learn_configuration(node);
  lab.settle(3);
  lab.quiesce(12);
  CHECK(lab.difference() == "");
  for (const uint32_t node : {1, 2, 3}) {
    CHECK(lab.vnode(node).durable_clock().contains(dot));
    CHECK(lab.logged_dots(node) == 0);
  }
}

}  // namespace vnode_log_test

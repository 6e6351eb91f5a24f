// Tests that the dot log keeps exactly the records that an owner may still request (D15 in
// docs/internals/replication.md). The log maps each dot to the entries that it changed, and is
// *trimmed* once all owners have the dot. *Gossip* resends missed mutations from the log. If the
// log lacks them, a *snapshot* (full copy) is needed.
// VnodeHarness runs one vnode per node. Its run_until_idle() commits a node's work, quiesce() runs
// rounds of replication, and wipe() replaces a node's disk with an empty one.
#include <doctest/doctest.h>

#include <string>

#include "core/storage/record_keys.h"
#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace vnode_log_test {

using vordb::sim::VnodeHarness;
using vordb::vnode::Table;
using vordb::vnode::table_begin;

namespace {

constexpr int kMany = 1000;  // several pages of the trimming scan

void add_many(VnodeHarness& harness, uint32_t node) {
  for (int i = 0; i < kMany; ++i)
    harness.add(node, "s" + std::to_string(i % 7), {std::to_string(i)});
  harness.run_until_idle(node);
}

// Erases the first `count` records of the node's dot log, in dot order.
void erase_first_dots(VnodeHarness& harness, uint32_t node, int count) {
  for (int i = 0; i < 2; ++i) harness.checkpoint(node);  // turns the records into rows
  harness.run_until_idle(node);
  const std::string begin = table_begin(harness.vnode(node).id(), Table::kDots);
  auto& records = harness.disk(node).records();
  auto it = records.lower_bound({1, begin});  // column family 1 holds the data
  for (int i = 0; i < count; ++i) it = records.erase(it);
}

// Node 1 increments a counter `lost` times and adds an element, but its log keeps only the dot of
// the addition. Node 2 receives none of these writes.
void write_and_lose_dots(VnodeHarness& harness, int lost) {
  harness.quiesce();
  for (int i = 0; i < lost; ++i) harness.increment(1, "lost", 1);
  harness.run_until_idle(1);
  harness.add(1, "kept", {"x"});
  harness.run_until_idle(1);
  harness.drop_packets();
  erase_first_dots(harness, 1, lost);
}

bool gossips_key(const VnodeHarness::Packet& packet, const std::string& key) {
  const vordb::pb::PeerMessage message = parse_packet(packet);
  for (const auto& update : message.gossip().keys()) {
    if (update.key() == key) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("dot log: records that every owner has are trimmed, however many there are") {
  VnodeHarness harness(3);
  harness.quiesce();
  add_many(harness, 1);
  CHECK(harness.logged_dot_count(1) == kMany);
  harness.deliver_all();
  harness.quiesce();
  for (const uint32_t node : {1, 2, 3}) CHECK(harness.logged_dot_count(node) == 0);
}

TEST_CASE("dot log: records are kept while one owner lacks them, and trimmed once it has them") {
  VnodeHarness harness(3);
  harness.quiesce();
  const auto isolate_node_3 = [&] {
    std::erase_if(harness.packets,
                  [](const VnodeHarness::Packet& p) { return p.from == 3 || p.to == 3; });
  };
  add_many(harness, 1);
  for (int round = 0; round < 4; ++round) {
    isolate_node_3();
    harness.deliver_all();
    for (const uint32_t node : {1, 2}) {
      harness.tick(node);
      harness.run_until_idle(node);
    }
  }
  harness.drop_packets();
  for (const uint32_t node : {1, 2}) CHECK(harness.logged_dot_count(node) == kMany);
  harness.quiesce(12);
  for (const uint32_t node : {1, 2, 3}) CHECK(harness.logged_dot_count(node) == 0);
  CHECK(harness.divergence() == "");
}

TEST_CASE("dot log: records that an owner lacks survive a crash of their origin") {
  VnodeHarness harness(3);
  harness.quiesce();
  harness.add(1, "s", {"a", "b"});
  harness.run_until_idle(1);
  harness.remove(1, "s", {"a"});
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.restart(1);
  harness.run_until_idle(1);
  harness.quiesce();
  for (const uint32_t node : {2, 3}) {
    CHECK(harness.members(node, "s") == std::vector<std::string>{"b"});
    CHECK(harness.snapshots_received(node) == 0);
  }
  CHECK(harness.divergence() == "");
}

// The two sizes are below and above max_gossip_dots (4096), the limit of one gossip round.
TEST_CASE("dot log: lost records do not block later ones") {
  for (const int lost : {300, 5000}) {
    CAPTURE(lost);
    VnodeHarness harness(2);
    write_and_lose_dots(harness, lost);
    // Node 2 repeats its request until the last dot is sent. It receives no snapshot.
    bool sent = false;
    harness.run_rounds(
        12, [&](const VnodeHarness::Packet& packet, const vordb::pb::PeerMessage& message) {
          sent |= gossips_key(packet, "kept");
          return !message.has_gossip();
        });
    CHECK(sent);
  }
}

TEST_CASE("dot log: dots whose records are lost are transferred by a snapshot") {
  for (const int lost : {300, 5000}) {
    CAPTURE(lost);
    VnodeHarness harness(2);
    write_and_lose_dots(harness, lost);
    harness.quiesce(12);
    CHECK(harness.divergence() == "");
    CHECK(harness.counter_value(2, "lost") == lost);
    CHECK(harness.members(2, "kept") == std::vector<std::string>{"x"});
    CHECK(harness.snapshots_received(2) == 1);
  }
}

TEST_CASE("D15: a dot of a dropped bucket can be forwarded") {
  VnodeHarness harness(3);
  harness.quiesce();
  const vordb::BucketId bucket = harness.create_bucket(vordb::BucketType::kOrswot, 0);
  for (const uint32_t node : {1, 2, 3}) harness.apply_configuration(node);
  harness.add(3, "s", {"x"}, bucket);
  harness.run_until_idle(3);
  std::erase_if(harness.packets, [](const VnodeHarness::Packet& p) { return p.to != 1; });
  harness.drop_bucket(bucket);
  harness.apply_configuration(1);
  harness.run_until_idle(1);
  // Only node 1 receives the dot, after it has dropped the bucket. Then the dot's origin loses its
  // disk.
  harness.deliver_all();
  CHECK(harness.vnode(1).durable_clock().contains({harness.vnode(3).self(), 1}));
  CHECK(harness.logged_dot_count(1) == 1);
  const vordb::crdt::Dot dot{harness.vnode(3).self(), 1};
  harness.wipe(3);
  for (const uint32_t node : {2, 3}) harness.apply_configuration(node);
  harness.run_until_idle(3);
  harness.quiesce(12);
  CHECK(harness.divergence() == "");
  for (const uint32_t node : {1, 2, 3}) {
    CHECK(harness.vnode(node).durable_clock().contains(dot));
    CHECK(harness.logged_dot_count(node) == 0);
  }
}

}  // namespace vnode_log_test
